import { batchLayout, readInt32 } from '@naru/record';
import {
  assert,
  type Disk,
  type DiskError,
  isDiskShortage,
  longWorkOf,
  type Random,
  type Slots,
  type Timers,
} from '@naru/runtime';
import { currentPath } from './directories/movable-directory.ts';
import type { ScanBudget } from './earlier/understated-batches.ts';
import type { ManifestEntry } from './files/log-manifest.ts';
import { type AppendKind, FollowerAppender } from './follower-appender.ts';
import { GroupCommit } from './group-commit.ts';
import type { Journal } from './journal/journal.ts';
import { JournalLink } from './journal/journal-link.ts';
import type { LeaderEpochs } from './leader-epochs.ts';
import { LogBounds } from './log-bounds.ts';
import type { LogConfig } from './log-config.ts';
import { LogDurability } from './log-durability.ts';
import type { StorageError } from './log-errors.ts';
import { LogHealth } from './log-health.ts';
import type { LogParts } from './log-parts.ts';
import { LogReader } from './log-reader.ts';
import { LogTail, type TailBudget } from './log-tail.ts';
import type { FetchedBatches, LeaderAppend, LogDamage, LogState, ReadResult, TimestampOffset } from './log-types.ts';
import { assignOffsets } from './log-validator.ts';
import type { ProducerState } from './producers/producer-state.ts';
import type { ProducerStateStore } from './producers/producer-state-store.ts';
import { type RecoveredLog, type RecoveryOptions, recoverLog } from './recovery.ts';
import type { BatchDigest } from './segment/batch-digest.ts';
import type { DeferralBudget } from './segment/deferral-budget.ts';
import type { Segment } from './segment/segment.ts';
import { mustRoll, SegmentList } from './segment/segment-list.ts';
import { SegmentLifecycle } from './segment-lifecycle.ts';
import { repeatableStepFailed } from './shortage.ts';
import type { LogChange, LogFacts } from './state/facts.ts';
import type { StateFile } from './state/state-file.ts';
import { TimestampSearch } from './timestamp-search.ts';
import { AbortedTransactions } from './transactions/aborted-transactions.ts';
import { CommittedReader } from './transactions/committed-reader.ts';

export interface PartitionLogOptions extends RecoveryOptions {
  readonly timers: Timers;
  readonly random: Random;
  /** `updateConfig` replaces it here, because a copy would keep the first settings in memory. */
  config: LogConfig;
  readonly tailBudget: TailBudget;
  /** Without this budget, no append is deferred. */
  readonly deferrals?: DeferralBudget;
  /** Returns the data directory that the log is in. */
  readonly dataDirectoryOf?: (log: PartitionLog) => { readonly journal: Journal; readonly syncs: Slots } | undefined;
  /** Called once, when a write or sync has failed permanently (row 56). */
  readonly onFailure?: (error: StorageError) => void;
  /** Called when a read finds a corrupt batch (row 21). */
  readonly onDamage?: (damage: LogDamage) => void;
  readonly onAppended?: ((log: PartitionLog) => void) | undefined;
}

const [awaited, unawaited]: readonly [AppendKind, AppendKind] = [{ awaitsCommit: true }, { awaitsCommit: false }];

/**
 * The log of one partition: segments of record batches, with the newest batches also cached in memory. This class
 * appends and reads. `lifecycle` rolls, truncates and deletes segments, and `LogBounds` describes the offsets.
 *
 * Appends are synchronous. `commit` and `flush` make them durable. There is one writer, and
 * reads can run at any time. A truncation must be awaited before the next append.
 */
export class PartitionLog {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly leaderEpochs: LeaderEpochs;
  /** Serves `read_committed` consumers. */
  readonly committed: CommittedReader;
  readonly followerAppender: FollowerAppender;
  readonly lifecycle: SegmentLifecycle;

  readonly #options: PartitionLogOptions;
  /** A cache of the newest batches. Every batch in the cache has also been appended to a segment. */
  readonly #tail: LogTail;
  readonly #commit: GroupCommit;
  /** Ordered by base offset. Empty only during construction and during a full truncation. */
  readonly #segments: SegmentList;
  readonly #state: StateFile;
  readonly #aborted: AbortedTransactions;
  readonly #health: LogHealth;
  /** Reflects all batches below the log end offset, whether or not they are committed. */
  readonly #producers: ProducerStateStore;
  readonly #bounds: LogBounds;
  readonly #reader: LogReader;
  readonly #durability: LogDurability;
  readonly #journal: JournalLink;
  #recoveredEnd: BatchDigest | undefined;

  private constructor(options: PartitionLogOptions, recovered: RecoveredLog) {
    this.#options = options;
    // The parts get only the fields that they need, because a broker can have tens of thousands of logs.
    const { disk, timers, clock, random, logger, directory, state } = options;
    this.topic = state.facts.topic;
    this.topicId = state.facts.topicId;
    this.partition = state.facts.partition;
    this.leaderEpochs = recovered.epochs;
    this.#state = state;
    this.#segments = new SegmentList(
      { disk, timers, logger, directory, state, memory: options.memory },
      recovered.segments,
    );
    const health = new LogHealth(options, recovered.damage);
    this.#health = health;
    this.#producers = recovered.producers;
    const { producers } = recovered;
    this.#aborted = new AbortedTransactions({ state, segments: this.#segments, logger, producers, health });
    this.#bounds = new LogBounds(this.#segments, recovered.logStartOffset, recovered.logEndOffset);
    this.#tail = new LogTail(options.tailBudget);
    this.#commit = new GroupCommit(
      () => this.#durability.sync(),
      (round) => options.dataDirectoryOf?.(this)?.syncs.run(round) ?? round(),
    );
    const parts: LogParts = {
      bounds: this.#bounds,
      segments: this.#segments,
      tail: this.#tail,
      health,
      leaderEpochs: this.leaderEpochs,
      aborted: this.#aborted,
      producers,
      state,
      endLease: (change) => this.#journal.endLease(change),
      fail: (cause) => this.#fail(cause),
    };
    const commit = this.#commit;
    const journal = (): Journal | undefined => options.dataDirectoryOf?.(this)?.journal;
    this.#journal = new JournalLink(parts, { random, commit, journal }, recovered.lastBatch);
    this.#durability = new LogDurability(parts, this.#journal);
    this.#reader = new LogReader({ ...parts, logger: options.logger });
    const config = (): LogConfig => this.config;
    this.lifecycle = new SegmentLifecycle(parts, { disk, clock, directory, config, commit, reader: this.#reader });
    this.committed = new CommittedReader({
      bounds: this.#bounds,
      aborted: this.#aborted,
      reader: this.#reader,
      undecided: this.producers.transactions,
      health,
      lifecycle: this.lifecycle,
    });
    this.followerAppender = new FollowerAppender(parts, { directory, write: this.#appendAsFollower.bind(this) });
    if (this.#segments.count === 0) this.lifecycle.roll(recovered.logEndOffset);
  }

  /**
   * Recovers the log after a clean shutdown or a crash, and makes its records durable. Throws `StorageError` if the
   * disk fails. Damage is reported through `damage`, not as an error. `files` are the names in the directory, if the
   * caller knows them.
   */
  static async open(options: PartitionLogOptions, files?: readonly string[]): Promise<PartitionLog> {
    try {
      const recovered = await recoverLog(options, files);
      const log = new PartitionLog(options, recovered);
      log.#recoveredEnd = recovered.endDigest;
      await log.#durability.afterRecovery();
      return log;
    } catch (error) {
      await options.state.close().catch(() => {});
      throw repeatableStepFailed(`open ${options.directory}`, error);
    }
  }

  get disk(): Disk {
    return this.#options.disk;
  }

  /** Changes when the log moves to another data directory. */
  get directory(): string {
    return currentPath(this.disk, this.#options.directory);
  }

  get config(): LogConfig {
    return this.#options.config;
  }

  get state(): LogState {
    return this.#health.state;
  }

  get damage(): LogDamage | undefined {
    return this.#health.damage;
  }

  get logStartOffset(): number {
    return this.#bounds.logStartOffset;
  }

  /** Sets the function that is called when a deletion of records advances the log start offset. */
  onStartAdvanced(listener: () => void): void {
    this.#bounds.onStartAdvanced = listener;
  }

  get logEndOffset(): number {
    return this.#bounds.logEndOffset;
  }

  /** Everything below this offset survives a killed process. */
  get writtenOffset(): number {
    return this.#bounds.writtenOffset;
  }

  /** Everything below this offset is durable. */
  get flushedOffset(): number {
    return this.#bounds.flushedOffset;
  }

  /**
   * Everything below this offset is durable in the segments. Undefined during a truncation, and if the log is damaged,
   * failed or closed.
   */
  get recoveryPoint(): number | undefined {
    return this.state.kind === 'open' && !this.lifecycle.isTruncating ? this.#bounds.syncedOffset : undefined;
  }

  /** The leader epoch of the last batch or the last assigned epoch, or -1 if there is neither. */
  get latestEpoch(): number {
    return this.leaderEpochs.latest;
  }

  /** State of the idempotent producers. A leader checks batches against it before it appends them. */
  get producers(): ProducerState {
    return this.#producers.state;
  }

  get sizeBytes(): number {
    return this.#segments.sizeBytes;
  }

  /** What the state says about the log. */
  get facts(): Readonly<LogFacts> {
    return this.#state.facts;
  }

  /** The offset that the log has reached, even if its end is lost. */
  get knownEndOffset(): number {
    return Math.max(this.facts.recoveryPoint, this.logEndOffset);
  }

  /** Whether all records are durable without the journal, and the state says so. */
  get isCheckpointed(): boolean {
    return this.facts.recoveryPoint === this.logEndOffset && this.#state.isSynced && !this.#state.hasPending;
  }

  /** Whether the log is checkpointed and no segment file is open. The next use opens the file by name. */
  get isIdle(): boolean {
    return this.isCheckpointed && !this.#segments.hasOpenFile;
  }

  get segmentsCount(): number {
    return this.#segments.count;
  }

  get segments(): readonly Segment[] {
    return this.#segments.snapshot();
  }

  /** All segments except the active segment. */
  get sealedSegments(): readonly Segment[] {
    return this.#segments.sealed();
  }

  /**
   * Compaction may have removed transaction markers and tombstones below this offset. The value is 0 if none were
   * removed.
   */
  get removedBelow(): number {
    return this.facts.removedBelow ?? 0;
  }

  /** Whether compaction on this replica or on a leader has changed the log, so that its offsets can have gaps. */
  get wasCompacted(): boolean {
    return this.facts.removedBelow !== undefined;
  }

  get manifestEntry(): ManifestEntry {
    return { topicId: this.topicId, sequence: this.#state.syncedSequence, recoveryPoint: this.facts.recoveryPoint };
  }

  /**
   * The number of truncations so far. If it has changed, records that were read earlier may no longer be in the log.
   */
  get truncationsCount(): number {
    return this.#bounds.truncations;
  }

  /** The digest of the last batches that recovery has read, while the log is intact and has not been truncated. */
  get recoveredEnd(): BatchDigest | undefined {
    return this.truncationsCount === 0 && this.recoveryPoint !== undefined ? this.#recoveredEnd : undefined;
  }

  /**
   * Makes a new leader's epoch, which starts at `startOffset`, durable (row 62). With `mayDefer`, that can wait for the
   * flush of its first batch. Throws `StorageError`, in which case the replica must not become leader. If the code is
   * `full`, the call can be retried.
   */
  async assignEpoch(epoch: number, startOffset: number, { mayDefer = false } = {}): Promise<void> {
    this.#health.assertWritable();
    this.leaderEpochs.assertReached(epoch, this.#bounds.logEndOffset);
    try {
      if (mayDefer && this.leaderEpochs.defer(epoch, startOffset)) return;
      this.leaderEpochs.begin(epoch, startOffset);
      await this.#journal.commitState();
    } catch (error) {
      throw this.#health.appendFailed(error);
    }
  }

  /**
   * Assigns offsets and the leader epoch to the batches in place, and appends them. The caller must have validated the
   * batches (`validateBatch` for producers), checked them against `producers` and assigned the epoch. The log retains
   * the bytes, so they must not change afterwards. Throws `StorageError`. If the code is `full`, the log is unchanged.
   * With `awaitsCommit`, the batches are acknowledged only after a `commit`, so their write can be deferred until then.
   */
  appendAsLeader(records: Uint8Array, leaderEpoch: number, nowMs: number, awaitsCommit = false): LeaderAppend {
    assert(leaderEpoch === this.latestEpoch, 'a leader appends in the epoch that is assigned to its log');
    const baseOffset = this.#bounds.logEndOffset;
    const isLogAppendTime = this.config['message.timestamp.type'] === 'LogAppendTime';
    const logAppendTimeMs = isLogAppendTime ? nowMs : undefined;
    const nextOffset = assignOffsets(records, { baseOffset, leaderEpoch, logAppendTimeMs });
    assert(nextOffset > baseOffset, 'an append has records');
    this.#append(records, nextOffset, nowMs, awaitsCommit ? awaited : unawaited);
    this.#tail.push(baseOffset, nextOffset, records);
    return { baseOffset, lastOffset: nextOffset - 1, logAppendTimeMs: isLogAppendTime ? nowMs : -1 };
  }

  /**
   * Returns true if the commit of an append of this size would wait for a pause of the journal. `append` is then called
   * at the end of the pause, so that the caller can combine the appends that arrive until then.
   */
  gather(bytes: number, append: () => void): boolean {
    return this.config['flush.before.ack'] && this.#journal.gather(bytes, append);
  }

  /**
   * Advances `flushedOffset` in the cheapest way, which is usually a sync of the journal that all logs share. The
   * caller repeats the call until the offset is high enough. Rejects with `StorageError`.
   */
  commit(): Promise<void> {
    return this.#journal.commit();
  }

  /**
   * Resolves when all earlier appends are durable in the log's own files. Rejects with `StorageError`. Once the log has
   * failed, every call rejects.
   */
  flush(): Promise<void> {
    return this.#commit.flush();
  }

  /** Like `flush`, but also advances the recovery point. */
  checkpoint(): Promise<void> {
    this.#durability.isCheckpointDue = true;
    return this.flush();
  }

  /** Like `checkpoint`, but discards the deferred appends if the disk has no space for them. */
  flushBeforeClose(): Promise<void> {
    return this.checkpoint().catch(async (error: unknown) => {
      if (!this.lifecycle.isBlocked) throw error;
      await this.discardDeferred();
      await this.checkpoint();
    });
  }

  /** See `SegmentLifecycle.discardDeferred`. Returns whether the log has become shorter. Throws `StorageError`. */
  async discardDeferred(): Promise<boolean> {
    const to = this.logEndOffset;
    await this.lifecycle.discardDeferred();
    const from = this.logEndOffset;
    if (from < to)
      this.#options.logger.warn(
        { from, to },
        'the disk is full; discarded records that this replica has not acknowledged',
      );
    return from < to;
  }

  /** Runs `work` while no sync, truncation or deletion of segments is in progress, and the log needs no journal. */
  betweenSyncs<Result>(work: () => Promise<Result>): Promise<Result> {
    return this.#commit.exclusive(async () => {
      await this.#journal.endLease().catch((error: unknown) => {
        throw isDiskShortage(error) ? this.#health.appendFailed(error) : this.#fail(error);
      });
      return work();
    });
  }

  /** Reads synchronously from memory. Returns undefined if the caller must use `read` instead. */
  readNow(offset: number, maxBytes: number, upTo: number): FetchedBatches | undefined {
    return this.#reader.readNow(offset, maxBytes, upTo);
  }

  /** See `LogReader.read`. Throws `StorageError`. */
  read(offset: number, maxBytes: number, upTo: number): Promise<ReadResult> {
    return this.#reader.read(offset, maxBytes, upTo);
  }

  /** The first record whose timestamp is at least `timestampMs`; undefined when there is none. */
  offsetForTimestamp(timestampMs: number, budget?: ScanBudget): Promise<TimestampOffset | undefined> {
    return this.#search(budget).first(timestampMs);
  }

  /** The first record with the largest timestamp (KIP-734). */
  maxTimestampOffset(budget?: ScanBudget): Promise<TimestampOffset | undefined> {
    return this.#search(budget).largest();
  }

  #search(budget: ScanBudget | undefined): TimestampSearch {
    const scheduler = longWorkOf(this.#options);
    const parts = { bounds: this.#bounds, segments: this.#segments, health: this.#health, scheduler };
    return new TimestampSearch(parts, this.#reader, this.config, budget);
  }

  /** Called when the cleaner or the scrubber finds a corrupt batch (row 21). */
  reportDamage(damage: LogDamage): void {
    this.#health.noteDamage(damage);
  }

  /** Like `reportDamage`, but replaces earlier damage in the state. Durable when it resolves. Throws `DiskError`. */
  async condemn(damage: LogDamage): Promise<void> {
    this.#health.noteDamage(damage);
    if (!this.facts.damage?.isStateLost) await this.#state.save({ damage });
  }

  /** Called after the swaps of a cleaning. If a crash loses this offset, the cleaner repeats its work. */
  cleaned(cleanedTo: number): void {
    this.#state.note({ cleanedTo });
  }

  /** Called when a read or write by the cleaner has failed. The disk can no longer be trusted (row 56). */
  cleaningFailed(error: DiskError): void {
    this.#fail(error);
  }

  updateConfig(config: LogConfig): void {
    this.#options.config = config;
    try {
      // The high watermark now waits for the write of the deferred appends, and no longer for a sync.
      if (!config['flush.before.ack']) this.#segments.snapshot().at(-1)?.writeDeferred();
    } catch (error) {
      this.#health.appendFailed(error);
    }
  }

  /** Flushes the log, unless the disk has failed, and closes it. The log cannot be used afterwards. */
  async close(): Promise<void> {
    if (this.state.kind === 'closed') return;
    try {
      if (this.state.kind === 'open') {
        await this.checkpoint();
        await this.#commit.exclusive(() => this.#durability.beforeCleanStop());
      }
    } finally {
      await this.abandon();
    }
  }

  /** Like `abandon`, but also gives up the records in the journal, because the log is deleted or quarantined. */
  async discard(): Promise<void> {
    await Promise.all([this.#journal.release(), this.abandon()]);
  }

  /** Closes the files without a flush. The next start recovers the log as after a crash. */
  async abandon(): Promise<void> {
    this.#health.closed();
    this.producers.table.release();
    this.#tail.clear();
    await this.#commit.exclusive(() => this.#state.close().finally(() => this.#segments.close()));
  }

  /** A follower does not cache its batches, so that their buffer can be reused as soon as they are written. */
  #appendAsFollower(records: Uint8Array, nextOffset: number, kind: AppendKind): void {
    this.#tail.clear();
    this.#append(records, nextOffset, this.#options.clock.wallMs(), kind);
  }

  #append(records: Uint8Array, nextOffset: number, nowMs: number, kind: AppendKind): void {
    assert(!this.lifecycle.isTruncating, 'no append during a truncation');
    this.#health.assertWritable();
    const { awaitsCommit, isReplay = false, hasGaps = false } = kind;
    const baseOffset = this.#bounds.logEndOffset;
    const syncsEach = this.config['flush.before.ack'];
    try {
      const config = this.#options.memory?.rollingOf(this.config, this.#segments.count) ?? this.config;
      const spills = this.#aborted.spillFrom(this.#options.memory?.activeAbortsMax);
      if (spills || mustRoll(this.#segments.active, records, nextOffset, config, nowMs))
        this.lifecycle.roll(baseOffset);
      this.#describe(records, hasGaps ? nextOffset : undefined);
      const mayDefer = awaitsCommit && syncsEach && this.#journal.isBypassedBy(records.length);
      this.#segments.active.write(records, mayDefer ? this.#options.deferrals : undefined);
    } catch (error) {
      throw this.#health.appendFailed(error);
    }
    const { active } = this.#segments;
    active.addBatches(records);
    assert(active.nextOffset === nextOffset, 'the segment ends where the appended batches end (L1)');
    this.#bounds.logEndOffset = nextOffset;
    this.#aborted.add(this.producers.appended(records, nowMs, isReplay));
    // Only an extent exposes a corrupt offset among gaps, and a sync of the log records one.
    this.#journal.appended(records, syncsEach && !hasGaps);
    // A power failure could keep the batches without their description. `onFailure` reports a failure.
    if (!syncsEach && !this.#state.isSynced) this.flush().catch(() => {});
    this.#options.onAppended?.(this);
  }

  /** Writes what the state must say before these batches are in the active segment (R13). Usually that is nothing. */
  #describe(records: Uint8Array, gapsEnd: number | undefined): void {
    const { isEmpty, baseOffset } = this.#segments.active;
    this.#journal.beforeAppend();
    this.leaderEpochs.beforeAppend();
    let change: LogChange | undefined = gapsEnd === undefined ? undefined : { gapsEnd };
    if (isEmpty) {
      const firstCrc = readInt32(records, batchLayout.crc) >>> 0;
      change = { ...change, segments: { [baseOffset]: { ...this.facts.segments[baseOffset], firstCrc } } };
    }
    this.#state.write(change);
  }

  #fail(cause: unknown): Error {
    const error = this.#health.failed(cause);
    if (this.state.kind === 'failed') this.#tail.clear();
    return error;
  }
}
