import type { Disk } from '@naru/runtime';
import { assert } from '@naru/runtime';
import { formatCheckpoint, parseCheckpoint, parseWhole, readIfExists } from './files/checkpoint-file.ts';
import { ChecksumMark } from './files/checksum-mark.ts';
import { EpochMarks, type EpochStart, epochMarkOf } from './files/epoch-marks.ts';
import { StorageError } from './log-errors.ts';
import type { EpochEndOffset } from './log-types.ts';

export const leaderEpochFile = 'leader-epoch-checkpoint';
/** Remains from an interrupted write. Releases before 0.7.0 also create it instead of `EpochMarks`. */
export const pendingEpochFile = `${leaderEpochFile}.tmp`;

export type { EpochStart };

const unknownEpoch: EpochEndOffset = { epoch: -1, endOffset: -1 };

/**
 * The leader epochs of a log with their start offsets (KIP-101). Replicas compare them to find where their logs
 * diverge. Epochs and start offsets strictly increase (L2).
 *
 * The epochs are stored in Kafka's `leader-epoch-checkpoint`. No batch counts as flushed before its epoch is durable
 * (row 62), either in that file or in the journal (`EpochMarks`). After a truncation the file may be out of date, which
 * is safe because it can be rebuilt from the batch headers.
 */
export class LeaderEpochs {
  /** Whether the file was verified to be the latest version, and unmodified, when the log was opened. */
  readonly wasVerified: boolean;
  readonly #checksum: ChecksumMark;
  readonly #marks: EpochMarks;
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
    this.#checksum = new ChecksumMark(names, disk, directory);
    if (names.includes(pendingEpochFile)) this.#changes++;
    this.wasVerified = !this.isDirty && this.#checksum.matches(contentOf(entries));
    this.#marks = new EpochMarks(names, disk, directory);
    if (this.hasMarks) this.#changes++;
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

  /** Increases by one when an epoch is added, and with every other change. */
  get version(): number {
    return this.#changes;
  }

  get writtenVersion(): number {
    return this.#written;
  }

  get marks(): readonly EpochStart[] {
    return this.#marks.all;
  }

  get hasMarks(): boolean {
    return this.#marks.all.length > 0;
  }

  /** Whether every release keeps a batch whose epoch has only a marker file. */
  get areMarksSufficient(): boolean {
    return !this.#checksum.hasEarlierName;
  }

  /** After a recovery, whether the verified checkpoint lacks nothing but the epochs of the marker files. */
  get lacksOnlyMarks(): boolean {
    const count = this.#entries.length - this.marks.length;
    if (!this.hasMarks || !this.wasVerified || !this.areMarksSufficient || count < 0) return false;
    const names = this.marks.map(epochMarkOf);
    const areMarked = this.#entries.slice(count).every((entry) => names.includes(epochMarkOf(entry)));
    return areMarked && this.#checksum.matches(contentOf(this.#entries.slice(0, count)));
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
    this.begin(epoch, startOffset);
    await this.persist();
  }

  /** Like `assign`, but only in memory. */
  begin(epoch: number, startOffset: number): void {
    this.#dropDeferred();
    // A later epoch without records can only come from a corrupt file. Recovery had no batch to check it against.
    while (this.latest > epoch && (this.#entries.at(-1) as EpochStart).startOffset >= startOffset) {
      this.#entries.pop();
      this.#changes++;
    }
    this.learn(epoch, startOffset);
  }

  /** Like `assign`, but leaves the write to the first batch. Returns false if the file has to change anyway. */
  defer(epoch: number, startOffset: number): boolean {
    this.#dropDeferred();
    const isAddition = epoch > this.latest && (this.#entries.at(-1)?.startOffset ?? -1) < startOffset;
    if (this.isDirty || !isAddition) return false;
    this.#entries.push({ epoch, startOffset });
    this.#deferredAt = this.#changes;
    return true;
  }

  /**
   * Called before every append. If the process is killed before a deferred epoch is written, recovery must not reject
   * the batch because it contradicts a verified checkpoint. Returns that epoch. Throws `DiskError`.
   */
  beforeAppend(): EpochStart | undefined {
    if (this.#deferredAt === undefined) return undefined;
    const marked = this.markLatest();
    this.#deferredAt = undefined;
    this.#changes++;
    return marked;
  }

  /** Creates the marker file of the latest epoch, which `persist` removes. Throws `DiskError`. */
  markLatest(): EpochStart | undefined {
    const latest = this.#entries.at(-1);
    if (latest !== undefined) this.#marks.add(latest);
    return latest;
  }

  #dropDeferred(): void {
    if (this.#deferredAt === this.#changes) this.#entries.pop();
    this.#deferredAt = undefined;
  }

  /** Adds an epoch that was found in appended batches. */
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
    this.#writing = this.#write([...this.#entries], this.marks).then(() => {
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
  async #write(entries: readonly EpochStart[], marks: readonly EpochStart[]): Promise<void> {
    const content = contentOf(entries);
    await this.#checksum.set(content);
    await this.#disk.replaceFile(`${this.#directory}/${leaderEpochFile}`, content);
    if (marks.length > 0) await this.#marks.remove(marks, entries);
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
