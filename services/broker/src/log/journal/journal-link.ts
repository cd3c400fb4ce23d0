import { batchSizeAt } from '@naru/record';
import { type Disk, isDiskShortage } from '@naru/runtime';
import type { GroupCommit } from '../group-commit.ts';
import type { LogParts } from '../log-parts.ts';
import type { Journal } from './journal.ts';
import { anchorAt, anchorBytes } from './journal-format.ts';
import { JournalLease, leaseMarkOf } from './journal-lease.ts';

/**
 * The share of its expected commit size that a log keeps after a smaller commit. The commits of a busy log vary in
 * size. A log that alternates between the journal and its own syncs pays for both.
 */
const expectationKept = 0.9;

export interface JournalLinkOptions {
  readonly disk: Disk;
  readonly directory: string;
  /** The syncs of the log's own files. */
  readonly commit: GroupCommit;
  /** Returns the journal of the log's current data directory. */
  readonly journal: () => Journal | undefined;
}

/** One log's use of a journal: chooses between the journal and a sync of the log, and begins and ends leases. */
export class JournalLink {
  readonly #parts: LogParts;
  readonly #options: JournalLinkOptions;
  /** The marker files in the partition directory, including those of an earlier run. */
  #marks: readonly string[];
  #held: { readonly journal: Journal; readonly lease: JournalLease } | undefined;
  /** A log without commits needs no lease. */
  #wantsLease = false;
  #uncommittedBytes = 0;
  /** Predicts the size of the next commit, whose first appends may be small. */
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

  /** Whether an append of this size stays out of the journal, so that its commit syncs the segment. */
  isBypassedBy(bytes: number): boolean {
    const journal = this.#held?.journal ?? this.#options.journal();
    if (!journal?.isAvailable) return true;
    return Math.max(this.#uncommittedBytes + bytes, this.#expectedBytes) >= journal.bypass.thresholdBytes;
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
    this.#expectedBytes = Math.max(this.#uncommittedBytes, expectationKept * this.#expectedBytes);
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
    await this.leave();
    await segments.sync();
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
    const { segments } = this.#parts;
    const journal = journalOf();
    if (!journal?.isAvailable) return;
    const lease = new JournalLease(journal.newLeaseId(), this.#parts, commit);
    const name = leaseMarkOf(lease.id);
    try {
      const mark = disk.openNow(`${directory}/${name}`, { create: true });
      mark.close().catch(() => {});
    } catch (error) {
      if (isDiskShortage(error)) return;
      throw error;
    }
    this.#marks = [...this.#marks, name];
    segments.namesChanged();
    this.#held = { journal, lease };
  }
}
