import type { Disk } from '@naru/runtime';
import { assert } from '@naru/runtime';
import { formatCheckpoint, parseCheckpoint, parseWhole, readIfExists } from './files/checkpoint-file.ts';
import { ChecksumMark } from './files/checksum-mark.ts';
import { StorageError } from './log-errors.ts';
import type { EpochEndOffset } from './log-types.ts';

export const leaderEpochFile = 'leader-epoch-checkpoint';
/** Shows that the checkpoint may lack the latest epoch. The next write of the checkpoint renames this file. */
export const pendingEpochFile = `${leaderEpochFile}.tmp`;
const checksumSuffix = '.epochcrc';

/** A leader epoch and the offset of its first record. */
export interface EpochStart {
  readonly epoch: number;
  readonly startOffset: number;
}

const unknownEpoch: EpochEndOffset = { epoch: -1, endOffset: -1 };

/**
 * The leader epochs of a log with their start offsets (KIP-101). Replicas compare them to find where their logs
 * diverge. Epochs and start offsets strictly increase (L2).
 *
 * The epochs are stored in Kafka's `leader-epoch-checkpoint`. No batch counts as flushed before its epoch is durable
 * (row 62). After a truncation the file may be out of date, which is safe because it can be rebuilt from the batch
 * headers.
 */
export class LeaderEpochs {
  /** Whether the file was verified to be the latest version, and unmodified, when the log was opened. */
  readonly wasVerified: boolean;
  readonly #checksum: ChecksumMark;
  readonly #disk: Disk;
  readonly #directory: string;
  #entries: EpochStart[];
  /** Counts changes in memory. The file contains all changes up to `#written`. */
  #changes = 0;
  #written = 0;
  #writing: Promise<void> | undefined;
  /** The value of `#changes` when the latest epoch was deferred. While they are equal, the file lacks that epoch. */
  #deferredAt: number | undefined;

  private constructor(disk: Disk, directory: string, entries: EpochStart[], names: readonly string[]) {
    this.#checksum = new ChecksumMark(names, disk, directory, checksumSuffix);
    if (names.includes(pendingEpochFile)) this.#changes++;
    this.wasVerified = !this.isDirty && this.#checksum.matches(contentOf(entries));
    this.#disk = disk;
    this.#directory = directory;
    this.#entries = entries;
  }

  /** `found` is false when the file is missing or unreadable. The epochs must then be rebuilt from the batches. */
  static async load(
    disk: Disk,
    directory: string,
    names: readonly string[],
  ): Promise<{ readonly epochs: LeaderEpochs; readonly found: boolean }> {
    const path = `${directory}/${leaderEpochFile}`;
    const bytes = names.includes(leaderEpochFile) ? await readIfExists(disk, path) : undefined;
    const entries = bytes === undefined ? undefined : parseEpochs(bytes);
    return { epochs: new LeaderEpochs(disk, directory, entries ?? [], names), found: entries !== undefined };
  }

  get entries(): readonly EpochStart[] {
    return this.#entries;
  }

  /** The latest epoch, or -1 if there is none. */
  get latest(): number {
    return this.#entries.at(-1)?.epoch ?? -1;
  }

  get isDirty(): boolean {
    return this.#changes !== this.#written;
  }

  /** Epoch of the record at `offset`, -1 when no entry covers it. */
  epochOf(offset: number): number {
    for (let i = this.#entries.length - 1; i >= 0; i--) {
      const entry = this.#entries[i] as EpochStart;
      if (entry.startOffset <= offset) return entry.epoch;
    }
    return -1;
  }

  /**
   * Returns the largest known epoch that is not above `epoch`, with its end offset (KIP-279, row 3). For an epoch above
   * the latest known epoch, both values are -1. For an epoch before the first entry, returns the epoch itself and the
   * start offset of the first entry, as Kafka does.
   */
  endOffsetFor(epoch: number, logEndOffset: number): EpochEndOffset {
    if (epoch < 0 || this.#entries.length === 0 || epoch > this.latest) return unknownEpoch;
    if (epoch === this.latest) return { epoch, endOffset: logEndOffset };
    const above = this.#entries.findIndex((entry) => entry.epoch > epoch);
    const next = this.#entries[above] as EpochStart;
    const own = this.#entries[above - 1];
    return { epoch: own?.epoch ?? epoch, endOffset: next.startOffset };
  }

  /**
   * Throws `StorageError` if the log, which ends at `logEndOffset`, has records from an epoch later than the new
   * leader's `epoch`.
   */
  assertReached(epoch: number, logEndOffset: number): void {
    if (this.latest <= epoch || this.epochOf(logEndOffset - 1) <= epoch) return;
    const cause =
      "the coordinators were restored to an older state; stop them and run 'naru coordinator recover' (docs/operations/recovery.md)";
    throw new StorageError(
      'failed',
      `${this.#directory} has records of leader epoch ${this.latest}, but the new leader epoch is ${epoch}: ${cause}`,
    );
  }

  /** Adds the epoch of a new leader; durable when it resolves. Assigning the latest epoch again changes nothing. */
  async assign(epoch: number, startOffset: number): Promise<void> {
    this.#dropDeferred();
    // A later epoch without records can only come from a corrupt file. Recovery had no batch to check it against.
    while (this.latest > epoch && (this.#entries.at(-1) as EpochStart).startOffset >= startOffset) {
      this.#entries.pop();
      this.#changes++;
    }
    this.learn(epoch, startOffset);
    await this.persist();
  }

  /** Like `assign`, but leaves the write to the flush of the first batch, unless the file has to change anyway. */
  async assignDeferred(epoch: number, startOffset: number): Promise<void> {
    this.#dropDeferred();
    const isAddition = epoch > this.latest && (this.#entries.at(-1)?.startOffset ?? -1) < startOffset;
    if (this.isDirty || !isAddition) return this.assign(epoch, startOffset);
    this.#entries.push({ epoch, startOffset });
    this.#deferredAt = this.#changes;
  }

  /**
   * Called before every append. If the process is killed before a deferred epoch is written, recovery must not reject
   * the batch because it contradicts a verified checkpoint. Throws `DiskError`.
   */
  beforeAppend(): void {
    if (this.#deferredAt === undefined) return;
    const pending = this.#disk.openNow(`${this.#directory}/${pendingEpochFile}`, { create: true });
    pending.close().catch(() => {});
    this.#deferredAt = undefined;
    this.#changes++;
  }

  #dropDeferred(): void {
    if (this.#deferredAt === this.#changes) this.#entries.pop();
    this.#deferredAt = undefined;
  }

  /** Like `assign`, but only in memory: for epochs found in appended batches. */
  learn(epoch: number, startOffset: number): void {
    if (epoch === this.latest) return;
    assert(epoch > this.latest, `leader epoch ${epoch} after ${this.latest} (L2)`);
    // An epoch that starts here has no records. It is removed, because start offsets strictly increase.
    while ((this.#entries.at(-1)?.startOffset ?? -1) >= startOffset) this.#entries.pop();
    this.#entries.push({ epoch, startOffset });
    this.#changes++;
  }

  /** Called for every truncation of the log, even if it removes no records (row 17, KAFKA-10706). */
  truncateFromEnd(endOffset: number): void {
    this.#dropDeferred();
    const kept = this.#entries.filter((entry) => entry.startOffset < endOffset);
    this.#set(kept);
  }

  /** Moves the start of the epoch that contains the new log start offset to that offset. */
  truncateFromStart(startOffset: number): void {
    const firstKept = this.#entries.findLastIndex((entry) => entry.startOffset <= startOffset);
    if (firstKept < 0 || this.#entries[0]?.startOffset === startOffset) return;
    const covering = this.#entries[firstKept] as EpochStart;
    this.#set([{ epoch: covering.epoch, startOffset }, ...this.#entries.slice(firstKept + 1)]);
  }

  clear(): void {
    this.#set([]);
  }

  /** Replaces all entries by those found in the batches. */
  replace(entries: readonly EpochStart[]): void {
    this.#entries = [...entries];
    this.#changes++;
  }

  /** Writes the current entries; durable when it resolves. */
  async persist(): Promise<void> {
    while (this.#writing !== undefined) await this.#writing.catch(() => {});
    if (!this.isDirty) return;
    const changes = this.#changes;
    this.#writing = this.#write(contentOf(this.#entries)).then(() => {
      this.#written = Math.max(this.#written, changes);
    });
    try {
      await this.#writing;
    } finally {
      this.#writing = undefined;
    }
  }

  /** Writes the checksum if an earlier release wrote the file or the marker file was lost. Throws `DiskError`. */
  async restoreChecksum(): Promise<void> {
    if (this.#entries.length > 0 && !this.isDirty) await this.#checksum.set(contentOf(this.#entries));
  }

  /** Replacing the file syncs the directory, which also makes the name of the marker file durable. */
  async #write(content: Uint8Array): Promise<void> {
    await this.#checksum.set(content);
    await this.#disk.replaceFile(`${this.#directory}/${leaderEpochFile}`, content);
  }

  #set(entries: EpochStart[]): void {
    if (entries.length === this.#entries.length && entries[0]?.startOffset === this.#entries[0]?.startOffset) return;
    this.#entries = entries;
    this.#changes++;
  }
}

function contentOf(entries: readonly EpochStart[]): Uint8Array {
  return formatCheckpoint(entries.map((entry) => [entry.epoch, entry.startOffset]));
}

function parseEpochs(bytes: Uint8Array): EpochStart[] | undefined {
  const lines = parseCheckpoint(bytes, 2);
  if (lines === undefined) return undefined;
  const entries: EpochStart[] = [];
  for (const [epochText, startText] of lines) {
    const epoch = parseWhole(epochText);
    const startOffset = parseWhole(startText);
    const last = entries.at(-1);
    if (epoch === undefined || startOffset === undefined || epoch < 0 || startOffset < 0) return undefined;
    if (last !== undefined && (epoch <= last.epoch || startOffset <= last.startOffset)) return undefined;
    entries.push({ epoch, startOffset });
  }
  return entries;
}
