import { validateBatch } from '@naru/record';
import { type Disk, DiskError, type DiskFile, isOutOfSpace, type ReserveFile, SpaceReserve } from '@naru/runtime';
import { classifyName, journalDirectoryName } from '../files/partition-directory.ts';

const mebibyte = 1_048_576;
/** Other writers cannot use up this much space between two ticks of the monitor. */
const plentyBytes = 4_096 * mebibyte;
const markerBytesMax = 128;

export interface SpaceRules {
  /** `log.dir.min.free.bytes`. Undefined selects a value for the size of the disk. */
  readonly minFreeBytes?: number | undefined;
  /** Whether the topic stores offsets or other state of the brokers. */
  isInternalTopic(topic: string): boolean;
}

/** A disk whose data directories have budgets. */
export interface BudgetedDisk extends Disk {
  budgetAt?(path: string): SpaceBudget | undefined;
}

export function budgetOf(disk: BudgetedDisk, path: string): SpaceBudget | undefined {
  return disk.budgetAt?.(path);
}

/**
 * As a disk fills, writes stop in this order, so that none takes the space of a more important one:
 *
 * 1. `new-records`, and the growth of the journal, stop at the minimum of free space.
 * 2. `replicas` may use half of the minimum, so that the records that a leader has accepted can still be committed.
 * 3. `state`, such as offsets, transaction markers and compacted segments, uses the rest and half of the reserve.
 * 4. `recovery`, which is everything that a deletion, an election or a restart writes, uses the whole reserve.
 */
type Purpose = 'new-records' | 'replicas' | 'state' | 'recovery';

/** Divides the space of one data directory among its writes. Every write of the directory passes through it. */
export class SpaceBudget {
  /** `Infinity` before the first measurement. */
  freeBytes = Number.POSITIVE_INFINITY;
  totalBytes = Number.POSITIVE_INFINITY;
  /** The logs of the directory, which determine the size of the reserve. Undefined during startup. */
  stored: { readonly logsCount: number; readonly bytes: number } | undefined;
  /** Each function removes the files of a deleted segment before `file.delete.delay.ms` has passed. */
  readonly delayedRemovals = new Set<() => void>();
  readonly #rules: SpaceRules;
  /** Set while this process holds the lock of the directory. */
  #held: { readonly file: ReserveFile; readonly reserve: SpaceReserve } | undefined;
  /** The bytes that may be appended without another measurement. */
  #allowanceBytes = 0;

  constructor(rules: SpaceRules) {
    this.#rules = rules;
  }

  /** The default depends only on the disk, so that the brokers that share one stop together. */
  get minFreeBytes(): number {
    return this.#rules.minFreeBytes ?? Math.max(mebibyte, Math.min(Math.floor(this.totalBytes / 16), 8 * mebibyte));
  }

  /** Whether producers could reach the minimum within seconds, so that nothing should postpone a removal. */
  get isShort(): boolean {
    return this.freeBytes < this.minFreeBytes + Math.min(this.totalBytes / 8, 1_024 * mebibyte);
  }

  /** The bytes that may be accepted before they are written. As the disk fills, all appends are written immediately. */
  get deferredBytesMax(): number {
    return this.isShort ? 0 : (this.freeBytes - this.minFreeBytes) / 16;
  }

  get reserveBytes(): number {
    return this.#held?.reserve.heldBytes ?? 0;
  }

  /** The small files of a log take a few blocks. A broker with many records usually has many offset commits too. */
  get #wantedReserveBytes(): number {
    const { logsCount = 0, bytes = 0 } = this.stored ?? {};
    return Math.min(mebibyte + 16_384 * logsCount + bytes / 1_000, this.totalBytes / 32, 256 * mebibyte);
  }

  hold(file: ReserveFile | undefined): void {
    this.#held = file && { file, reserve: new SpaceReserve(file) };
  }

  measured(freeBytes: number, totalBytes: number): void {
    this.totalBytes = totalBytes;
    this.#setFree(freeBytes);
    if (this.stored !== undefined) this.#held?.reserve.adjust(this.#wantedReserveBytes, freeBytes);
  }

  /** Whether a leader may append these bytes. */
  admitsRecords(topic: string, bytes: number): boolean {
    if (bytes <= this.#allowanceBytes || this.#held === undefined) return true;
    return this.#rules.isInternalTopic(topic) || this.#measureNow() >= this.minFreeBytes;
  }

  /** Throws `DiskError`. */
  append(file: DiskFile, chunks: readonly Uint8Array[]): void {
    let bytes = 0;
    for (const chunk of chunks) bytes += chunk.length;
    if (bytes > this.#allowanceBytes && this.#held !== undefined) this.#checkFree(file.path, chunks, bytes);
    this.#allowanceBytes -= bytes;
    try {
      file.append(chunks);
    } catch (error) {
      if (!isOutOfSpace(error) || this.#held === undefined) throw error;
      // Other logs would otherwise accept and defer appends until the next tick.
      this.#measureNow();
      const purpose = this.#purposeOf(file.path, chunks);
      if (purpose !== 'state' && purpose !== 'recovery') throw error;
      const keptBytes = purpose === 'state' ? Math.floor(this.#wantedReserveBytes / 2) : 0;
      this.#held.reserve.lendNow(() => file.append(chunks), keptBytes);
    }
  }

  /** Runs a repeatable write other than an append. All such writes count as `recovery`. */
  cover<Result>(write: () => Promise<Result>): Promise<Result> {
    return this.#held === undefined ? write() : this.#held.reserve.cover(write);
  }

  coverNow<Result>(write: () => Result): Result {
    return this.#held === undefined ? write() : this.#held.reserve.coverNow(write);
  }

  #checkFree(path: string, chunks: readonly Uint8Array[], bytes: number): void {
    const { minFreeBytes } = this;
    const leftBytes = Math.max(0, this.#measureNow() - bytes);
    if (leftBytes >= minFreeBytes) return;
    const purpose = this.#purposeOf(path, chunks);
    if (purpose === 'new-records' || (purpose === 'replicas' && leftBytes < minFreeBytes / 2))
      throw new DiskError('full', path, `cannot write ${path}: the remaining space is kept for offsets and metadata`);
  }

  /** Called only when space is short, so the callers of `append` need not pass their purpose. */
  #purposeOf(path: string, chunks: readonly Uint8Array[]): Purpose {
    const parent = path.split('/').at(-2) ?? '';
    if (parent === journalDirectoryName) return 'new-records';
    const directory = classifyName(parent);
    // The truncation after a quarantine frees as much as the quarantine took.
    if (directory.kind === 'stray') return 'recovery';
    if (!path.endsWith('.log') || directory.kind === 'other') return 'state';
    if (directory.kind !== 'partition') return 'replicas';
    return this.#rules.isInternalTopic(directory.topic) || chunks.every(areMarkers) ? 'state' : 'replicas';
  }

  #measureNow(): number {
    this.#setFree(this.#held?.file.freeBytesNow() ?? this.freeBytes);
    return this.freeBytes;
  }

  /** Brokers that share a disk do not know of each other's writes, so each takes a small part of the minimum unseen. */
  #setFree(freeBytes: number): void {
    const surplusBytes = freeBytes - this.minFreeBytes;
    this.freeBytes = freeBytes;
    this.#allowanceBytes =
      (surplusBytes > plentyBytes ? surplusBytes : Math.min(surplusBytes, Math.max(this.minFreeBytes, mebibyte))) / 16;
  }
}

/** The copy of a moving log is appended in pieces, which need not be whole batches. */
function areMarkers(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; ) {
    const validation = validateBatch(bytes, at, { maxBatchBytes: markerBytesMax, source: 'log' });
    if (validation.kind !== 'valid' || !validation.header.isControl) return false;
    at += validation.header.sizeBytes;
  }
  return true;
}
