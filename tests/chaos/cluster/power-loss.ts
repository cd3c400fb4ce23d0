import {
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import type { TracedDisk } from '../../harness/faults/preload-shim.ts';

/** Returns random numbers in [0, 1). */
export type Dice = () => number;

/**
 * The shim writes each event as a line `kind order inode position length`, followed by `length` bytes.
 * - `synced`: a sync has completed. When it began, the file had the size `position`, or the directory had the entries
 *   in `bytes`.
 * - `listed`: the entries of a directory after a rename or removal.
 * - `replaced`: the bytes that were at `position` before a write or truncation.
 * - `written`: the bytes of a completed write with O_DSYNC, which makes nothing else durable.
 */
interface TraceEvent {
  readonly kind: 'synced' | 'listed' | 'replaced' | 'written';
  /** Orders the events by the start of their operations. */
  readonly order: number;
  readonly inode: string;
  readonly position: number;
  readonly bytes: Buffer;
}

const sectorBytes = 512;

/**
 * Rebuilds the data directory of a killed node from what POSIX guarantees: each file has the contents of its own last
 * sync, and each directory has the entries of its own last sync. With `dice`, a random part of the rest also survives.
 * Returns a description of the loss.
 *
 * A real file system would hide missing syncs. On ext4, the sync of one file commits the renames of all directories.
 */
export function losePower({ data, trace }: TracedDisk, dice?: Dice): string {
  const events = parseEvents(readFileSync(join(trace, 'events')));
  const byInode = Map.groupBy(events, ({ inode }) => inode);
  const lastSyncs = new Map(events.filter(({ kind }) => kind === 'synced').map(({ inode, order }) => [inode, order]));
  const unsynced = events.filter(({ kind, inode, order }) => kind === 'listed' && order > (lastSyncs.get(inode) ?? -1));
  // File systems commit renames and removals in order, so only the most recent ones can be lost.
  const survivors = new Set(unsynced.slice(0, Math.floor((dice?.() ?? 0) * (unsynced.length + 1))));
  const before = filesBelow(data);
  let changed = 0;
  const restore = (directory: string, itsInode: string): void => {
    const listing = byInode.get(itsInode)?.findLast((event) => event.kind === 'synced' || survivors.has(event));
    for (const [, type, inode = '', name = ''] of String(listing?.bytes ?? '').matchAll(/(.) (\d+) ([^/]+)\//g)) {
      const path = join(directory, name);
      if (type === 'd') {
        mkdirSync(path);
        restore(path, inode);
        continue;
      }
      const cached = readFileSync(join(trace, inode));
      const durable = durableContents(cached, byInode.get(inode) ?? []);
      const left = dice === undefined ? durable : tear(durable, cached, dice);
      if (!left.equals(cached)) changed++;
      writeFileSync(path, left);
    }
  };
  for (const name of readdirSync(data)) rmSync(join(data, name), { recursive: true });
  restore(data, String(statSync(data, { bigint: true }).ino));
  rmSync(trace, { recursive: true });
  const after = new Set(filesBelow(data));
  return `${changed} of ${before.length} files lost writes, and ${before.filter((path) => !after.has(path)).length} disappeared`;
}

function parseEvents(file: Buffer): TraceEvent[] {
  const events: TraceEvent[] = [];
  for (let at = 0; ; ) {
    const start = file.indexOf('\n', at) + 1;
    const [kind, order, inode = '', position, length] = file.toString('latin1', at, start).split(' ');
    at = start + Number(length);
    // The kill may have interrupted the last event.
    if (start === 0 || at > file.length) return events.sort((a, b) => a.order - b.order);
    const bytes = file.subarray(start, at);
    events.push({ kind: kind as TraceEvent['kind'], order: Number(order), inode, position: Number(position), bytes });
  }
}

function durableContents(cached: Buffer, events: readonly TraceEvent[]): Buffer {
  const lastSync = events.findLastIndex(({ kind }) => kind === 'synced');
  const { replaced = [], written = [] } = Object.groupBy(events.slice(lastSync + 1), ({ kind }) => kind);
  const synced = Buffer.concat([cached], events[lastSync]?.position ?? 0);
  for (const { bytes, position } of replaced.toReversed()) bytes.copy(synced, position);
  const size = written.reduce((end, { bytes, position }) => Math.max(end, position + bytes.length), synced.length);
  const durable = Buffer.concat([synced], size);
  for (const { bytes, position } of written) bytes.copy(durable, position);
  return durable;
}

/** Adds random overwritten sectors, and either a truncation or the start of the appended bytes, possibly corrupt. */
function tear(durable: Buffer, cached: Buffer, dice: Dice): Buffer {
  const tail = cached.subarray(durable.length);
  const appended = Math.floor(dice() * (tail.length + 1));
  const torn = Buffer.concat([durable, tail.subarray(0, appended)]);
  for (let at = 0; at < durable.length; at += sectorBytes) {
    if (dice() < 0.5) cached.subarray(at, at + sectorBytes).copy(torn, at);
  }
  if (appended > 0 && dice() < 0.5) {
    const at = torn.length - 1 - Math.floor(dice() * Math.min(appended, 4_096));
    torn.writeUInt8(torn.readUInt8(at) ^ 8, at);
  }
  return dice() < 0.5 ? torn.subarray(0, cached.length) : torn;
}

export function filesBelow(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) return filesBelow(path);
    return entry.isFile() ? [path] : [];
  });
}

export function flipBit(path: string, position: number, bit: number): void {
  const file = openSync(path, 'r+');
  const byte = Buffer.alloc(1);
  readSync(file, byte, 0, 1, position);
  byte[0] = (byte[0] as number) ^ (1 << bit);
  writeSync(file, byte, 0, 1, position);
  closeSync(file);
}
