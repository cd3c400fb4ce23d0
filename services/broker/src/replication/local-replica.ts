import type { Logger } from '@naru/observability';
import { assert, type Clock, unreachable } from '@naru/runtime';
import type { PartitionLog } from '../log/partition-log.ts';
import * as change from '../metadata/partition-change.ts';
import type { PartitionState } from '../metadata/partition-state.ts';
import type { IsrWriter } from '../metadata/partition-state-writer.ts';
import type { ReplicaTraffic } from '../traffic/topic-traffic.ts';
import { AckQueue, type AckWaiter, type WaitingAck } from './ack-queue.ts';
import type { FollowerProgress } from './core/follower-progress.ts';
import type { IsrProposal, IsrWithProposals } from './core/isr-proposals.ts';
import type { LeaderState, Leadership, Registrations, ReplicationRules } from './core/leader-state.ts';
import { type Effect, type FollowedLeader, PartitionStateMachine } from './core/partition-state-machine.ts';
import { FollowerLogStarts } from './follower-log-starts.ts';
import type { HighWatermarkHold } from './high-watermark-hold.ts';
import { writeState } from './isr-change.ts';
import type { LogSyncs, SyncedReplica } from './log-syncs.ts';
import { LogView } from './log-view.ts';
import type { FollowerRequest } from './partition-outcomes.ts';
import { Watchers } from './watchers.ts';

/** How long a replaced leader waits for its successor to commit the writes in flight. It prolongs their failover. */
const successorWaitMs = 750;

export interface LocalReplicaOptions {
  readonly log: PartitionLog;
  /** The checkpointed high watermark, or 0 if there is none. */
  readonly highWatermark: number;
  readonly rules: ReplicationRules;
  readonly registrations: Registrations;
  readonly clock: Clock;
  readonly syncs: LogSyncs;
  readonly isrWriter: IsrWriter;
  readonly logger: Logger;
  readonly traffic: ReplicaTraffic;
  readonly hold?: HighWatermarkHold;
  /** Called on a follower when its flushed offset or log start offset has increased. */
  readonly onFollowerProgress: () => void;
  /** Called at each tick while the log is blocked, and at the first tick afterwards. */
  readonly onBlocked?: () => void;
  /** Called when the replica needs ticks, until it is dormant again. */
  readonly onWake?: (replica: LocalReplica) => void;
}

/** The state machine as other classes see it. Only `LocalReplica` passes events to it. */
export type ReplicaState = Pick<
  PartitionStateMachine,
  | 'role'
  | 'leaderEpoch'
  | 'following'
  | 'highWatermark'
  | 'logStartOffset'
  | 'logEndOffset'
  | 'writtenOffset'
  | 'flushedOffset'
  | 'knowsLatestOffset'
  | 'supersedes'
> & { readonly leader: LeaderView | undefined };

interface LeaderView extends Pick<LeaderState, 'leadership' | 'minInSync' | 'isAlone' | 'isUnderMinInSync'> {
  readonly inSync: Pick<IsrWithProposals, 'committed' | 'eligible' | 'maximal' | 'version' | 'mayPropose'>;
  progressOf(brokerId: number): Readonly<FollowerProgress> | undefined;
}

/**
 * Runs the state machine of one replica: passes events to it and carries out the effects that it returns. All events
 * are handled synchronously. A slow operation (a sync, a write to the coordinators, a truncation) reports its result as
 * another event. `HostedPartition` makes role changes one at a time.
 *
 * A tick that finds nothing to wait for makes the replica *dormant*. A dormant replica needs no ticks, and fetch
 * sessions skip it. Every event wakes it before the event is applied.
 */
export class LocalReplica implements SyncedReplica {
  /** Notified when consumers can read more records, or can no longer read from this replica. */
  readonly highWatermarkWatchers = new Watchers();
  /** Notified when followers can fetch more records, or can no longer fetch from this replica. */
  readonly logEndWatchers = new Watchers();
  /** Notified when the replica stops being dormant, while its state is still unchanged. */
  readonly wakeWatchers = new Watchers();
  /** Notified when a sync has lacked disk space. */
  readonly refusedSyncWatchers = new Watchers();
  /** Holds only offsets that were reported in the current leader epoch. */
  readonly followerLogStarts = new FollowerLogStarts();
  readonly logView: LogView;
  /** The fields that identify this replica in log messages. */
  readonly label: { readonly topic: string; readonly partition: number };
  isSyncRequested = false;
  readonly #options: LocalReplicaOptions;
  readonly #log: PartitionLog;
  readonly #machine: PartitionStateMachine;
  /** Empty unless this replica leads or has just led. Every entry waits for an offset above the high watermark. */
  readonly #acks = new AckQueue();
  #successorDueMs = 0;
  #rules: ReplicationRules;
  /** On a leader, the latest partition state. An ISR change keeps its other fields, such as the controller epoch. */
  #committed: { readonly state: PartitionState; readonly version: number } | undefined;
  /** The size of the last committed ISR that this replica saw as leader. Used only for metrics. */
  #inSyncCount = 0;
  /**
   * Set while a truncation is in progress, and never rejects. Until it settles, the offsets of the state machine may
   * differ from the offsets of the log, nothing is appended, and the replica takes no new role.
   */
  #truncation: Promise<unknown> | undefined;
  /** The epoch that directly follows one in which this replica led with a blocked log, and knew the latest offset. */
  #renewedEpoch = -1;
  #wasBlocked = false;
  #isDormant = false;
  #isStopped = false;

  constructor(options: LocalReplicaOptions) {
    const { log } = options;
    this.#options = options;
    this.#log = log;
    this.#rules = options.rules;
    this.label = { topic: log.topic, partition: log.partition };
    const { logStartOffset, logEndOffset, writtenOffset, flushedOffset } = log;
    const restored = {
      logStartOffset,
      logEndOffset,
      writtenOffset,
      flushedOffset,
      highWatermark: options.highWatermark,
    };
    const isHeld = (): boolean => options.hold?.defers(this) ?? false;
    this.#machine = new PartitionStateMachine(restored, options.rules, options.registrations, isHeld);
    this.logView = new LogView(log, this.#machine);
    log.onStartAdvanced(() => this.#wake());
    options.onWake?.(this);
  }

  get log(): PartitionLog {
    return this.#log;
  }

  get isDormant(): boolean {
    return this.#isDormant;
  }

  /** Whether the log has records that are being synced or are about to be synced. */
  get needsSync(): boolean {
    // Appends may have been deferred before `flush.before.ack` was turned off. A sync writes them.
    const counted = this.#rules.flushBeforeAck ? this.#machine.flushedOffset : this.#machine.writtenOffset;
    return this.#log.logEndOffset > counted;
  }

  get state(): ReplicaState {
    return this.#machine;
  }

  /** Whether writes that this follower has received as the leader are still unanswered. */
  get awaitsSuccessor(): boolean {
    return this.#acks.size > 0 && this.#machine.role === 'follower';
  }

  get isTruncating(): boolean {
    return this.#truncation !== undefined;
  }

  /**
   * Assigns the leader epoch to the log (row 62). The replica stays idle if the leadership is no longer wanted by then.
   * Rejects with `StorageError`.
   */
  async lead(leadership: Omit<Leadership, 'epochStartOffset'>, isStillWanted: () => boolean): Promise<void> {
    const { leaderEpoch, uncleanEpoch } = leadership.state;
    assert(!this.isTruncating, 'a truncation ends before the replica leads');
    // Followers with full disks may never reach the start of the new epoch.
    const keepsLatestOffset = leaderEpoch === this.#renewedEpoch;
    this.becomeIdle();
    const epochStartOffset = this.#log.logEndOffset;
    // If the coordinators' state is lost, the latest epoch on disk identifies the log that has all committed records.
    // An epoch without batches matters for that only if it commits or discards records of earlier epochs.
    const mayDefer = this.#machine.highWatermark === epochStartOffset && uncleanEpoch !== leaderEpoch;
    await this.#log.assignEpoch(leaderEpoch, epochStartOffset, { mayDefer });
    if (!isStillWanted()) return;
    assert(epochStartOffset === this.#log.logEndOffset, 'nothing is appended between two roles');
    const lastBatchEpoch = this.#log.leaderEpochs.epochOf(epochStartOffset - 1);
    const lastBatchEpochStart = this.#log.leaderEpochs.entries.find(
      ({ epoch }) => epoch === lastBatchEpoch,
    )?.startOffset;
    this.#committed = leadership;
    this.#wake();
    this.#log.producers.forgetVerifications();
    this.#apply(
      this.#machine.lead(
        { ...leadership, epochStartOffset, lastBatchEpoch, lastBatchEpochStart, keepsLatestOffset },
        this.#options.clock.monotonicMs(),
      ),
    );
    this.#inSyncCount = leadership.state.isr.length;
    this.#options.syncs.request(this);
    this.#options.logger.info(
      { ...this.label, leaderEpoch: this.#machine.leaderEpoch, epochStartOffset },
      'became leader',
    );
  }

  follow(followed: FollowedLeader): void {
    assert(!this.isTruncating, 'a truncation ends before the replica follows another leader');
    this.#wake();
    if (this.#machine.role === 'leader') this.#successorDueMs = this.#options.clock.monotonicMs() + successorWaitMs;
    // The high watermark of a follower covers only committed records, so it acknowledges them as that of a leader does.
    this.#failWaiters('leadership-lost', ({ waiter }) => waiter.awaitsSuccessor === true);
    this.#machine.follow(followed);
    this.#options.syncs.request(this);
    this.#options.logger.info({ ...this.label, ...followed }, 'became follower');
  }

  becomeIdle(reason: 'leadership-lost' | 'storage-failed' = 'leadership-lost'): void {
    this.#wake();
    this.#machine.becomeIdle();
    this.#failWaiters(reason);
  }

  /** The log stays open: the log manager closes it. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.resign();
  }

  /** Becomes idle, and waits for a truncation in progress. */
  async resign(): Promise<void> {
    this.becomeIdle();
    await this.#truncation;
  }

  stateObserved(state: PartitionState, version: number, replicas: readonly number[]): void {
    this.#wake();
    const nowMs = this.#options.clock.monotonicMs();
    this.#noteCommitted(state, version);
    this.#apply(this.#machine.stateObserved(state, version, nowMs));
    this.#apply(this.#machine.replicasChanged(replicas, nowMs));
  }

  #noteCommitted(state: PartitionState, version: number): void {
    if (version > (this.#committed?.version ?? -1)) this.#committed = { state, version };
  }

  registrationsChanged(registrations: Registrations, recalled?: readonly number[]): void {
    this.#wake();
    this.#apply(this.#machine.registrationsChanged(registrations, this.#options.clock.monotonicMs(), recalled));
  }

  rulesChanged(rules: ReplicationRules): void {
    this.#wake();
    this.#rules = rules;
    this.#apply(this.#machine.rulesChanged(this.#rules, this.#options.clock.monotonicMs()));
    this.#options.syncs.request(this);
  }

  holdEnded(): void {
    this.#wake();
    this.#apply(this.#machine.tick(this.#options.clock.monotonicMs()));
  }

  tick(): void {
    if (this.#isStopped) {
      this.#isDormant = true;
      return;
    }
    this.logStartMoved();
    // On a follower, nothing else computes the last stable offset, and completed transactions would accumulate in
    // memory.
    this.#log.committed.lastStableOffset(this.#machine.highWatermark);
    // Retries a sync that failed because the disk was full.
    this.#options.syncs.request(this);
    const nowMs = this.#options.clock.monotonicMs();
    this.#apply(this.#machine.tick(nowMs));
    if (this.awaitsSuccessor && nowMs >= this.#successorDueMs) this.#acks.failAll('leadership-lost');
    const { isBlocked } = this.#log.lifecycle;
    if (isBlocked || this.#wasBlocked) this.#options.onBlocked?.();
    this.#wasBlocked = isBlocked;
    if (this.#isSettled(nowMs)) this.#isDormant = true;
  }

  /** Removes the appends that block the log. A leader resigns first. Rejects with `StorageError`. */
  async discardDeferred(): Promise<void> {
    if (this.#machine.knowsLatestOffset) this.#renewedEpoch = this.#machine.leaderEpoch + 1;
    if (this.#machine.role === 'leader') this.becomeIdle('storage-failed');
    await this.trackTruncation(this.#log.discardDeferred());
    this.#options.onFollowerProgress();
  }

  #isSettled(nowMs: number): boolean {
    if (this.needsSync || this.isTruncating || this.awaitsSuccessor) return false;
    return this.#machine.leader?.isSettled(this.#machine, nowMs) ?? true;
  }

  #wake(): void {
    if (!this.#isDormant) return;
    this.#isDormant = false;
    this.wakeWatchers.wakeAll();
    this.#options.onWake?.(this);
  }

  appendedAsLeader(): void {
    this.#wake();
    this.#apply(this.#machine.appended(this.#log.logEndOffset, this.#log.writtenOffset));
    this.logEndWatchers.wakeAll();
    this.#options.syncs.request(this);
  }

  /**
   * Notifies `waiter` when the high watermark reaches `endOffset` or the wait fails. The notification may be
   * synchronous.
   */
  awaitReplication(endOffset: number, waiter: AckWaiter): void {
    if (this.#machine.highWatermark >= endOffset) waiter.acknowledged('replicated');
    else if (this.#machine.role !== 'leader') waiter.acknowledged('leadership-lost');
    else this.#acks.add(endOffset, waiter);
  }

  /** The caller has checked the leader epoch of the request, and that the follower's log is a prefix of this log. */
  followerFetched(request: FollowerRequest): void {
    const nowMs = this.#options.clock.monotonicMs();
    const effects = this.#machine.followerFetched(request, nowMs);
    // A fetch that repeats a known position is not an event.
    if (this.#isDormant && (effects.length > 0 || !this.#isSettled(nowMs))) this.#wake();
    this.#apply(effects);
  }

  /** Records the time of the last fetch that skipped this replica. The follower's position is already known. */
  followerFetchedWhileDormant(request: FollowerRequest, atMs: number): void {
    this.#machine.leader?.followerFetched(request, this.#machine, atMs);
  }

  followerStoppedFetching(brokerId: number): void {
    this.#machine.followerStoppedFetching(brokerId);
  }

  appendedAsFollower(): void {
    this.#wake();
    this.#apply(this.#machine.appended(this.#log.logEndOffset, this.#log.writtenOffset));
    this.#options.syncs.request(this);
  }

  leaderResponded(highWatermark: number): void {
    this.#wake();
    this.#apply(this.#machine.leaderResponded(highWatermark));
  }

  /** Tracks a truncation that has just started, and updates the state machine when it ends, even if it fails. */
  trackTruncation(truncation: Promise<boolean>): Promise<boolean> {
    this.#wake();
    const tracked = truncation.finally(() => {
      this.#truncation = undefined;
      this.#machine.truncated(this.#log);
      // Other records will take the removed offsets.
      const { logStartOffset, logEndOffset } = this.#log;
      this.#acks.failAll('leadership-lost', ({ endOffset }) => logStartOffset < endOffset && endOffset <= logEndOffset);
    });
    // `resign` only needs to know when the truncation ends.
    this.#truncation = tracked.catch(() => {});
    return tracked;
  }

  logStartMoved(): void {
    // A truncation moves the start and the end in several steps, and reports both when it is complete.
    if (this.#truncation !== undefined) return;
    if (this.#log.logStartOffset <= this.#machine.logStartOffset) return;
    this.#apply(this.#machine.logStartMoved(this.#log.logStartOffset));
    if (this.#machine.role === 'follower') this.#options.onFollowerProgress();
  }

  synced(isRefused: boolean): void {
    this.#wake();
    const synced = this.#log.flushedOffset - this.#machine.flushedOffset;
    if (synced > 0) this.#options.traffic.syncedRecords.observe(synced);
    this.#apply(this.#machine.flushed(this.#log.flushedOffset, this.#log.writtenOffset));
    if (this.#machine.role === 'follower') this.#options.onFollowerProgress();
    if (isRefused) this.refusedSyncWatchers.wakeAll();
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
          this.#options.logger.info({ ...this.label, isr: effect.isr.map((m) => m.brokerId) }, 'ISR changed');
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

  #failWaiters(reason: 'leadership-lost' | 'storage-failed', except?: (ack: WaitingAck) => boolean): void {
    this.#acks.failAll(reason, except);
    this.highWatermarkWatchers.wakeAll();
    this.logEndWatchers.wakeAll();
    this.followerLogStarts.forget();
  }

  async #propose(proposal: IsrProposal, leadership: Leadership): Promise<void> {
    const { isr, elr, added, abandoned, baseVersion: expectedVersion } = proposal;
    this.#options.logger.info(
      { ...this.label, isr: isr.map((m) => m.brokerId), elr: elr.map((m) => m.brokerId) },
      'proposing an ISR change',
    );
    const before = (this.#committed ?? leadership).state;
    const state = change.changeIsr(before, { isr, elr, controllerEpoch: before.controllerEpoch }, abandoned);
    const outcome = await writeState(
      this.#options.isrWriter,
      { ...this.label, topicId: this.#log.topicId, self: leadership.self, state, expectedVersion, added },
      this.#options.logger,
    );
    if (outcome.kind === 'committed') this.#noteCommitted(state, outcome.version);
    this.#wake();
    this.#apply(this.#machine.proposalCompleted(leadership, proposal, outcome, this.#options.clock.monotonicMs()));
  }
}
