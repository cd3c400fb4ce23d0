import type { Logger } from '@naru/observability';
import { batchesOf, encodeMarker, isTransactional, readBatchHeader } from '@naru/record';
import type { TurnEnd } from '@naru/runtime';
import { assert, type Clock, unreachable } from '@naru/runtime';
import { StorageError } from '../log/log-errors.ts';
import type { EndOffset, FetchedBatches, LeaderAppend, ReadResult } from '../log/log-types.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { MarkerRequest, ProducerVerdict } from '../log/producers/producer-state.ts';
import type { VerificationGuard } from '../log/transactions/verifications.ts';
import type { PartitionState } from '../metadata/partition-state.ts';
import type { IsrWriter } from '../metadata/partition-state-writer.ts';
import type { ReplicaTraffic, TopicTraffic } from '../observability/traffic/topic-traffic.ts';
import { AckQueue, type AckWaiter } from './ack-queue.ts';
import type { IsrProposal } from './core/isr-proposals.ts';
import type { Leadership, Registrations, ReplicationRules } from './core/leader-state.ts';
import {
  type EpochEnd,
  type FollowerLogEnd,
  type Reconciliation,
  reconcile,
  truncationPoint,
} from './core/log-reconciliation.ts';
import { type Effect, type FollowedLeader, PartitionStateMachine } from './core/partition-state-machine.ts';
import { FollowerLogStarts } from './follower-log-starts.ts';
import { changeIsr } from './isr-change.ts';
import { LogSync } from './log-sync.ts';
import { LogView } from './log-view.ts';
import type {
  AppendOutcome,
  FollowerRequest,
  LeaderAnswer,
  LeaderCheck,
  MarkersOutcome,
  ReplicateOutcome,
} from './partition-outcomes.ts';
import type { TruncationGuard } from './truncation-guard.ts';
import { Watchers } from './watchers.ts';

export interface PartitionOptions {
  readonly log: PartitionLog;
  /** The checkpointed high watermark; 0 when there is none. */
  readonly highWatermark: number;
  readonly rules: ReplicationRules;
  readonly registrations: Registrations;
  readonly clock: Clock;
  readonly turnEnd: TurnEnd;
  readonly isrWriter: IsrWriter;
  readonly truncationGuard: Pick<TruncationGuard, 'permits'>;
  readonly logger: Logger;
  readonly traffic: ReplicaTraffic;
  /** Called on a follower when its flushed offset or log start offset has increased. */
  readonly onFollowerProgress: (partition: Partition) => void;
}

const noOffsets: readonly number[] = [];

/** `isolation.level` of a consumer. */
export type Isolation = 'read_uncommitted' | 'read_committed';

/**
 * One replica on this broker: the pure state machine, its log, and the requests that wait for it. The whole path of a
 * record is synchronous. What takes time (a sync, a write to the coordinators, a truncation) returns as another event.
 * `HostedPartition` orders the changes of role.
 */
export class Partition {
  readonly log: PartitionLog;
  readonly topic: string;
  readonly topicId: string;
  readonly index: number;
  readonly traffic: TopicTraffic;
  /** Woken when consumers can read more, or can no longer read here. */
  readonly highWatermarkWatchers = new Watchers();
  /** Woken when followers can fetch more, or can no longer fetch here. */
  readonly logEndWatchers = new Watchers();
  /** Only used while this replica leads. */
  readonly followerLogStarts = new FollowerLogStarts();
  readonly #machine: PartitionStateMachine;
  readonly #acks = new AckQueue();
  readonly #options: PartitionOptions;
  #rules: ReplicationRules;
  /** The highest controller epoch seen: an ISR change must not write back an older one (Z13). */
  #controllerEpoch = 0;
  readonly #sync: LogSync;
  readonly #logView: LogView;
  /** Members of the last committed ISR that this replica has seen as its leader. */
  #inSyncCount = 0;
  /** A truncation in progress. Nothing else may change the log until it has ended. */
  #mutation: Promise<unknown> | undefined;

  constructor(options: PartitionOptions) {
    const { log } = options;
    this.log = log;
    this.topic = log.topic;
    this.topicId = log.topicId;
    this.index = log.partition;
    this.traffic = options.traffic.ofTopic(log);
    this.#options = options;
    this.#rules = options.rules;
    const { logStartOffset, logEndOffset, flushedOffset } = log;
    const restored = { logStartOffset, logEndOffset, flushedOffset, highWatermark: options.highWatermark };
    this.#machine = new PartitionStateMachine(restored, options.rules, options.registrations);
    this.#logView = new LogView(log, this.#machine);
    this.#sync = new LogSync({
      log,
      turnEnd: options.turnEnd,
      isWanted: () => this.#rules.flushBeforeAck && log.logEndOffset > this.#machine.flushedOffset,
      onFlushed: () => this.#flushed(),
    });
  }

  /** Read-only outside this class. */
  get state(): Omit<PartitionStateMachine, 'lead' | 'follow' | 'becomeIdle'> {
    return this.#machine;
  }

  get highWatermark(): number {
    return this.#machine.highWatermark;
  }

  /** Taken from the log, because retention moves it between two events of the state machine. */
  get logStartOffset(): number {
    return this.log.logStartOffset;
  }

  get leaderEpoch(): number {
    return this.#machine.leaderEpoch;
  }

  get following(): FollowedLeader | undefined {
    return this.#machine.following;
  }

  get isLeader(): boolean {
    return this.#machine.role === 'leader';
  }

  // For clients.

  checkLeader(clientEpoch: number): LeaderCheck {
    if (clientEpoch >= 0 && clientEpoch < this.#machine.leaderEpoch) return 'fenced-leader-epoch';
    if (clientEpoch > this.#machine.leaderEpoch) return 'unknown-leader-epoch';
    if (this.#machine.role !== 'leader') return this.log.state.kind === 'failed' ? 'storage-failed' : 'not-leader';
    return 'leader';
  }

  /**
   * `records` are batches that passed `validateBatch` for producers. The log keeps the bytes. Duplicates are not
   * appended again (KIP-98). But with acks=all they wait for replication like new records, since the first attempt may
   * not be replicated yet. So do all transactional batches: what only the leader has can be lost after the commit.
   */
  append(records: Uint8Array, requiresAll: boolean, guard?: VerificationGuard): AppendOutcome {
    const leader = this.#machine.leader;
    if (leader === undefined) return { kind: 'not-leader' };
    if (!requiresAll && isTransactional(records)) return { kind: 'invalid-required-acks' };
    // Checked before the append: a refused record must not be in the log (C13, row 7).
    if (requiresAll && leader.isUnderMinInSync) return { kind: 'not-enough-replicas' };
    const verdict = this.log.producers.check(records, guard);
    if (verdict.kind === 'duplicate') return this.#appendRest(records, verdict);
    return verdict.kind === 'new' ? this.#appendNew(records) : verdict;
  }

  /**
   * Called before `append`. Undefined: append at once. Otherwise the records begin a transaction here: ask its
   * coordinator whether this partition belongs to it, and pass the guard to `append` only if it does (KIP-890).
   */
  prepareVerification(records: Uint8Array): VerificationGuard | undefined {
    return this.isLeader ? this.log.producers.prepareVerification(records, this.#options.clock.wallMs()) : undefined;
  }

  /**
   * Ends transactions, with one write for all markers, at most one for each producer. Their coordinator must have
   * decided for good: consumers see the result as soon as the markers are replicated.
   */
  appendMarkers(markers: readonly MarkerRequest[]): MarkersOutcome {
    const { leader } = this.#machine;
    if (leader === undefined) return { kind: 'not-leader' };
    if (leader.isUnderMinInSync) return { kind: 'not-enough-replicas' };
    const verdicts = markers.map((marker) => this.log.producers.checkMarker(marker));
    const nowMs = this.#options.clock.wallMs();
    const batches = markers.filter((_, i) => verdicts[i] === 'written').map((marker) => encodeMarker(marker, nowMs));
    try {
      if (batches.length > 0) this.#appendToLog(Buffer.concat(batches));
      return { kind: 'appended', verdicts, endOffset: batches.length > 0 ? this.log.logEndOffset : 0 };
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return { kind: 'storage-failed', error };
    }
  }

  #appendToLog(records: Uint8Array): LeaderAppend {
    const appended = this.log.appendAsLeader(records, this.#machine.leaderEpoch, this.#options.clock.wallMs());
    this.#apply(this.#machine.appended(this.log.logEndOffset));
    this.logEndWatchers.wakeAll();
    this.#sync.want();
    return appended;
  }

  #appendNew(records: Uint8Array): AppendOutcome {
    try {
      const appended = this.#appendToLog(records);
      this.traffic.messagesIn.add(appended.lastOffset + 1 - appended.baseOffset);
      this.traffic.bytesIn.add(records.length);
      return {
        kind: 'appended',
        baseOffset: appended.baseOffset,
        batchBaseOffsets: noOffsets,
        endOffset: appended.lastOffset + 1,
        logAppendTimeMs: appended.logAppendTimeMs,
        logStartOffset: this.log.logStartOffset,
      };
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return { kind: 'storage-failed', error };
    }
  }

  #appendRest(
    records: Uint8Array,
    { baseOffsets, endOffset, newFrom }: ProducerVerdict & { kind: 'duplicate' },
  ): AppendOutcome {
    const [baseOffset = -1] = baseOffsets;
    const { logStartOffset } = this.log;
    if (newFrom === records.length) {
      return {
        kind: 'appended',
        baseOffset,
        batchBaseOffsets: baseOffsets,
        endOffset,
        logAppendTimeMs: -1,
        logStartOffset,
      };
    }
    const rest = records.subarray(newFrom);
    const outcome = this.#appendNew(rest);
    if (outcome.kind !== 'appended') return outcome;
    const batchBaseOffsets = [...baseOffsets];
    for (const { header } of batchesOf(rest)) batchBaseOffsets.push(header.baseOffset);
    return { ...outcome, baseOffset, batchBaseOffsets };
  }

  /** Notifies `waiter` when the high watermark reaches `endOffset`, or when it will not; possibly at once. */
  awaitReplication(endOffset: number, waiter: AckWaiter): void {
    if (this.#machine.highWatermark >= endOffset) waiter.acknowledged('replicated');
    else if (this.#machine.role !== 'leader') waiter.acknowledged('leadership-lost');
    else this.#acks.add(endOffset, waiter);
  }

  /**
   * Wait for this before the latest offset of a partition is returned to a client. With a single replica, the high
   * watermark waits for the disk, and acks=1 does not: a producer that asks for the latest offset after its
   * acknowledgement would get one from before its record. Kafka advances the high watermark before it acknowledges.
   * Here the question waits for the sync in progress, so that no returned offset is lost in a power failure, and no
   * write waits. With several replicas, acks=1 says nothing about the high watermark, as in Kafka.
   */
  acknowledgedIsCommitted(): Promise<void> | undefined {
    const { leader, highWatermark, logEndOffset } = this.#machine;
    if (!leader?.isAlone || highWatermark >= logEndOffset) return undefined;
    return new Promise((resolve) => this.awaitReplication(logEndOffset, { acknowledged: () => resolve() }));
  }

  get lastStableOffset(): EndOffset {
    return this.log.committed.endOffset(this.#machine.highWatermark);
  }

  /** The end of what consumers can read. It moves only together with the high watermark. */
  endFor(isolation: Isolation): EndOffset {
    return isolation === 'read_committed' ? this.lastStableOffset : this.#machine.highWatermark;
  }

  /** Reads from memory, up to the end for consumers. Undefined: the records must be read from disk. */
  readNow(offset: number, maxBytes: number, isolation: Isolation = 'read_uncommitted'): FetchedBatches | undefined {
    const { log } = this;
    return (isolation === 'read_committed' ? log.committed : log).readNow(offset, maxBytes, this.endFor(isolation));
  }

  read(offset: number, maxBytes: number, isolation: Isolation = 'read_uncommitted'): Promise<ReadResult> {
    const { log } = this;
    return (isolation === 'read_committed' ? log.committed : log).read(offset, maxBytes, this.endFor(isolation));
  }

  /**
   * Checks whether the records that a client has read before `fetchOffset` are those of this log (KIP-320), by the same
   * rule as for followers.
   */
  checkPosition(reader: FollowerLogEnd): Reconciliation {
    return reconcile(reader, this.#logView);
  }

  /**
   * Moves the log start offset of a leader, at most to the high watermark, because uncommitted records are never
   * deleted. Followers learn of it from their fetches. Throws `StorageError`.
   */
  async deleteRecordsBefore(offset: number): Promise<void> {
    assert(offset <= this.#machine.highWatermark, 'only committed records are deleted');
    await this.log.deleteRecordsBefore(offset);
    this.#logStartMoved();
    this.followerLogStarts.watchers.wakeAll();
  }

  // For followers.

  /** Counts the fetch if it is from this leader epoch and the follower's log is a prefix of this one (rows 3, 4). */
  followerFetched(request: FollowerRequest): Exclude<LeaderCheck, 'leader'> | Reconciliation {
    const check = this.checkLeader(request.leaderEpoch);
    if (check !== 'leader') return check;
    this.followerLogStarts.fetched(request.brokerId, request.brokerEpoch, request.logStartOffset);
    const result = reconcile(request, this.#logView);
    if (result.kind === 'consistent') {
      this.#apply(this.#machine.followerFetched(request, this.#options.clock.monotonicMs()));
    }
    return result;
  }

  readNowForFollower(offset: number, maxBytes: number): FetchedBatches | undefined {
    return this.log.readNow(offset, maxBytes, this.#machine.logEndOffset);
  }

  readForFollower(offset: number, maxBytes: number): Promise<ReadResult> {
    return this.log.read(offset, maxBytes, this.#machine.logEndOffset);
  }

  sentToFollower(records: readonly Uint8Array[]): void {
    for (const { length } of records) this.#options.traffic.replicationBytesOut.add(length);
  }

  // As follower.

  /** Appends the response of the leader `followed` to a fetch from `fetchOffset`. */
  replicate(followed: FollowedLeader, fetchOffset: number, answer: LeaderAnswer): ReplicateOutcome {
    if (!this.#isCurrent(followed) || this.log.logEndOffset !== fetchOffset) return 'ignored';
    try {
      this.log.followRemovals(answer.removedBelow ?? 0);
      for (const records of answer.records) {
        this.#options.traffic.replicationBytesIn.add(records.length);
        const appended = this.log.appendAsFollower(records, {
          fetchOffset: this.log.logEndOffset,
          epochMax: followed.leaderEpoch,
        });
        if (appended.kind !== 'appended') {
          const isEmpty = this.log.logStartOffset === this.log.logEndOffset;
          if (isEmpty && appended.kind === 'unexpected-offset' && appended.found < appended.expected) {
            return 'starts-earlier';
          }
          this.#options.logger.error({ ...this.#label, ...appended }, 'rejected a batch from the leader');
          return 'refused';
        }
      }
    } catch (error) {
      if (error instanceof StorageError) return 'storage-failed';
      throw error;
    } finally {
      if (this.log.logEndOffset > fetchOffset) {
        this.#apply(this.#machine.appended(this.log.logEndOffset));
        this.#sync.want();
      }
    }
    this.#apply(this.#machine.leaderAnswered(answer.highWatermark));
    if (answer.logStartOffset > this.log.logStartOffset) this.#deleteBefore(answer.logStartOffset);
    return 'appended';
  }

  /**
   * Truncates to where both logs agree, as far as the leader could tell (row 3). Then the follower fetches again.
   * Resolves with false when it has refused to remove records that may be committed (row 67).
   */
  truncateAtDivergence(followed: FollowedLeader, answered: EpochEnd, isSuperseded: boolean): Promise<boolean> {
    return this.#mutate(followed, async () => {
      const { logStartOffset, logEndOffset } = this.log;
      const to = truncationPoint(answered, this.#logView.endOf(answered.epoch), logStartOffset);
      if (!(await this.#mayTruncate(followed, to, isSuperseded))) return false;
      this.#options.logger.info(
        { ...this.#label, from: logEndOffset, to, answered },
        'truncating the log to match the leader',
      );
      if (to < logStartOffset) await this.log.truncateFullyAndStartAt(to);
      else await this.log.truncateTo(to);
      return true;
    });
  }

  /**
   * The leader does not have the records at this replica's log end. Empties the log and continues at the leader's log
   * start. Resolves with false when it has refused to remove records that may be committed (row 67).
   */
  restartAt(followed: FollowedLeader, leaderLogStartOffset: number, isSuperseded: boolean): Promise<boolean> {
    return this.#mutate(followed, async () => {
      if (!(await this.#mayTruncate(followed, leaderLogStartOffset, isSuperseded))) return false;
      this.#options.logger.warn(
        { ...this.#label, from: this.log.logEndOffset, to: leaderLogStartOffset },
        'restarting the log at the log start offset of the leader',
      );
      await this.log.truncateFullyAndStartAt(leaderLogStartOffset);
      return true;
    });
  }

  /**
   * The leader's log starts within a batch, which followers get as a whole. Restarts the log at the first offset of the
   * batch and appends it. Then the log start follows that of the leader.
   */
  async restartWithBatch(followed: FollowedLeader, answer: LeaderAnswer): Promise<boolean> {
    const [first] = answer.records;
    if (first === undefined) return true;
    const { baseOffset } = readBatchHeader(first);
    await this.#mutate(followed, () => this.log.truncateFullyAndStartAt(baseOffset).then(() => true));
    this.replicate(followed, baseOffset, answer);
    return true;
  }

  // Roles. These are called one at a time.

  /**
   * Makes the leader epoch durable before the first append in it (row 62). By then, the replica may no longer have to
   * lead. Fails with `StorageError`.
   */
  async lead(leadership: Omit<Leadership, 'epochStartOffset'>, isStillWanted: () => boolean): Promise<void> {
    this.becomeIdle();
    await this.#mutation;
    const epochStartOffset = this.log.logEndOffset;
    await this.log.assignEpoch(leadership.state.leaderEpoch, epochStartOffset);
    if (!isStillWanted()) return;
    assert(epochStartOffset === this.log.logEndOffset, 'nothing is appended between two roles');
    this.#controllerEpoch = Math.max(this.#controllerEpoch, leadership.state.controllerEpoch);
    this.log.producers.forgetVerifications();
    this.#apply(this.#machine.lead({ ...leadership, epochStartOffset }, this.#options.clock.monotonicMs()));
    this.#inSyncCount = leadership.state.isr.length;
    this.#sync.want();
    this.#options.logger.info({ ...this.#label, leaderEpoch: this.leaderEpoch, epochStartOffset }, 'became leader');
  }

  follow(followed: FollowedLeader): void {
    this.#failWaiters('leadership-lost');
    this.#machine.follow(followed);
    this.#sync.want();
    this.#options.logger.info({ ...this.#label, ...followed }, 'became follower');
  }

  becomeIdle(reason: 'leadership-lost' | 'storage-failed' = 'leadership-lost'): void {
    this.#machine.becomeIdle();
    this.#failWaiters(reason);
  }

  // Other events.

  stateObserved(state: PartitionState, version: number, replicas: readonly number[]): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#controllerEpoch = Math.max(this.#controllerEpoch, state.controllerEpoch);
    this.#apply(this.#machine.stateObserved(state, version, nowMs));
    this.#apply(this.#machine.replicasChanged(replicas, nowMs));
  }

  registrationsChanged(registrations: Registrations): void {
    this.#apply(this.#machine.registrationsChanged(registrations, this.#options.clock.monotonicMs()));
  }

  rulesChanged(rules: ReplicationRules): void {
    this.#rules = rules;
    this.#apply(this.#machine.rulesChanged(rules, this.#options.clock.monotonicMs()));
    this.#sync.want();
  }

  tick(): void {
    this.#logStartMoved();
    // On a follower, nothing else asks for the last stable offset, and decided transactions would accumulate.
    this.log.committed.endOffset(this.#machine.highWatermark);
    // Retries a sync that failed because the disk was full.
    this.#sync.want();
    this.#apply(this.#machine.tick(this.#options.clock.monotonicMs()));
  }

  /** Becomes idle, and waits for a truncation in progress. The log stays open: the log manager closes it. */
  async stop(): Promise<void> {
    this.becomeIdle();
    await this.#mutation;
  }

  get #label(): { readonly topic: string; readonly partition: number } {
    return { topic: this.topic, partition: this.index };
  }

  #isCurrent(followed: FollowedLeader): boolean {
    const following = this.#machine.following;
    return (
      following !== undefined &&
      this.#mutation === undefined &&
      following.leaderEpoch === followed.leaderEpoch &&
      following.leader === followed.leader
    );
  }

  /**
   * Runs `change` if this replica still follows `followed`, and no other change at the same time. Then updates the
   * state machine. Resolves with false when the replica has refused the change.
   */
  async #mutate(followed: FollowedLeader, change: () => Promise<boolean>): Promise<boolean> {
    if (!this.#isCurrent(followed)) return true;
    const mutation = change().finally(() => {
      this.#mutation = undefined;
      this.#machine.truncated(this.log);
    });
    // Others that wait for it only need to know when it ends.
    this.#mutation = mutation.catch(() => {});
    return mutation;
  }

  #mayTruncate(followed: FollowedLeader, to: number, isSuperseded: boolean): Promise<boolean> {
    const { log, highWatermark } = this;
    const { logEndOffset } = log;
    const lastEpoch = log.leaderEpochs.epochOf(logEndOffset - 1);
    const request = { to, logEndOffset, highWatermark, lastEpoch, isSuperseded };
    return this.#options.truncationGuard.permits(log, followed, request);
  }

  #deleteBefore(offset: number): void {
    this.log.deleteRecordsBefore(Math.min(offset, this.#machine.highWatermark)).then(
      () => this.#logStartMoved(),
      (error: unknown) =>
        this.#options.logger.error({ ...this.#label, err: error }, 'could not move the log start offset'),
    );
  }

  #logStartMoved(): void {
    // A truncation moves the start and the end in several steps, and reports both when it is complete.
    if (this.#mutation !== undefined) return;
    if (this.log.logStartOffset <= this.#machine.logStartOffset) return;
    this.#apply(this.#machine.logStartMoved(this.log.logStartOffset));
    if (this.#machine.role === 'follower') this.#options.onFollowerProgress(this);
  }

  #flushed(): void {
    const synced = this.log.flushedOffset - this.#machine.flushedOffset;
    if (synced > 0) this.#options.traffic.syncedRecords.observe(synced);
    this.#apply(this.#machine.flushed(this.log.flushedOffset));
    if (this.#machine.role === 'follower') this.#options.onFollowerProgress(this);
  }

  #apply(effects: readonly Effect[]): void {
    for (const effect of effects) {
      switch (effect.kind) {
        case 'high-watermark-advanced':
          this.#acks.highWatermarkAdvanced(effect.highWatermark);
          this.highWatermarkWatchers.wakeAll();
          break;
        case 'propose-isr':
          void this.#propose(effect.proposal, effect.leadership);
          break;
        case 'isr-changed':
          this.#options.logger.info({ ...this.#label, isr: effect.isr.map((m) => m.brokerId) }, 'ISR changed');
          this.#options.traffic.isrChanged(this.#inSyncCount, effect.isr.length);
          this.#inSyncCount = effect.isr.length;
          if (this.#machine.leader?.isUnderMinInSync) this.#acks.failAll('not-enough-replicas');
          break;
        case 'leadership-lost':
          this.#failWaiters('leadership-lost');
          break;
        default:
          unreachable(effect);
      }
    }
  }

  #failWaiters(reason: 'leadership-lost' | 'storage-failed'): void {
    this.#acks.failAll(reason);
    this.highWatermarkWatchers.wakeAll();
    this.logEndWatchers.wakeAll();
    this.followerLogStarts.forget();
  }

  async #propose(proposal: IsrProposal, leadership: Leadership): Promise<void> {
    const { isr, elr } = proposal;
    this.#options.logger.info(
      { ...this.#label, isr: isr.map((m) => m.brokerId), elr: elr.map((m) => m.brokerId) },
      'proposing an ISR change',
    );
    const outcome = await changeIsr(
      this.#options.isrWriter,
      { ...this.#label, topicId: this.topicId, leadership, proposal, controllerEpoch: this.#controllerEpoch },
      this.#options.logger,
    );
    this.#apply(this.#machine.proposalAnswered(leadership, proposal, outcome, this.#options.clock.monotonicMs()));
  }
}
