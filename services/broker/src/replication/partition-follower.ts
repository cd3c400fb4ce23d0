import type { Logger } from '@naru/observability';
import { readBatchHeader } from '@naru/record';
import { releaseAll, retainAll } from '@naru/runtime';
import { StorageError } from '../log/log-errors.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { ReplicaTraffic } from '../traffic/topic-traffic.ts';
import { type EpochEnd, truncationPoint } from './core/log-reconciliation.ts';
import type { FollowedLeader } from './core/partition-state-machine.ts';
import type { LocalReplica } from './local-replica.ts';
import type { LeaderResponse, ReplicateOutcome } from './partition-outcomes.ts';
import type { RemovalGate } from './removal/removal-gate.ts';

export interface PartitionFollowerOptions {
  readonly log: PartitionLog;
  readonly gate: Pick<RemovalGate, 'start' | 'end' | 'comparison'>;
  readonly logger: Logger;
  readonly traffic: ReplicaTraffic;
}

/**
 * The follower's side of a partition: applies the leader's fetch responses to the log by appending or truncating. Every
 * call names the leader that sent the response, and does nothing if the replica no longer follows that leader in that
 * epoch or is being truncated.
 */
export class PartitionFollower {
  /** Returns the time of the leader's last response, or undefined while the partition is not fetched. */
  lastContactMs: (() => number | undefined) | undefined;
  readonly #replica: LocalReplica;
  readonly #log: PartitionLog;
  readonly #options: PartitionFollowerOptions;
  #isBehind = false;
  readonly #recoveredEndOffset: number;
  /** The recovered log has diverged, so the comparison after the restart could not decide (row 99). */
  #isUncompared = false;

  constructor(replica: LocalReplica, options: PartitionFollowerOptions) {
    this.#replica = replica;
    this.#log = options.log;
    this.#options = options;
    this.#recoveredEndOffset = options.log.logEndOffset;
  }

  /** Whether the leader has responded since the given time, and this replica had all committed records then. */
  isCurrentSince(sinceMs: number): boolean {
    if (this.#replica.state.role !== 'follower' || this.#replica.isTruncating || this.#isBehind) return false;
    return (this.lastContactMs?.() ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  /** Appends the response of the leader `followed` to a fetch from `fetchOffset`. */
  replicate(followed: FollowedLeader, fetchOffset: number, response: LeaderResponse): ReplicateOutcome {
    if (!this.#isCurrent(followed) || this.#log.logEndOffset !== fetchOffset) return 'ignored';
    if (this.#isUncompared) return 'uncompared';
    let outcome: ReplicateOutcome = 'appended';
    try {
      this.#log.followerAppender.followRemovals(response.removedBelow ?? 0);
      for (const records of response.records) {
        this.#options.traffic.replicationBytesIn.add(records.length);
        const appended = this.#log.followerAppender.append(records, {
          fetchOffset: this.#log.logEndOffset,
          epochMax: followed.leaderEpoch,
          highWatermark: response.highWatermark,
          awaitsCommit: true,
        });
        if (appended.kind !== 'appended') {
          const isEmpty = this.#log.logStartOffset === this.#log.logEndOffset;
          if (isEmpty && appended.kind === 'unexpected-offset' && appended.found < appended.expected) {
            return 'starts-earlier';
          }
          this.#options.logger.error({ ...this.#replica.label, ...appended }, 'rejected a batch from the leader');
          return appended.kind === 'unexpected-epoch' && appended.found < appended.latest
            ? 'earlier-epoch'
            : 'rejected';
        }
      }
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      if (error.code !== 'full') return 'storage-failed';
      // A full follower must still learn which records it may delete.
      outcome = 'storage-failed';
    } finally {
      if (this.#log.logEndOffset > fetchOffset) this.#replica.appendedAsFollower();
    }
    if (response.producersExpiredBelow) this.#log.producers.table.expireBelow(response.producersExpiredBelow);
    this.#isBehind = response.highWatermark > this.#log.logEndOffset;
    this.#replica.leaderResponded(response.highWatermark);
    if (response.logStartOffset > this.#log.logStartOffset) this.#deleteBefore(followed, response.logStartOffset);
    else if (response.logStartOffset < this.#log.logStartOffset)
      this.#options.gate.start.compare(this.#log, followed.leader, response.logStartOffset);
    return outcome;
  }

  /**
   * Truncates to the offset at which the logs diverge according to the leader's response (row 3). The follower then
   * fetches again. Resolves with false if the replica refused to remove records that may be committed (row 67).
   */
  truncateAtDivergence(followed: FollowedLeader, leaderEnd: EpochEnd, isSuperseded: boolean): Promise<boolean> {
    const to = truncationPoint(leaderEnd, this.#replica.logView.endOf(leaderEnd.epoch), this.#log.logStartOffset);
    this.#isUncompared ||= this.#log.logEndOffset === this.#recoveredEndOffset;
    return this.#remove('truncate', followed, to, isSuperseded);
  }

  /**
   * Called if the leader does not have the records at this replica's log end. Empties the log and restarts it at the
   * leader's log start offset. Resolves with false if the replica refused to remove records that may be committed (row
   * 67).
   */
  restartAt(followed: FollowedLeader, leaderLogStartOffset: number, isSuperseded: boolean): Promise<boolean> {
    return this.#remove('restart', followed, leaderLogStartOffset, isSuperseded);
  }

  /**
   * Called if the leader's log starts inside a batch, which followers receive whole. Restarts the log at the base
   * offset of the batch and appends the batch. The log start offset then advances to the leader's log start offset.
   */
  async restartWithBatch(followed: FollowedLeader, response: LeaderResponse): Promise<boolean> {
    const [first] = response.records;
    if (first === undefined) return true;
    const { baseOffset } = readBatchHeader(first);
    retainAll(response.records);
    await this.restartAt(followed, baseOffset, true);
    this.replicate(followed, baseOffset, response);
    releaseAll(response.records);
    return true;
  }

  /**
   * Called if the leader has found no divergence, but continues the log with an earlier epoch. One of the two logs is
   * faulty (row 99), so records that the leader still has are replaced only after a comparison of the replicas.
   * Resolves with false if the same fetch could fail again.
   */
  async resolveEarlierEpoch(followed: FollowedLeader, leaderLogStartOffset: number): Promise<boolean> {
    const { logEndOffset, leaderEpochs } = this.#log;
    const isEpochEmpty = leaderEpochs.epochOf(logEndOffset - 1) < leaderEpochs.latest;
    if (isEpochEmpty) return this.#remove('truncate', followed, logEndOffset, true);
    if (leaderLogStartOffset >= logEndOffset) return this.restartAt(followed, leaderLogStartOffset, true);
    await this.#options.gate.comparison.contradicted(this.#log);
    return false;
  }

  /** Foreign or corrupt batches can have epochs that the leader has too, so the absence of a divergence is no proof. */
  async compare(): Promise<boolean> {
    await this.#options.gate.comparison.truncated(this.#log);
    this.#isUncompared = false;
    return true;
  }

  #isCurrent(followed: FollowedLeader): boolean {
    const following = this.#replica.state.following;
    return (
      following !== undefined &&
      !this.#replica.isTruncating &&
      following.leaderEpoch === followed.leaderEpoch &&
      following.leader === followed.leader
    );
  }

  /** Does nothing unless this replica still follows `followed` and no other truncation is in progress. */
  async #remove(
    kind: 'truncate' | 'restart',
    followed: FollowedLeader,
    to: number,
    isSuperseded: boolean,
  ): Promise<boolean> {
    if (!this.#isCurrent(followed)) return true;
    const log = this.#log;
    const { highWatermark } = this.#replica.state;
    const { logEndOffset } = log;
    const lastEpoch = log.leaderEpochs.epochOf(logEndOffset - 1);
    const request = { to, logEndOffset, highWatermark, lastEpoch, isSuperseded };
    return this.#replica.trackTruncation(this.#options.gate.end[kind](log, followed, request));
  }

  #deleteBefore(followed: FollowedLeader, leaderStart: number): void {
    const offset = Math.min(leaderStart, this.#replica.state.highWatermark);
    this.#options.gate.start.follow(
      this.#log,
      offset,
      () => this.#isCurrent(followed),
      () => this.#replica.logStartMoved(),
    );
  }
}
