/**
 * One of the three processes of the floor: `floor-node.ts FILE` is the leader, and `floor-node.ts FILE PORT` is a
 * follower of the leader at that port. Records are a plain stream of bytes, and an acknowledgement is the number of
 * bytes that are on the disk, as a double.
 */
import { fdatasync, openSync, writeSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';
import { crc32c } from '@naru/record';

const host = '127.0.0.1';
const readBytes = 1 << 20;
/** Much larger than the bytes in flight, so that no byte is overwritten before it has been forwarded. */
const ringBytes = 64 << 20;

function acknowledgementOf(bytes: number): Buffer {
  const message = Buffer.allocUnsafe(8);
  message.writeDoubleLE(bytes);
  return message;
}

/** Reads into one reused ring, computes a checksum, forwards, appends and syncs. One sync runs at a time. */
function replica(path: string, forward: (bytes: Uint8Array) => void, onSynced: (bytes: number) => void): OnReadOpts {
  const file = openSync(path, 'a');
  const ring = Buffer.allocUnsafeSlow(ringBytes);
  let [position, written, synced] = [0, 0, 0];
  let isSyncing = false;
  const sync = (): void => {
    if (isSyncing || synced === written) return;
    const upTo = written;
    isSyncing = true;
    fdatasync(file, (error) => {
      if (error !== null) throw error;
      isSyncing = false;
      synced = upTo;
      onSynced(synced);
      sync();
    });
  };
  return {
    buffer: () => {
      if (position + readBytes > ring.length) position = 0;
      return ring.subarray(position, position + readBytes);
    },
    callback: (length, into) => {
      const bytes = into.subarray(0, length);
      position += length;
      crc32c(bytes);
      forward(bytes);
      writeSync(file, bytes);
      written += length;
      sync();
      return true;
    },
  };
}

/** The first two connections are the followers, and the third is the client. */
function lead(path: string): void {
  const followers: Socket[] = [];
  const synced = [0, 0, 0];
  let client: Socket | undefined;
  let acknowledged = 0;
  const onSynced = (index: number, bytes: number): void => {
    synced[index] = bytes;
    const everywhere = Math.min(...synced);
    if (everywhere <= acknowledged) return;
    acknowledged = everywhere;
    client?.write(acknowledgementOf(acknowledged));
  };
  const forward = (bytes: Uint8Array): void => {
    for (const follower of followers) follower.write(bytes);
  };
  const server = createServer({ noDelay: true, pauseOnConnect: true }, (socket) => {
    if (followers.length < 2) {
      const index = followers.push(socket);
      socket.on('data', (data: Buffer) => onSynced(index, data.readDoubleLE(data.length - 8)));
      socket.on('error', () => {}).resume();
      return;
    }
    // An accepted socket can use `onread` only by way of its handle.
    const { _handle: handle } = socket as unknown as { _handle: SocketConstructorOpts['handle'] };
    const options = { handle, onread: replica(path, forward, (bytes) => onSynced(0, bytes)) };
    client = new Socket(options);
    client.on('error', () => {}).resume();
  });
  server.listen(0, host, () => process.send?.((server.address() as AddressInfo).port));
}

function follow(path: string, port: number): void {
  const acknowledge = (bytes: number): void => void socket.write(acknowledgementOf(bytes));
  const onread = replica(path, () => {}, acknowledge);
  const socket: Socket = connect({ host, port, noDelay: true, onread }, () => process.send?.(port));
  socket.on('error', () => {});
}

const [path = '', port] = process.argv.slice(2);
process.on('disconnect', () => process.exit());
if (port === undefined) lead(path);
else follow(path, Number(port));
