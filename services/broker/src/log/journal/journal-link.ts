import { type BatchHeader, batchSizeAt } from '@naru/record';
import { type Disk, isDiskShortage } from '@naru/runtime';
import type { EpochStart } from '../files/epoch-marks.ts';
import type { GroupCommit } from '../group-commit.ts';
import type { LogParts } from '../log-parts.ts';
import type { Journal } from './journal.ts';
import { anchorAt, anchorBytes, anchorOf, epochBytes } from './journal-format.ts';
import { JournalLease, leaseMarkOf } from './journal-lease.ts';

export interface JournalLinkOptions {
  readonly disk: Disk;
  readonly directory: string;
  /** The syncs of the log's own files. */
  readonly commit: GroupCommit;
  /** Returns the journal of the log's current data directory. */
  readonly journal: () => Journal | undefined;
}

/**
 * One log's use of a journal: chooses between the journal and a sync of the log, and begins and ends leases (row 77).
 */
export class JournalLink {
  readonly #parts: LogParts;
  readonly #options: JournalLinkOptions;
  /** The marker files in the partition directory, including those of an earlier run. */
  #marks: readonly string[];
  #held: { readonly journal: Journal; readonly lease: JournalLease } | undefined;
  /** A log without commits needs no lease. */
  #wantsLease = false;
  #uncommittedBytes = 0;
  /** The size of the last commit predicts that of the next one, whose first appends may be small. */
  #expectedBytes = 0;
  /** Identifies the last batch that was appended. A truncation makes it obsolete. */
  #anchor: { position: number; truncations: number; readonly bytes: Uint8Array } | undefined;

  constructor(parts: LogParts, options: JournalLinkOptions, marks: readonly string[]) {
    this.#parts = parts;
    this.#options = options;
    this.#marks = marks;
  }

  get hasMark(): boolean {
    return this.#marks.length > 0;
  }

  /** Whether the next round of the journal makes the whole log durable. */
  get coversLog(): boolean {
    return this.#held?.journal.isAvailable === true && this.#held.lease.coversLog;
  }

  /** Copies the latest leader epoch, which has just received its marker file. */
  epochMarked(start: EpochStart | undefined): void {
    if (start === undefined || !this.#held?.journal.isAvailable || !this.#parts.leaderEpochs.areMarksSufficient) return;
    const bytes = Buffer.alloc(epochBytes);
    bytes.writeInt32BE(start.epoch);
    this.#held.journal.add(this.#held.lease, start.startOffset, 0, bytes);
    this.#held.lease.epochAdded();
  }

  /** Runs `add`, which adds a leader epoch, and leaves that epoch to the journal if possible. Throws `DiskError`. */
  addEpoch(add: () => void): void {
    const { leaderEpochs } = this.#parts;
    const [wasCovered, { version }] = [this.coversLog, leaderEpochs];
    add();
    try {
      if (wasCovered && leaderEpochs.version === version + 1) this.epochMarked(leaderEpochs.markLatest());
    } catch (error) {
      if (!isDiskShortage(error)) throw error;
    }
  }

  /** Makes the leader epochs durable, even if the latest one has no batch. Throws `DiskError`. */
  async commitEpochs(): Promise<void> {
    const { leaderEpochs } = this.#parts;
    if (leaderEpochs.isDirty && this.coversLog) {
      await this.#held?.journal.flush();
      if (this.coversLog) return;
    }
    await leaderEpochs.persist();
  }

  /** Whether an append of this size stays out of the journal, so that its commit syncs the segment. */
  isBypassedBy(bytes: number): boolean {
    const journal = this.#held?.journal ?? this.#options.journal();
    if (!journal?.isAvailable) return true;
    return Math.max(this.#uncommittedBytes + bytes, this.#expectedBytes) >= journal.bypass.thresholdBytes;
  }

  /** See `PartitionLog.gather`. */
  gather(bytes: number, append: () => void): boolean {
    return !this.isBypassedBy(bytes) && this.#held?.journal.gather(append) === true;
  }

  /** Called after every append. `willCommit` is false if acknowledgements do not wait for the disk. */
  appended(records: Uint8Array, willCommit: boolean): void {
    const position = this.#parts.segments.active.sizeBytes - records.length;
    this.#copy(records, position, willCommit);
    let last = 0;
    for (let at = 0; at < records.length; at += batchSizeAt(records, at) as number) last = at;
    this.#anchor ??= { position: 0, truncations: 0, bytes: new Uint8Array(anchorBytes) };
    this.#anchor.position = position + last + anchorAt;
    this.#anchor.truncations = this.#parts.bounds.truncations;
    for (let i = 0; i < anchorBytes; i++) this.#anchor.bytes[i] = records[last + anchorAt + i] as number;
  }

  #copy(records: Uint8Array, position: number, willCommit: boolean): void {
    if (this.#held === undefined) return;
    const { journal, lease } = this.#held;
    const { segments, bounds } = this.#parts;
    const isAnchored = position === 0 || this.#anchor?.truncations === bounds.truncations;
    const isBypassed = this.isBypassedBy(records.length);
    this.#uncommittedBytes += records.length;
    if (isBypassed || !isAnchored || !willCommit) lease.bypassed();
    else journal.add(lease, segments.active.baseOffset, position, records, position === 0 ? undefined : this.#anchor);
  }

  /** See `PartitionLog.commit`. */
  commit(): Promise<void> {
    this.#expectedBytes = this.#uncommittedBytes;
    this.#uncommittedBytes = 0;
    this.#wantsLease = this.#held === undefined;
    if (this.#held !== undefined) {
      const { journal, lease } = this.#held;
      journal.bypass.noteCommit(lease);
      if (journal.isAvailable && lease.coversLog) return journal.commit(lease);
    }
    return this.#options.commit.flush();
  }

  /** Called at the start of a sync of the log, which makes the marker file of a new lease durable. */
  beforeSync(): JournalLease | undefined {
    if (this.#wantsLease && this.#held === undefined) this.#beginLease();
    if (this.#held !== undefined) this.#held.lease.unsyncedBytes = 0;
    return this.#held?.lease;
  }

  /**
   * Makes the log independent of its entries, and then prevents their replay in two ways, so that one outdated file
   * cannot bring them back. No sync of the log may be in progress. Throws `DiskError`.
   */
  async endLease(): Promise<void> {
    if (this.#marks.length === 0) return;
    const { segments } = this.#parts;
    if (this.#held !== undefined) this.#held.lease.state = 'ending';
    await segments.syncBatches();
    await this.syncEpochMarks();
    await this.leave();
    await segments.sync();
  }

  /** Makes the epochs that the checkpoint lacks independent of their entries. Throws `DiskError`. */
  async syncEpochMarks(): Promise<void> {
    if (this.hasMark && this.#parts.leaderEpochs.hasMarks)
      await this.#options.disk.syncDirectory(this.#options.directory);
  }

  /**
   * Like `endLease` after a crash, but also begins the next lease, so that the first commit needs no sync of the log.
   * The caller syncs the directory before the log is used. Throws `DiskError`.
   */
  async renewLease(journal: Journal, last: BatchHeader | undefined): Promise<void> {
    const { disk, directory, commit } = this.#options;
    const { segments, bounds, leaderEpochs } = this.#parts;
    if (this.#marks.length !== 1 || !journal.isEnabled) return this.endLease();
    await segments.syncBatches().then(() => this.syncEpochMarks());
    const lease = new JournalLease(journal.newLeaseId(), this.#parts, commit);
    try {
      await disk.rename(`${directory}/${this.#marks[0]}`, `${directory}/${leaseMarkOf(lease.id)}`);
    } catch (error) {
      if (isDiskShortage(error)) return this.endLease();
      throw error;
    }
    this.#marks = [];
    this.#hold(journal, lease);
    if (leaderEpochs.lacksOnlyMarks) lease.epochsRecovered();
    if (last?.lastOffset !== bounds.logEndOffset - 1 || segments.active.isEmpty) return;
    const position = segments.active.sizeBytes - last.sizeBytes + anchorAt;
    this.#anchor = { position, truncations: bounds.truncations, bytes: anchorOf(last) };
  }

  /** Called when the segments have been synced or are no longer needed. Never rejects. */
  async release(): Promise<void> {
    if (this.#held === undefined) return;
    const { journal, lease } = this.#held;
    this.#held = undefined;
    lease.state = 'ended';
    await journal.revoke(lease);
  }

  /** Like `release`, but also removes the marker files, which the next sync makes durable. Throws `DiskError`. */
  async leave(): Promise<void> {
    const { disk, directory } = this.#options;
    await this.release();
    for (const name of this.#marks) await disk.remove(`${directory}/${name}`);
    this.#marks = [];
    this.#parts.segments.namesChanged();
  }

  #beginLease(): void {
    const { disk, directory, commit, journal: journalOf } = this.#options;
    const journal = journalOf();
    if (!journal?.isAvailable) return;
    const lease = new JournalLease(journal.newLeaseId(), this.#parts, commit);
    try {
      const mark = disk.openNow(`${directory}/${leaseMarkOf(lease.id)}`, { create: true });
      mark.close().catch(() => {});
    } catch (error) {
      if (isDiskShortage(error)) return;
      throw error;
    }
    this.#hold(journal, lease);
  }

  #hold(journal: Journal, lease: JournalLease): void {
    const { segments } = this.#parts;
    this.#marks = [...this.#marks, leaseMarkOf(lease.id)];
    segments.namesChanged();
    this.#held = { journal, lease };
  }
}
