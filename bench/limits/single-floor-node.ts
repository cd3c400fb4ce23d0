/**
 * One of the three processes of the floor for single records: `single-floor-node.ts PATH [PORT...]`, with the ports of
 * the nodes that have started before it. Each record is checksummed, appended to the file of its partition and copied
 * into a journal. The leader answers when all three nodes have synced their journals.
 */
import { once } from 'node:events';
import { fdatasync, fdatasyncSync, openSync, writeSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';
import { crc32c } from '@naru/record';
import { kinds, messageOf, numberIn, sizeOf } from './single-floor-messages.ts';

const host = '127.0.0.1';
const journalBytes = 32 << 20;

/** A connection to a writer or to another node. */
interface Link {
  readonly socket: Socket;
  /** The messages of this turn of the event loop. */
  readonly outgoing: Buffer[];
  /** The copies that have arrived, and how many of them the peer knows to be synced. */
  copies: number;
  reported: number;
  /** How many of this node's records the peer has synced. */
  synced: number;
}

const [path = '', ...earlierPorts] = process.argv.slice(2);
const journal = openSync(`${path}.journal`, 'w');
const segments: number[] = [];
const lengths: number[] = [];
const peers: Link[] = [];
const waiting: { readonly socket: Socket; readonly length: number }[] = [];
const readBuffer = Buffer.allocUnsafeSlow(1 << 18);
const frame = Buffer.alloc(1 << 20);
const counts = { own: 0, synced: 0, answered: 0 };
let [frameBytes, position, isSyncing, isDue] = [0, 0, false, false];

function store(record: Buffer): void {
  const partition = numberIn(record);
  crc32c(record);
  segments[partition] ??= openSync(`${path}-${partition}.log`, 'a');
  writeSync(segments[partition], record);
  frameBytes += record.copy(frame, frameBytes);
  if (!isDue) setImmediate(endTurn);
  isDue = true;
}

function answer(): void {
  const everywhere = Math.min(counts.synced, ...peers.map(({ synced }) => synced));
  for (const { socket, length } of waiting.splice(0, everywhere - counts.answered))
    socket.write(messageOf(kinds.synced, length));
  counts.answered = everywhere;
}

function endTurn(): void {
  isDue = false;
  for (const { socket, outgoing } of peers) if (outgoing.length > 0) socket.write(Buffer.concat(outgoing.splice(0)));
  if (isSyncing || frameBytes === 0) return;
  const [own, copies] = [counts.own, peers.map((peer) => peer.copies)];
  if (position + frameBytes > journalBytes) position = 0;
  position += writeSync(journal, frame, 0, frameBytes, position);
  [frameBytes, isSyncing] = [0, true];
  fdatasync(journal, (error) => {
    if (error) throw error;
    [counts.synced, isSyncing] = [own, false];
    for (const [i, peer] of peers.entries()) {
      if (copies[i] === peer.reported) continue;
      peer.reported = copies[i] as number;
      peer.outgoing.push(messageOf(kinds.synced, peer.reported));
    }
    answer();
    endTurn();
  });
}

function receive(link: Link, message: Buffer): void {
  const [kind] = message;
  if (kind === kinds.hello) {
    peers.push(link);
  } else if (kind === kinds.synced) {
    link.synced = numberIn(message);
    answer();
  } else if (kind === kinds.copy) {
    link.copies++;
    store(message);
  } else {
    const [partition, copy] = [numberIn(message), Buffer.from(message)];
    lengths[partition] = (lengths[partition] ?? 0) + 1;
    counts.own++;
    waiting.push({ socket: link.socket, length: lengths[partition] });
    store(message);
    copy[0] = kinds.copy;
    for (const { outgoing } of peers) outgoing.push(copy);
  }
}

function openLink(open: (onread: OnReadOpts) => Socket): Link {
  let rest: Buffer | undefined;
  const callback = (count: number): boolean => {
    const bytes = rest ? Buffer.concat([rest, readBuffer.subarray(0, count)]) : readBuffer.subarray(0, count);
    let at = 0;
    while (at < bytes.length && at + sizeOf(bytes[at] as number) <= bytes.length) {
      const message = bytes.subarray(at, at + sizeOf(bytes[at] as number));
      at += message.length;
      receive(link, message);
    }
    rest = at < bytes.length ? Buffer.from(bytes.subarray(at)) : undefined;
    return true;
  };
  const link: Link = {
    socket: open({ buffer: readBuffer, callback }),
    outgoing: [],
    copies: 0,
    reported: 0,
    synced: 0,
  };
  link.socket.on('error', () => {}).resume();
  return link;
}

// Larger writes would create larger folios in the page cache, which make a small sync more expensive.
for (let size = 0; size < journalBytes; ) size += writeSync(journal, frame, 0, 32 << 10);
fdatasyncSync(journal);
for (const port of earlierPorts) {
  const link = openLink((onread) => connect({ host, port: Number(port), noDelay: true, onread }));
  peers.push(link);
  await new Promise((resolve) => link.socket.write(messageOf(kinds.hello, 0), resolve));
}
const server = createServer({ noDelay: true, pauseOnConnect: true }, (accepted) => {
  // An accepted socket can use `onread` only by way of its handle.
  const { _handle: handle } = accepted as unknown as { _handle: SocketConstructorOpts['handle'] };
  openLink((onread) => new Socket({ handle, onread } as SocketConstructorOpts));
});
await once(server.listen(0, host), 'listening');
process.on('disconnect', () => process.exit());
process.send?.((server.address() as AddressInfo).port);
