import { type BatchHeader, batchSizeAt } from '@naru/record';
import { isDiskError, type Random } from '@naru/runtime';
import type { GroupCommit } from '../group-commit.ts';
import type { LogParts } from '../log-parts.ts';
import type { Segment } from '../segment/segment.ts';
import type { LogChange } from '../state/facts.ts';
import type { Journal } from './journal.ts';
import { anchorAt, anchorBytes, anchorOf, newLeaseId, stateRecordPosition } from './journal-format.ts';
import { JournalLease } from './journal-lease.ts';

export interface JournalLinkOptions {
  readonly random: Random;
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
  /** Set by the first append, so an idle log has none. */
  #held: { readonly journal: Journal; readonly lease: JournalLease } | undefined;
  /** See `JournalLease.namedSegment`. Undefined from the end of a lease until the next sync. */
  #namedSegment: Segment | undefined;
  #uncommittedBytes = 0;
  /** The size of the last commit predicts that of the next one, whose first appends may be small. */
  #expectedBytes = 0;
  /** Identifies the last batch that was appended. A truncation makes it obsolete. */
  #anchor: { position: number; truncations: number; readonly bytes: Uint8Array } | undefined;

  /** `last` is the last batch that recovery has read. */
  constructor(parts: LogParts, options: JournalLinkOptions, last: BatchHeader | undefined) {
    this.#parts = parts;
    this.#options = options;
    const { segments, bounds } = parts;
    if (last?.lastOffset !== bounds.logEndOffset - 1 || !segments.active?.sizeBytes) return;
    const position = segments.active.sizeBytes - last.sizeBytes + anchorAt;
    this.#anchor = { position, truncations: bounds.truncations, bytes: anchorOf(last) };
  }

  /** Whether the next round of the journal makes the whole log durable. */
  get #coversLog(): boolean {
    return this.#held?.journal.isAvailable === true && this.#held.lease.coversLog;
  }

  /** Called before the log writes a batch or its description. */
  beforeAppend(): void {
    if (this.#held !== undefined || this.#namedSegment === undefined) return;
    const journal = this.#options.journal();
    if (!journal?.isAvailable) return;
    this.#held = { journal, lease: new JournalLease(this.#parts, this.#options.commit, this.#namedSegment) };
    this.#parts.state.onRecord = (record) => this.#copyRecord(record);
  }

  #copyRecord(record: Uint8Array): void {
    if (!this.#held?.journal.isAvailable || !this.#held.lease.acceptsRecord) return;
    const { journal, lease } = this.#held;
    if (record.length >= journal.bypass.thresholdBytes) return;
    lease.recordAdded();
    journal.add(lease, 0, stateRecordPosition, record);
  }

  /** Makes the state durable, in a round of the journal if possible. Throws `DiskError`. */
  async commitState(): Promise<void> {
    const { state } = this.#parts;
    this.beforeAppend();
    state.write();
    if (!state.isSynced && this.#coversLog) {
      await this.#held?.journal.flush();
      if (this.#coversLog) return;
    }
    await state.sync();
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

  /** Called after every append. `willCommit` is false if no round of the journal will acknowledge it. */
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
    // A replay must not restore a batch without its description.
    if (isBypassed || !isAnchored || !willCommit || !lease.coversState) lease.bypassed();
    else journal.add(lease, segments.active.baseOffset, position, records, position === 0 ? undefined : this.#anchor);
  }

  /** See `PartitionLog.commit`. */
  commit(): Promise<void> {
    this.#expectedBytes = this.#uncommittedBytes;
    this.#uncommittedBytes = 0;
    if (this.#held !== undefined) {
      const { journal, lease } = this.#held;
      journal.bypass.noteCommit(lease);
      if (journal.isAvailable && lease.coversLog) return journal.commit(lease);
    }
    return this.#options.commit.flush();
  }

  beforeSync(): void {
    if (this.#held !== undefined) this.#held.lease.unsyncedBytes = 0;
  }

  /** Called after a sync of the log, with the segment that was active at its start. */
  synced(active: Segment): void {
    this.#namedSegment = active;
    if (this.#held !== undefined) this.#held.lease.namedSegment = active;
  }

  /**
   * Makes the log independent of its entries, and then prevents their replay in two ways, so that one outdated file
   * cannot bring them back. `change` becomes durable with the new id. No sync of the log may be in progress. Throws
   * `StorageError`, or `DiskError` before `change` has happened.
   */
  async endLease(change: LogChange = {}): Promise<void> {
    const { segments, state, fail } = this.#parts;
    this.#namedSegment = undefined;
    if (this.#held !== undefined) this.#held.lease.state = 'ending';
    try {
      await segments.syncBatches();
      await state.sync();
    } catch (error) {
      // A sync that reports a full disk has failed like any other (row 56).
      throw isDiskError(error, 'too-many-files') ? error : fail(error);
    }
    try {
      state.write({ ...change, lease: newLeaseId(this.#options.random) });
    } catch (error) {
      if (this.#held !== undefined) this.#held.lease.state = 'active';
      throw error;
    }
    await state.sync().catch((error: unknown) => Promise.reject(fail(error)));
    await this.release();
  }

  /** Called when the segments have been synced or are no longer needed. Never rejects. */
  async release(): Promise<void> {
    if (this.#held === undefined) return;
    const { journal, lease } = this.#held;
    this.#held = this.#namedSegment = undefined;
    lease.state = 'ended';
    await journal.revoke(lease);
  }
}
