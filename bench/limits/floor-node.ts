/**
 * One of the three processes of the floor: `floor-node.ts FILE` is the leader, and `floor-node.ts FILE PORT` is a
 * follower of the leader at that port. Records are a plain stream of bytes, and an acknowledgement is the number of
 * bytes that are on the disk, as a double.
 */
import { fdatasyncSync, openSync, writeSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';
import { crc32c } from '@naru/record';

const host = '127.0.0.1';
const readBytes = 1 << 20;
const fileBytes = 64 << 20;

function acknowledgementOf(bytes: number): Buffer {
  const message = Buffer.allocUnsafe(8);
  message.writeDoubleLE(bytes);
  return message;
}

/**
 * Reads into a reused buffer, computes a checksum, forwards and writes. It syncs when it has read all that has arrived,
 * on its own thread. It overwrites a prepared file in a circle, so that the kernel allocates neither pages nor blocks.
 * `forward` returns false if a socket still refers to the bytes.
 */
function replica(path: string, forward: (bytes: Uint8Array) => boolean, onSynced: (bytes: number) => void): OnReadOpts {
  const file = openSync(path, 'w');
  let buffer = Buffer.alloc(readBytes, 1);
  // Larger writes would create larger folios in the page cache, which make a small sync more expensive.
  for (let size = 0; size < fileBytes + readBytes; ) size += writeSync(file, buffer, 0, 64 << 10);
  fdatasyncSync(file);
  let [written, synced] = [0, 0];
  const sync = (): void => {
    fdatasyncSync(file);
    synced = written;
    onSynced(synced);
  };
  return {
    buffer: () => buffer,
    callback: (length, into) => {
      const bytes = into.subarray(0, length);
      crc32c(bytes);
      if (!forward(bytes)) buffer = Buffer.allocUnsafeSlow(readBytes);
      writeSync(file, bytes, 0, length, written % fileBytes);
      if (written === synced) setImmediate(sync);
      written += length;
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
  const forward = (bytes: Uint8Array): boolean => {
    for (const follower of followers) follower.write(bytes);
    return followers.every(({ writableLength }) => writableLength === 0);
  };
  const onread = replica(path, forward, (bytes) => onSynced(0, bytes));
  const server = createServer({ noDelay: true, pauseOnConnect: true }, (socket) => {
    if (followers.length < 2) {
      const index = followers.push(socket);
      socket.on('data', (data: Buffer) => onSynced(index, data.readDoubleLE(data.length - 8)));
      socket.on('error', () => {}).resume();
      return;
    }
    // An accepted socket can use `onread` only by way of its handle.
    const { _handle: handle } = socket as unknown as { _handle: SocketConstructorOpts['handle'] };
    const options = { handle, onread };
    client = new Socket(options);
    client.on('error', () => {}).resume();
  });
  server.listen(0, host, () => process.send?.((server.address() as AddressInfo).port));
}

function follow(path: string, port: number): void {
  const acknowledge = (bytes: number): void => void socket.write(acknowledgementOf(bytes));
  const onread = replica(path, () => true, acknowledge);
  const socket: Socket = connect({ host, port, noDelay: true, onread }, () => process.send?.(port));
  socket.on('error', () => {});
}

const [path = '', port] = process.argv.slice(2);
process.on('disconnect', () => process.exit());
if (port === undefined) lead(path);
else follow(path, Number(port));
