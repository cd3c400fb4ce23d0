import type { Logger } from '@naru/observability';
import type { shares } from '@naru/rpc';
import { Alarm, backoffMs, type Clock, releaseAll, type Timers } from '@naru/runtime';
import type { ShareSettings } from '../groups/share/share-settings.ts';
import { isCompacted } from '../log/log-config.ts';
import type { MemoryBudget } from '../memory/budget.ts';
import type { Client } from '../memory/owners.ts';
import { itemBytes } from '../memory/sizes.ts';
import type { Isolation, Partition } from '../replication/partition.ts';
import type { Watcher } from '../replication/watchers.ts';
import { Acquisition, type Receiver, type Room } from './acquisition.ts';
import { BatchCache } from './batch-cache.ts';
import type { CoordinatorLinks } from './coordinator-links.ts';
import type { KeyOrder } from './core/key-order.ts';
import { type Holder, type Span, sizeOf } from './core/ranges.ts';
import { changesOnlyLock, notAcquired, type ShareCounters, type ShareError } from './core/share-rules.ts';
import { type Now, ShareState } from './core/share-state.ts';
import type { DeadLetterWriter, DeadRange } from './dead-letters/dead-letter-writer.ts';
import { ExcerptCache } from './excerpts/excerpt-cache.ts';
import { KeyIndexer, type KeyIndexerOptions } from './keys/key-indexer.ts';
import { type OffsetReset, reconcileWithLog, resetOffsetOf } from './log-position.ts';
import { notLeader, type StateCall, StateStore } from './state-store.ts';

export interface SharePartitionOptions extends KeyIndexerOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly links: CoordinatorLinks;
  readonly letters: Pick<DeadLetterWriter, 'write'>;
  readonly counters: ShareCounters;
  readonly settingsOf: (groupId: string) => ShareSettings;
  readonly memory: MemoryBudget;
  /** Reports a change of the estimated memory, and of that which sessions have for this share partition. */
  readonly onResized: (partition: Partition, ownBytes: number, sessionBytes: number) => void;
  /** Reports a change of the part of that estimate which the heap does not hold yet. */
  readonly onPromised: (bytes: number) => void;
  /** Whether the broker has room for more than `nearJobsMax` waiting jobs in a partition. */
  readonly mayLookFar: () => boolean;
  /** The share partitions that are not dormant. Each adds and removes itself. */
  readonly awake: Set<SharePartition>;
  readonly onClosed: (closed: SharePartition) => void;
}

/** A partition in a share session. */
export interface Subscriber {
  readonly holder: Holder;
  readonly wantsCommitted: boolean;
  /** Lets the session acquire records. Returns true if it has only told its member that records are available. */
  takeTurn(): boolean;
}

/** What is left in a share partition after an acquisition. */
export type Rest =
  /** Records that can be acquired now. */
  | 'more'
  /** Records that the broker has no capacity to read now. See `whenFree`. */
  | 'refused'
  /** Records that are being read. The waiting subscribers get their turns afterwards. */
  | 'loading'
  /** Nothing for this member until its next turn. */
  | 'none';

/** Until it has loaded its state, a share partition also stands for the progress that its coordinator will create. */
export const openingBytes: number = itemBytes.sharePartition + itemBytes.shareProgress;
/** The part of `openingBytes` that the load allocates. */
const loadedBytes = openingBytes - itemBytes.sharePartition / 2;

const sweepIntervalMs = 1_000;
const idleMsMax = 30_000;
/** After this time, the sweeps have emptied all caches. */
const unreadMsMax = 60_000;
/** How long a member that was told about a record can fetch it before the next member is told. */
const turnMs = 20;
const lettersPerWriteMax = 100;
/** The jobs that a healthy queue has in progress take less than this, and need no admission. */
const jobBytesMin = 2_000;
const nearJobsMax = 10_000;
const heldUpMs = 5_000;

/**
 * Runs the state machine of one group in one partition, for one leader epoch and one state epoch. Without jobs in
 * progress it becomes *dormant*: it has no timer and makes no call, so each event for it must call `wake`.
 */
export class SharePartition implements Watcher {
  readonly groupId: string;
  readonly partition: Partition;
  readonly leaderEpoch: number;
  readonly store: StateStore;
  /** The subscribers that found no records, in the order of their turns. */
  readonly waiting = new Set<Subscriber>();
  /** Undefined until the state is loaded, and after it is discarded. */
  state: ShareState | undefined;
  /** Without an error, the sessions continue with a new share partition. */
  closed: { readonly error: ShareError | undefined } | undefined;
  readonly #options: SharePartitionOptions;
  readonly #alarm: Alarm;
  readonly #subscribers = new Set<Subscriber>();
  /** The subscribers that want only committed records. */
  readonly #committedReaders = new Set<Subscriber>();
  #settings: ShareSettings;
  #cache: BatchCache;
  #indexer: KeyIndexer | undefined;
  #excerpts: ExcerptCache | undefined;
  #sweptMs: number;
  #usedMs: number;
  /** When a session last came for jobs, unless the share partition has been dormant since. */
  #readMs = -Infinity;
  #heldUpUntilMs = 0;
  #letterProblem: string | undefined;
  #lettersDueMs = 0;
  #letterFailures = 0;
  #countedBytes = 0;
  #isAwaitingLoad = false;
  #admittedBytes = itemBytes.sharePartition + jobBytesMin;

  /** Without `reset`, only existing state is loaded. */
  constructor(options: SharePartitionOptions, groupId: string, partition: Partition, reset: OffsetReset | undefined) {
    const { clock, timers, logger, links, counters } = options;
    this.#options = options;
    this.groupId = groupId;
    this.partition = partition;
    this.leaderEpoch = partition.leaderEpoch;
    this.#settings = options.settingsOf(groupId);
    this.#cache = this.#newCache();
    this.#alarm = new Alarm(clock, timers, this.wake);
    this.#sweptMs = this.#usedMs = clock.monotonicMs();
    this.store = new StateStore({
      key: { groupId, topicId: partition.topicId, partition: partition.index },
      leaderEpoch: this.leaderEpoch,
      links,
      logger,
      clock,
      startOffsets: async () => ({
        resetOffset: reset === undefined ? -1 : await resetOffsetOf(partition, reset, clock.wallMs()),
        logStartOffset: partition.confirmedStartOffset,
      }),
      onLoaded: (stored) => {
        this.state = new ShareState(stored, this.#settings, counters, this.#now());
        reconcileWithLog(this.state, partition);
        this.#admittedBytes = this.#count() + jobBytesMin;
      },
      onSettled: this.wake,
      onFenced: (error) => this.close(error),
    });
    partition.highWatermarkWatchers.add(this);
    partition.followerLogStarts.watchers.add(this);
    this.#count();
    this.wake();
  }

  get isLed(): boolean {
    return this.partition.isLeader && this.partition.leaderEpoch === this.leaderEpoch;
  }

  /** Those of the group, as last applied. */
  get settings(): ShareSettings {
    return this.#settings;
  }

  /** The limit for which new records are waiting. */
  get limit(): ShareState['limit'] | 'look-ahead' {
    const { state } = this;
    if (state === undefined) return undefined;
    const hasMore = Math.min(state.nextOffset, state.order?.unindexed.first ?? Infinity) < this.#cache.endOffset;
    if (hasMore && state.limit === undefined && this.#options.clock.monotonicMs() < this.#heldUpUntilMs)
      return 'look-ahead';
    return hasMore || state.order?.ready.size ? state.limit : undefined;
  }

  get problem(): string | undefined {
    return this.store.problem ?? this.#indexer?.problem;
  }

  get deadLetterProblem(): string | undefined {
    if (this.#settings.deadLetterTopic !== undefined || !this.state?.awaitingLetter.length) return this.#letterProblem;
    if ([...this.#subscribers].some(({ holder }) => holder.writesDeadLetters)) return undefined;
    return "no member writes them; start a worker with deadLetter, or set the group's errors.deadletterqueue.topic.name";
  }

  get hasRecords(): boolean {
    return (this.state?.availableCount(this.#cache.endOffset) ?? 0) > 0;
  }

  /** Whether acquired jobs may be sent in this instant. Ordered jobs need the lease (Q9). */
  get mayDeliver(): boolean {
    const { state } = this;
    if (state === undefined || this.store.isFailing) return false;
    return state.order === undefined || this.#options.clock.monotonicMs() < this.store.leasedUntilMs;
  }

  /** Whether there may be jobs that only lack the lease. */
  get needsLease(): boolean {
    return !this.mayDeliver && !this.store.isFailing && this.hasRecords;
  }

  /** Undefined until the state is loaded. */
  progress(): shares.ShareProgress | undefined {
    const { state, leaderEpoch, deadLetterProblem } = this;
    return state && { ...state.progress(this.partition.highWatermark), leaderEpoch, deadLetterProblem };
  }

  subscribe(subscriber: Subscriber): void {
    this.#subscribers.add(subscriber);
    this.#options.onResized(this.partition, 0, itemBytes.sessionPartition);
    if (subscriber.wantsCommitted) this.#committedReaders.add(subscriber);
  }

  unsubscribe(subscriber: Subscriber): void {
    this.#committedReaders.delete(subscriber);
    this.waiting.delete(subscriber);
    if (!this.#subscribers.delete(subscriber)) return;
    this.#options.onResized(this.partition, 0, -itemBytes.sessionPartition);
    this.#usedMs = this.#options.clock.monotonicMs();
    if (this.closed === undefined && this.#committedReaders.size === 0) this.wake();
  }

  /** Has the coordinator confirm that the state has not been reset, and returns that call. */
  check(): StateCall {
    this.wake();
    return this.store.requireCall();
  }

  readonly wake = (): void => this.#options.turnEnd.schedule(this.#step);

  /** Counts up to `bytesMax`. Retries and records on disk have waited long enough, and count as that limit. */
  availableBytes(bytesMax: number): number {
    if (this.state === undefined || !this.hasRecords) return 0;
    if (this.state.availableCount(0) > 0) return bytesMax;
    const read = this.partition.readNow(this.state.nextOffset, bytesMax, this.#cache.isolation);
    releaseAll(read?.records ?? []);
    return read === undefined || read.nextOffset < this.#cache.endOffset ? bytesMax : read.sizeBytes;
  }

  /** Calls `wake` once, when refused work may be able to start. */
  whenFree(wake: () => void): void {
    this.#options.budget.waiting.add(wake);
  }

  /** The jobs must be held unless `mayDeliver` is true when they are sent. */
  acquire(
    holder: Receiver & { readonly caller: Client },
    room: Room,
    held: ReadonlySet<number> | undefined,
  ): [Acquisition, Rest] | [] {
    const { budget } = this.#options;
    const { refusedCount } = budget;
    const now = this.#now();
    const state = this.#advance(now);
    if (state === undefined) return [];
    if (this.hasRecords) {
      if (!this.#options.awake.has(this)) this.wake();
      this.#readMs = now.monotonicMs;
    }
    this.requestOrder(holder);
    if (this.#isBlocked(state, now.monotonicMs)) return [];
    this.#admitJobs(state, holder.caller);
    if (state.order) this.#prepareKeys(state, state.order, room);
    const acquisition = new Acquisition(state, this.#cache, state.order && this.#excerpts, holder, room);
    let rest: Rest = 'none';
    if (acquisition.run(now, held)) rest = 'more';
    else if (budget.refusedCount > refusedCount) rest = 'refused';
    else if (this.#cache.isReading || this.#indexer?.isBusy || this.#excerpts?.isBusy) rest = 'loading';
    if (state.hasChanges && !this.store.isBusy && this.store.dueMs === undefined) this.wake();
    if (acquisition.acquired.length === 0) return [acquisition, rest];
    const { traffic } = this.partition;
    traffic.fetchRequests.add();
    traffic.bytesOut.add(acquisition.sizeBytes);
    traffic.messagesOut.add(acquisition.acquired.reduce((sum, range) => sum + sizeOf(range), 0));
    this.#cache.moveTo(state.startOffset, state.nextOffset);
    this.#alarm.by(state.nextDeadlineMs(now));
    return [acquisition, rest];
  }

  /** Calls `done` when a call has ended, which gives the lease unless it has failed or taken unusually long. */
  renewLease(done?: (hasSucceeded: boolean) => void): void {
    this.store.renewLease(done);
    this.wake();
  }

  /** Obtains the lease for jobs that the member is about to acquire. */
  leaseAhead(holder: Holder): void {
    if (this.hasRecords) this.requestOrder(holder);
    if (this.needsLease) this.renewLease();
  }

  /** See `ShareState.endHold`. */
  endHold(spans: readonly Span[], isDelivered: boolean): void {
    const now = this.#now();
    this.state?.endHold(spans, isDelivered, now);
    if (!isDelivered) this.wake();
    else if (this.state !== undefined) this.#alarm.by(this.state.nextDeadlineMs(now));
  }

  /** The request is stored before the first delivery, usually by the write that obtains the lease. */
  requestOrder(holder: Holder): void {
    const { state } = this;
    if (state === undefined || !holder.ordersByKey) return;
    const { order } = state;
    state.requestOrder(true, !state.hasChanges && !this.store.isBusy);
    if (state.order === order) return;
    this.store.leasedUntilMs = 0;
    this.wake();
  }

  /** Nothing is acquired while the state cannot be stored, because every job might have to be repeated. */
  #isBlocked({ order }: ShareState, nowMs: number): boolean {
    const { isFailing, leasedFromMs } = this.store;
    if (order === undefined || nowMs >= leasedFromMs) return isFailing;
    this.#alarm.by(leasedFromMs);
    return true;
  }

  /** Finds the jobs that have a turn. */
  #prepareKeys(state: ShareState, order: KeyOrder, room: Room): void {
    this.#cache.isScattered = true;
    order.isCompacted = isCompacted(this.partition.log.config);
    this.#indexer ??= new KeyIndexer(this.#options, this.#cache, this.wake);
    this.#excerpts ??= new ExcerptCache(this.#options, this.wake);
    if (this.#hasRoomFor(order)) this.#indexer.run(state, order, room.records);
  }

  #hasRoomFor({ queuedCount }: KeyOrder): boolean {
    return queuedCount < nearJobsMax || this.#options.mayLookFar();
  }

  #stepKeys(state: ShareState, order: KeyOrder, nowMs: number): void {
    const isAtLimit = order.isFull || state.withholdsNew || !this.#hasRoomFor(order);
    // The limit comes and goes while a busy key advances.
    if (isAtLimit && order.ready.size === 0 && this.waiting.size > 0) this.#heldUpUntilMs = nowMs + heldUpMs;
    this.#indexer?.onTurn(order);
    if (!this.store.isBusy) order.onStored();
    if (order.awaitsWrite) this.store.requireCall();
  }

  /** Calls `done` when the acknowledgements are replicated or have failed. */
  acknowledge(holder: Holder, acks: readonly shares.ShareAcknowledgement[], done: (error?: ShareError) => void): void {
    const now = this.#now();
    const state = this.#advance(now);
    const error = state === undefined ? notAcquired : state.acknowledge(holder, acks, now);
    // Unlike a worker, a Kafka client receives no further records before the confirmation.
    if (!holder.isWorker && state?.hasChanges) this.store.requireCall();
    this.wake();
    if (state === undefined || error !== undefined || acks.every(changesOnlyLock)) done(error);
    else this.store.whenStored(state, done);
  }

  close(error: ShareError | undefined): void {
    if (this.closed !== undefined) return;
    this.closed = { error };
    this.state?.close();
    this.state = undefined;
    this.#alarm.close();
    this.#excerpts?.close();
    this.#cache.close();
    this.partition.highWatermarkWatchers.delete(this);
    this.partition.followerLogStarts.watchers.delete(this);
    this.#count();
    this.#options.awake.delete(this);
    this.#options.onClosed(this);
    this.store.close(error ?? { ...notAcquired, message: "The group's offsets have been reset or deleted." });
    this.#options.turnEnd.schedule(this.#wakeSubscribers);
  }

  #count(): number {
    const { ranges = [], deadJobs, order } = this.state ?? {};
    let jobBytes = ranges.length * itemBytes.jobRange + (deadJobs?.retryableCount ?? 0) * itemBytes.deadJob;
    if (order !== undefined) jobBytes += bytesOf(order) + (this.#indexer?.bytes ?? 0);
    const bytes = this.closed ? 0 : this.state ? itemBytes.sharePartition + jobBytes : openingBytes;
    if (bytes !== this.#countedBytes) this.#options.onResized(this.partition, bytes - this.#countedBytes, 0);
    this.#countedBytes = bytes;
    if (this.#isAwaitingLoad !== (!this.closed && !this.state)) {
      this.#isAwaitingLoad = !this.#isAwaitingLoad;
      this.#options.onPromised(this.#isAwaitingLoad ? loadedBytes : -loadedBytes);
    }
    return bytes;
  }

  /** An acknowledgement cannot be refused, so the jobs that it leaves behind are admitted before further ones start. */
  #admitJobs(state: ShareState, client: Client): void {
    const addedBytes = this.#count() - this.#admittedBytes;
    if (addedBytes <= 0) state.withholdsNew = false;
    if (addedBytes <= 0 || state.withholdsNew) return;
    // The coordinator stores the same jobs, but not their keys.
    const bytes = { 'share-partitions': addedBytes, groups: state.order ? addedBytes / 4 : addedBytes };
    state.withholdsNew = this.#options.memory.admit(client, { resource: this.groupId, bytes }) !== undefined;
    if (!state.withholdsNew) this.#admittedBytes += addedBytes;
  }

  #now(): Now {
    return { monotonicMs: this.#options.clock.monotonicMs(), wallMs: this.#options.clock.wallMs() };
  }

  get #isolation(): Isolation {
    const isWanted = this.#committedReaders.size > 0 || this.#subscribers.size === 0;
    return (this.#settings.isReadCommitted ?? isWanted) ? 'read_committed' : 'read_uncommitted';
  }

  #newCache(): BatchCache {
    return new BatchCache(this.partition, this.#isolation, this.#options.budget, this.wake);
  }

  #dropCaches(): void {
    this.#cache.close();
    this.#cache = this.#newCache();
    this.#excerpts?.close();
    this.#indexer = this.#excerpts = undefined;
  }

  /** Applies what has changed outside the state machine. Returns the state if it can be used. */
  #advance(now: Now): ShareState | undefined {
    if (!this.isLed) this.close(notLeader);
    const settings = this.#options.settingsOf(this.groupId);
    if (this.state !== undefined && settings !== this.#settings) {
      this.#settings = settings;
      this.state.configure(settings);
    }
    if (this.state !== undefined && this.#cache.isolation !== this.#isolation) this.#dropCaches();
    // The holder of an expired suspect can receive the records of its other partitions again.
    if (this.state?.advance(now, this.partition.confirmedStartOffset, this.#recordsIn, this.#losesDeadJobs))
      this.#options.turnEnd.schedule(this.#wakeSubscribers);
    return this.state;
  }

  readonly #recordsIn = ({ firstOffset, lastOffset }: Span): number =>
    this.partition.deletions.recordsIn(firstOffset, lastOffset + 1);

  /** Without a stated retention or a request, dead jobs are deleted only for lack of space. */
  readonly #losesDeadJobs = (): boolean => {
    const { log, deletions, confirmedStartOffset } = this.partition;
    return log.config.isRetentionUnset === true && deletions.requestedEnd < confirmedStartOffset;
  };

  readonly #wakeSubscribers = (): void => {
    for (const subscriber of [...this.#subscribers]) subscriber.takeTurn();
  };

  readonly #step = (): void => {
    const now = this.#now();
    const nowMs = now.monotonicMs;
    const state = this.#advance(now);
    if (state?.order) this.#stepKeys(state, state.order, nowMs);
    const sweeps = nowMs >= this.#sweptMs + sweepIntervalMs;
    if (sweeps) this.#sweep(nowMs);
    if (this.closed !== undefined) return;
    if (state !== undefined) {
      if (!this.store.isBusy) state.admitRequeued();
      if (!this.#isBlocked(state, nowMs)) this.#giveTurns(state, nowMs);
      if (this.#settings.deadLetterTopic === undefined || state.awaitingLetter.length === 0)
        this.#letterProblem = undefined;
      else if (nowMs >= this.#lettersDueMs) void this.#writeLetters(state);
      this.#alarm.by(state.nextDeadlineMs(now));
    }
    this.store.run(state, nowMs);
    if (state !== undefined && this.#mayRest(state, nowMs, sweeps)) this.#becomeDormant();
    else this.#stayAwake();
  };

  #stayAwake(): void {
    this.#options.awake.add(this);
    // Thousands of loads can wait in line, and each is woken at its turn.
    const awaitsLoad = this.state === undefined && !this.store.hasWaiters;
    this.#alarm.by(this.store.dueMs ?? (awaitsLoad ? Infinity : this.#sweptMs + sweepIntervalMs));
  }

  /** A share partition without subscribers stays awake until it is unloaded. */
  #mayRest(state: ShareState, nowMs: number, hasSwept: boolean): boolean {
    if (!state.isSettled || !this.store.isIdle || this.#subscribers.size === 0) return false;
    const isUnread = nowMs - this.#readMs >= unreadMsMax;
    // A queue that is empty between two jobs keeps its caches until the next sweep.
    if (state.nextOffset >= this.#cache.endOffset) return isUnread || hasSwept;
    // The sessions know of the backlog, and come for it when their members have room.
    return isUnread && this.waiting.size === 0;
  }

  #becomeDormant(): void {
    this.#alarm.cancel();
    this.#options.awake.delete(this);
    this.#readMs = -Infinity;
    this.#dropCaches();
    this.#count();
  }

  /** One record does not wake all idle members. A member that receives records moves to the end of the line (Q7). */
  #giveTurns(state: ShareState, nowMs: number): void {
    let toldCount = 0;
    let turns = this.waiting.size;
    for (const subscriber of this.waiting) {
      if (turns-- === 0 || state.availableCount(this.#cache.endOffset) <= toldCount) break;
      this.waiting.delete(subscriber);
      if (subscriber.takeTurn()) toldCount++;
    }
    if (toldCount > 0 && this.waiting.size > 0) this.#alarm.by(nowMs + turnMs);
  }

  #sweep(nowMs: number): void {
    const { state } = this;
    const keptShare = (63 / 64) ** Math.floor((nowMs - this.#sweptMs) / sweepIntervalMs);
    this.#sweptMs = nowMs;
    this.#cache.sweep(this.hasRecords);
    this.#indexer?.sweep();
    this.#excerpts?.sweep((span) => state?.order !== undefined && state.hasUnfinishedIn(span));
    // The room of a backlog that has ended is given up slowly, because the number of running jobs varies.
    this.#admittedBytes -= Math.max(0, this.#admittedBytes - this.#count() - jobBytesMin) * (1 - keptShare);
    if (state !== undefined) state.withholdsNew = false;
    const hasWork = (): boolean =>
      state !== undefined && (state.hasChanges || this.store.isBusy || this.progress()?.locked !== 0);
    if (this.#subscribers.size > 0 || hasWork() || state?.awaitingLetter.length) this.#usedMs = nowMs;
    else if (nowMs - this.#usedMs >= idleMsMax) this.close(undefined);
  }

  /** The cause is stored first, so that a record with a letter is not delivered again. It is finished last (Q5). */
  async #writeLetters(state: ShareState): Promise<void> {
    const { letters, logger, clock } = this.#options;
    this.#lettersDueMs = Number.POSITIVE_INFINITY;
    const ranges: DeadRange[] = [];
    let left = lettersPerWriteMax;
    for (const range of state.awaitingLetter) {
      const cause = range.outcome === 'rejected' ? 'rejected' : 'exhausted';
      ranges.push({ ...range, lastOffset: Math.min(range.lastOffset, range.firstOffset + left - 1), cause });
      left -= sizeOf(range);
      if (left <= 0) break;
    }
    const error = await new Promise<ShareError | undefined>((resolve) => this.store.whenStored(state, resolve));
    const problem = error
      ? "the group's coordinator is not available"
      : await letters.write(this.partition, this.groupId, ranges);
    if (this.closed !== undefined) return;
    if (problem === undefined) for (const range of ranges) state.endLetter(range, true);
    else if (problem !== this.#letterProblem) {
      logger.warn({ ...this.partition.replica.label, groupId: this.groupId, problem }, 'could not write dead letters');
    }
    this.#letterProblem = problem;
    this.#letterFailures = problem === undefined ? 0 : this.#letterFailures + 1;
    this.#lettersDueMs = problem === undefined ? 0 : clock.monotonicMs() + backoffMs(this.#letterFailures, 100, 5_000);
    this.wake();
  }
}

function bytesOf({ waiting, ready, unindexed, turnsCount, queuedCount }: KeyOrder): number {
  const blocksCount = waiting.blocks.length + ready.blocks.length + unindexed.blocks.length;
  return turnsCount * itemBytes.jobTurn + queuedCount * itemBytes.queuedJob + blocksCount * itemBytes.jobBitmap;
}
