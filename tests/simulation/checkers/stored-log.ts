import { crc32 } from 'node:zlib';
import { batchesOf, batchHeaderBytes, batchLayout, batchSizeAt, readInt64, validateBatch } from '@naru/record';
import type { SimulatedDisk, SimulatedNode } from '@naru/runtime/simulated';
import { require } from '../swarm/violation.ts';
import { batchesIn, type CommittedBatch, type Replica, type StoredBatch } from './truth.ts';

/** A broker uses the open files of an unmounted volume until it notices the fault. */
function locationOf(disk: SimulatedDisk, directory: string): string {
  const path = directory.startsWith('/') ? directory : `/${directory}`;
  return disk.hasFault(path, 'unmounted') ? `/unmounted-${path.slice(1)}` : path;
}

/** The segment files of a log on its disk, found independently of the broker's code. */
export function segmentPaths(disk: SimulatedDisk, directory: string): readonly string[] {
  const root = locationOf(disk, directory);
  const entry = disk.tree.find(root);
  if (entry?.kind !== 'directory') return [];
  const names = entry.names.list().filter((name) => /^\d{20}\.log$/.test(name));
  return names.sort().map((name) => `${root}/${name}`);
}

/** The offset that the files of a log must reach. Only appends that still wait for their sync may be deferred. */
export function writtenEndMin(log: Replica['log']): number {
  return log.config['flush.before.ack'] ? log.writtenOffset : log.logEndOffset;
}

/** Remembers where the next batch of a log starts, so that a growing log is read only once. */
export class LogCursor {
  #path = '';
  #position = 0;
  #offset = -1;

  /** To be called when the files may have been rewritten: the next read searches for its offset. */
  forget(): void {
    this.#offset = -1;
  }

  /** Reads the batches from `offset`, where a batch starts, up to `endOffset`. */
  read(disk: SimulatedDisk, directory: string, offset: number, endOffset: number): StoredBatch[] {
    const hasMoved = !this.#path.startsWith(locationOf(disk, directory));
    if (hasMoved || (this.#offset !== offset && !this.#isAt(disk, offset))) this.#find(disk, directory, offset);
    const batches: StoredBatch[] = [];
    this.#offset = offset;
    // Usually the read continues in the same file. Listing the directory after every event would be slow.
    this.#readOn(disk, endOffset, batches);
    if (this.#offset < endOffset) {
      const paths = segmentPaths(disk, directory);
      for (const path of paths.slice(paths.indexOf(this.#path) + 1)) {
        this.#path = path;
        this.#position = 0;
        this.#readOn(disk, endOffset, batches);
        if (this.#offset >= endOffset) break;
      }
    }
    const next = this.#offset;
    require(next === endOffset, 'R4', () => `${directory}: the log ends at ${next}, expected ${endOffset}`);
    return batches;
  }

  /** Reads from the current position to the end of the file or to `endOffset`. */
  #readOn(disk: SimulatedDisk, endOffset: number, batches: StoredBatch[]): void {
    const entry = disk.tree.find(this.#path);
    if (entry?.kind !== 'file') return;
    const { cached } = entry.content;
    for (const batch of batchesIn(cached.view(this.#position, cached.length))) {
      if (this.#offset >= endOffset) return;
      require(batch.baseOffset === this.#offset, 'L1', () =>
        `${this.#path}: a batch at ${batch.baseOffset}, expected ${this.#offset}`);
      batches.push(batch);
      this.#offset = batch.endOffset;
      this.#position += batch.bytes.length;
    }
  }

  /** Whether the batch at `offset` starts exactly where the last read ended. */
  #isAt(disk: SimulatedDisk, offset: number): boolean {
    const entry = disk.tree.find(this.#path);
    if (entry?.kind !== 'file') return false;
    const header = entry.content.cached.view(this.#position, batchHeaderBytes);
    return header.length === batchHeaderBytes && readInt64(header, batchLayout.baseOffset) === offset;
  }

  #find(disk: SimulatedDisk, directory: string, offset: number): void {
    for (const path of segmentPaths(disk, directory)) {
      const { cached } = disk.tree.fileAt(path);
      this.#path = path;
      this.#position = positionOf(cached.view(0, cached.length), offset);
      if (this.#position < cached.length) return;
    }
  }
}

/** Position of the batch that starts at `offset`, or the file size if it is not in this file. */
function positionOf(bytes: Uint8Array, offset: number): number {
  let at = 0;
  for (
    let size = batchSizeAt(bytes, at);
    size !== undefined && size >= batchHeaderBytes;
    size = batchSizeAt(bytes, at)
  ) {
    if (readInt64(bytes, at + batchLayout.baseOffset) === offset) return at;
    at += size;
  }
  if (at === bytes.length) return at;
  // The run has damaged a batch length. Search for the header instead.
  const needle = Buffer.alloc(8);
  needle.writeBigInt64BE(BigInt(offset));
  const searched = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (at = searched.indexOf(needle); at >= 0; at = searched.indexOf(needle, at + 1)) {
    const size = batchSizeAt(bytes, at) ?? 0;
    const isWhole = size >= batchHeaderBytes && size <= bytes.length - at;
    if (!isWhole || bytes[at + batchLayout.magic] !== 2) continue;
    // The bytes of the offset may occur anywhere in the records.
    if (validateBatch(bytes, at, { maxBatchBytes: bytes.length, source: 'log' }).kind === 'valid') return at;
  }
  return bytes.length;
}

interface CheckedBatch extends CommittedBatch {
  readonly isValid: boolean;
}

/** The batches that were read from a file, and the CRC-32 of the bytes they were read from. */
interface ReadFile {
  readonly batches: CheckedBatch[];
  size: number;
  checksum: number;
}

/** Logs are checked repeatedly, and most of a file does not change in between. */
const readFiles = new WeakMap<object, ReadFile>();

function batchesOfFile(disk: SimulatedDisk, path: string): readonly CheckedBatch[] {
  const { cached } = disk.tree.fileAt(path);
  let known = readFiles.get(cached);
  if (known === undefined || crc32(cached.view(0, known.size)) !== known.checksum) {
    known = { batches: [], size: 0, checksum: 0 };
    readFiles.set(cached, known);
  }
  const from = known.size;
  for (const { header, bytes } of batchesOf(cached.view(from, cached.length))) {
    known.batches.push({
      baseOffset: header.baseOffset,
      endOffset: header.lastOffset + 1,
      leaderEpoch: header.partitionLeaderEpoch,
      crc: header.crc | 0,
      isValid: validateBatch(bytes, 0, { maxBatchBytes: bytes.length, source: 'log' }).kind !== 'invalid',
    });
    known.size += bytes.length;
  }
  known.checksum = crc32(cached.view(from, known.size - from), known.checksum);
  return known.batches;
}

/**
 * Reads all batches of a replica from its files. Checks the CRC of each batch (L1, L2, L4) and the leader epoch cache
 * (L2).
 */
export function readWholeLog(node: SimulatedNode, replica: Replica): CommittedBatch[] {
  const { log } = replica;
  const name = `${node.name} ${replica.topic}-${replica.index}`;
  const batches: CommittedBatch[] = [];
  let epoch = -1;
  let expected: number | undefined;
  for (const path of segmentPaths(node.disk, log.directory)) {
    for (const batch of batchesOfFile(node.disk, path)) {
      const { baseOffset, endOffset, leaderEpoch } = batch;
      if (endOffset <= log.logStartOffset) continue;
      require(batch.isValid, 'L4', () => `${name}: the batch at ${baseOffset} fails its checks`);
      const next = expected;
      require(next === undefined || baseOffset === next, 'L1', () => `${name}: ${baseOffset} follows ${next}`);
      const before = epoch;
      require(leaderEpoch >= before, 'L2', () => `${name}: epoch ${leaderEpoch} at ${baseOffset} after ${before}`);
      if (leaderEpoch > before) checkEpochStart(name, replica, leaderEpoch, baseOffset);
      epoch = leaderEpoch;
      expected = endOffset;
      batches.push(batch);
    }
  }
  const end = expected ?? log.logStartOffset;
  require(writtenEndMin(log) <= end && end <= log.logEndOffset, 'L3', () =>
    `${name}: the files end at ${end}, the log at ${log.logEndOffset}`);
  checkVector(name, replica);
  return batches;
}

function checkEpochStart(name: string, { log }: Replica, epoch: number, baseOffset: number): void {
  const entry = log.leaderEpochs.entries.find((each) => each.epoch === epoch);
  // The first epoch may start below the log start offset.
  require(entry !== undefined && (entry.startOffset === baseOffset || baseOffset <= log.logStartOffset), 'L2', () =>
    `${name}: epoch ${epoch} starts at ${baseOffset}, in the leader epoch cache at ${entry?.startOffset}`);
}

function checkVector(name: string, { log }: Replica): void {
  let before = { epoch: -1, startOffset: -1 };
  for (const entry of log.leaderEpochs.entries) {
    const { epoch, startOffset } = before;
    require(entry.epoch > epoch && entry.startOffset >= startOffset, 'L2', () =>
      `${name}: the leader epoch cache has (${entry.epoch}, ${entry.startOffset}) after (${epoch}, ${startOffset})`);
    before = entry;
  }
}
