import { assert } from '@naru/runtime';
import {
  type EpochRange,
  includesMember,
  type Member,
  type PartitionState,
  sameMember,
} from '../../metadata/partition-state.ts';
import { FollowerProgress } from './follower-progress.ts';
import { type IsrProposal, IsrWithProposals, type ProposalOutcome } from './isr-proposals.ts';

/** Delay before an ISR change with an unknown outcome is retried, milliseconds. */
export const proposalRetryMs = 200;

/** Acknowledgements wait for a recalled follower only while its lag is below this time. */
const recalledLagMsMax = 5_000;

/** The settings that replication depends on. */
export interface ReplicationRules {
  /** `min.insync.replicas`. */
  readonly minInSyncReplicas: number;
  /** `replica.lag.time.max.ms`. */
  readonly lagTimeMaxMs: number;
  /**
   * `flush.before.ack`: if set, only the records that a replica has synced to disk count as replicated. Otherwise the
   * records that it has written to its files count.
   */
  readonly flushBeforeAck: boolean;
}

/** The leadership of one leader epoch, as elected by the controller. */
export interface Leadership {
  /** The current incarnation of this broker. */
  readonly self: Member;
  readonly replicas: readonly number[];
  readonly state: PartitionState;
  /** Version of the znode with the partition state. */
  readonly version: number;
  /**
   * The log end offset at the start of this leadership. Every record from this offset onwards has this leader epoch.
   */
  readonly epochStartOffset: number;
  /** The epoch of the last batch before that offset, or -1 if there is none. */
  readonly lastBatchEpoch?: number;
  /** The offset at which `lastBatchEpoch` starts. */
  readonly lastBatchEpochStart?: number | undefined;
  /** This replica has led the preceding epoch, and no client has seen a higher high watermark than its own. */
  readonly keepsLatestOffset?: boolean;
}

/** A fetch or progress report that passed the checks of leader epoch and log reconciliation. */
export interface FollowerFetch {
  readonly brokerId: number;
  readonly brokerEpoch: number;
  readonly fetchOffset: number;
  /** Absent if it equals `fetchOffset`. */
  readonly writtenOffset?: number | undefined;
  readonly flushedOffset: number;
}

/** The registered incarnation of each broker: broker id → broker epoch. */
export type Registrations = ReadonlyMap<number, number>;

/** The leader's own log. */
export interface LogPosition {
  readonly logEndOffset: number;
  readonly writtenOffset: number;
  readonly flushedOffset: number;
}

/**
 * The leader's view of its followers, for one leader epoch. A new epoch gets a new object, so that a follower's
 * position never outlives the epoch in which it was reported (rows 4, 12; R4).
 */
export class LeaderState {
  readonly leadership: Leadership;
  #rules: ReplicationRules;
  #replicas: readonly number[];
  #registrations: Registrations;
  readonly #inSync: IsrWithProposals;
  readonly #followers = new Map<number, FollowerProgress>();
  readonly #startedMs: number;
  /**
   * Members whose registration has expired according to the coordinators, although the metadata does not show this yet.
   * They are not proposed again.
   */
  #rejected: readonly Member[] = [];
  /**
   * The epochs between the last batch and this epoch, until they are recorded as abandoned (row 81, figure 8 of the
   * Raft paper):
   * 1. Broker 1 appends x in epoch 0, and broker 2 appends y at the same offset in epoch 1.
   * 2. Broker 1 leads epoch 2 and commits x, without a batch of its own.
   * 3. An outdated copy of broker 2 ends in epoch 1, and would win every comparison against the logs with x.
   */
  #unrecorded: EpochRange | undefined;
  /** The recalled followers that the high watermark waits for, although they are not in the ISR yet. */
  #awaited: readonly Member[] = [];
  #aside: readonly Member[] | undefined;
  #proposeNotBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(leadership: Leadership, rules: ReplicationRules, registrations: Registrations, nowMs: number) {
    assert(
      includesMember(leadership.state.isr, leadership.self),
      'a leader is in the ISR with its current incarnation',
    );
    this.leadership = leadership;
    this.#rules = rules;
    this.#replicas = leadership.replicas;
    this.#registrations = registrations;
    this.#inSync = new IsrWithProposals(leadership.state, leadership.version);
    this.#startedMs = nowMs;
    this.#aside = leadership.state.aside;
    const { lastBatchEpoch = -1, state } = leadership;
    const hasGap = lastBatchEpoch >= 0 && lastBatchEpoch < state.leaderEpoch - 1;
    if (hasGap) this.#unrecorded = [lastBatchEpoch + 1, state.leaderEpoch - 1];
  }

  get inSync(): IsrWithProposals {
    return this.#inSync;
  }

  /** Limited to the number of replicas, because no more can be in sync (KIP-966). */
  get minInSync(): number {
    return Math.min(this.#rules.minInSyncReplicas, this.#replicas.length);
  }

  /** The leader is the only replica of the partition. */
  get isAlone(): boolean {
    return this.#replicas.length === 1;
  }

  get isUnderMinInSync(): boolean {
    return this.#inSync.committed.length < this.minInSync;
  }

  /** Whether the passing of time alone cannot change the ISR: no member is behind, and no proposal is open. */
  isSettled(log: LogPosition, nowMs: number): boolean {
    const { mayPropose, isUncertain, committed } = this.#inSync;
    if (!mayPropose || isUncertain || nowMs < this.#proposeNotBeforeMs || this.#awaited.length > 0) return false;
    return committed.every(
      (member) =>
        sameMember(member, this.leadership.self) ||
        (this.#progressOf(member)?.replicatedOffset ?? -1) >= log.logEndOffset,
    );
  }

  /** Whether the records of earlier epochs can be committed only after a write of the partition state. */
  mustRecordEpochs(highWatermark: number): boolean {
    return this.#unrecorded !== undefined && !this.isAlone && highWatermark < this.leadership.epochStartOffset;
  }

  stateObserved({ isr, elr, aside, abandonedEpochs }: PartitionState, version: number): void {
    if (version >= this.#inSync.version) this.#aside = aside;
    if (abandonedEpochs?.[1] === this.#unrecorded?.[1]) this.#unrecorded = undefined;
    this.#inSync.observed(isr, elr, version);
  }

  progressOf(brokerId: number): FollowerProgress | undefined {
    return this.#followers.get(brokerId);
  }

  setRules(rules: ReplicationRules): void {
    this.#rules = rules;
  }

  setReplicas(replicas: readonly number[]): void {
    this.#replicas = replicas;
    for (const brokerId of this.#followers.keys()) {
      if (!replicas.includes(brokerId)) this.#followers.delete(brokerId);
    }
  }

  setRegistrations(registrations: Registrations): void {
    this.#registrations = registrations;
    this.#rejected = this.#rejected.filter((m) => registrations.get(m.brokerId) === m.brokerEpoch);
  }

  /** Under constant load, a slow follower would never reach the high watermark, which it needs to join the ISR. */
  awaitRecalled(brokerIds: readonly number[], nowMs: number): void {
    if (brokerIds.length + this.#awaited.length === 0 && this.#aside === undefined) return;
    const { committed } = this.#inSync;
    const isRecent = (atMs: number): boolean => nowMs - atMs < Math.min(recalledLagMsMax, this.#rules.lagTimeMaxMs);
    // A new leader without followers would commit single copies before it has learned the lag.
    const isLeftAlone = committed.length === 1 && isRecent(this.#startedMs);
    this.#awaited = brokerIds
      .map((brokerId) => ({ brokerId, brokerEpoch: this.#registrations.get(brokerId) ?? -1 }))
      .filter((member) => {
        if (member.brokerEpoch < 0 || includesMember(committed, member)) return false;
        const progress = this.#progressOf(member);
        return isLeftAlone || (progress?.isFetching && isRecent(progress.caughtUpAtMs));
      })
      .concat(this.#secondCopies(committed, nowMs));
  }

  /**
   * R12: the replicas that are set aside, if the leader would otherwise commit single copies. Their lag is no reason to
   * give them up, because it has grown while nothing waited for them. Only a lack of progress is.
   */
  #secondCopies(isr: readonly Member[], nowMs: number): readonly Member[] {
    if (isr.length > 1 || this.#aside === undefined) return [];
    return this.#aside.filter((member) => {
      const advancedAtMs = this.#progressOf(member)?.advancedAtMs ?? this.#startedMs;
      return nowMs - advancedAtMs <= this.#rules.lagTimeMaxMs;
    });
  }

  /**
   * Returns false if the fetch must not be counted: its sender is not a replica, or a newer incarnation has replaced
   * it.
   */
  followerFetched(fetch: FollowerFetch, log: LogPosition, nowMs: number): boolean {
    if (fetch.brokerId === this.leadership.self.brokerId || !this.#replicas.includes(fetch.brokerId)) return false;
    let progress = this.#followers.get(fetch.brokerId);
    if (progress !== undefined && fetch.brokerEpoch < progress.brokerEpoch) return false;
    if (progress === undefined || fetch.brokerEpoch > progress.brokerEpoch) {
      progress = new FollowerProgress(fetch.brokerEpoch, log.logEndOffset, nowMs);
      this.#followers.set(fetch.brokerId, progress);
    }
    const written = fetch.writtenOffset ?? fetch.fetchOffset;
    const replicated = this.#rules.flushBeforeAck ? fetch.flushedOffset : written;
    progress.fetched(written, replicated, log.logEndOffset, nowMs);
    return true;
  }

  /**
   * Returns the offset up to which every member of the maximal ISR has the log. Returns undefined in these cases, in
   * which that offset must not be committed:
   * - Fewer than `min.insync.replicas` replicas are in sync. The members that left last must remain complete (rows 7,
   *   8; KIP-966).
   * - There are eligible leader replicas outside the ISR. They are complete only up to the current high watermark.
   * - A member has not fetched in this epoch in its current incarnation (rows 4, 9, 10).
   * - An outdated log could outrank a member (row 81). That ends when all members have a batch of this epoch, or have
   *   reached its start and the abandoned epochs are recorded.
   */
  replicatedByAll(log: LogPosition): number | undefined {
    if (this.isUnderMinInSync || this.#inSync.eligible.length > 0) return undefined;
    const byMembers = this.#replicatedBy(this.#inSync.maximal, log);
    const replicated = Math.min(byMembers, this.#replicatedBy(this.#awaited, log));
    const needsOwnBatch = this.#unrecorded !== undefined && !this.isAlone;
    return replicated < this.leadership.epochStartOffset + Number(needsOwnBatch) ? undefined : replicated;
  }

  /**
   * The offset up to which the high watermark may advance. A leader that lacks followers in sync may have lost its high
   * watermark in a crash. Followers with full disks then cannot catch up, because only committed records are deleted.
   * The leader therefore commits what every replica has, which no election can lose.
   */
  committableOffset(log: LogPosition): number | undefined {
    return this.replicatedByAll(log) ?? (this.#unrecorded === undefined ? this.#endOfShortestLog(log) : undefined);
  }

  /**
   * Defined while the ISR is too small, every replica has fetched, and the shortest log ends within `lastBatchEpoch`.
   * An outdated log that lacks those records can then outrank a replica only by ending in an abandoned epoch (row 81).
   */
  #endOfShortestLog(log: LogPosition): number | undefined {
    if (!this.isUnderMinInSync) return undefined;
    const { epochStartOffset, lastBatchEpochStart = epochStartOffset } = this.leadership;
    const replicas = this.#replicas.map((brokerId) => ({
      brokerId,
      brokerEpoch: this.#registrations.get(brokerId) ?? -1,
    }));
    const end = this.#replicatedBy([...replicas, ...this.#inSync.maximal], log);
    return end > lastBatchEpochStart && end < epochStartOffset ? end : undefined;
  }

  /** Returns -1 if a member has not fetched. */
  #replicatedBy(members: readonly Member[], log: LogPosition): number {
    let replicated = this.#rules.flushBeforeAck ? log.flushedOffset : log.writtenOffset;
    for (const member of members) {
      if (member.brokerId === this.leadership.self.brokerId) continue;
      const progress = this.#progressOf(member);
      if (progress === undefined) return -1;
      if (progress.replicatedOffset < replicated) replicated = progress.replicatedOffset;
    }
    return replicated;
  }

  /** Returns the ISR or ELR change that the followers' positions now require, if any, and records it as pending. */
  proposeIsr(log: LogPosition, highWatermark: number, nowMs: number): IsrProposal | undefined {
    if (!this.#inSync.mayPropose || nowMs < this.#proposeNotBeforeMs) return undefined;
    const { committed, eligible, isUncertain } = this.#inSync;
    const kept = committed.filter((member) => !this.#mustLeaveIsr(member, log, nowMs));
    const joining = this.#joining(highWatermark);
    // A new incarnation replaces the earlier one.
    const isr = [...kept.filter((m) => !joining.some((j) => j.brokerId === m.brokerId)), ...joining];
    const elr = this.#eligibleBeside(isr, nowMs);
    const haveMatched =
      (elr.length === 0 && this.#replicatedBy(isr, log) >= this.leadership.epochStartOffset) ||
      (this.#endOfShortestLog(log) ?? 0) > highWatermark;
    const isDue = isUncertain || (haveMatched && this.mustRecordEpochs(highWatermark));
    if (haveSameMembers(isr, committed) && haveSameMembers(elr, eligible) && !isDue) return undefined;
    for (const { brokerId } of joining) this.#followers.get(brokerId)?.joins(nowMs);
    for (const member of committed) {
      if (!includesMember(isr, member)) this.#progressOf(member)?.leaves(log.logEndOffset, this.#rules.lagTimeMaxMs);
    }
    return this.#inSync.propose(isr, elr, haveMatched ? this.#unrecorded : undefined);
  }

  proposalCompleted(proposal: IsrProposal, outcome: ProposalOutcome, nowMs: number): void {
    // Only this member is excluded. Others that were proposed with it can still join.
    if (outcome.kind === 'rejected') this.#rejected = [...this.#rejected, outcome.member];
    if (outcome.kind === 'unknown') this.#proposeNotBeforeMs = nowMs + proposalRetryMs;
    if (outcome.kind === 'committed' && proposal.abandoned !== undefined) this.#unrecorded = undefined;
    this.#inSync.completed(proposal.id, outcome);
  }

  #progressOf(member: Member): FollowerProgress | undefined {
    const progress = this.#followers.get(member.brokerId);
    return progress?.brokerEpoch === member.brokerEpoch ? progress : undefined;
  }

  #mustLeaveIsr(member: Member, log: LogPosition, nowMs: number): boolean {
    if (sameMember(member, this.leadership.self)) return false;
    if (!this.#replicas.includes(member.brokerId)) return true;
    // The broker has registered again. The controller leaves this removal to a leader that is alive (row 66).
    if ((this.#registrations.get(member.brokerId) ?? member.brokerEpoch) > member.brokerEpoch) return true;
    const { lagTimeMaxMs } = this.#rules;
    const progress = this.#followers.get(member.brokerId);
    if (progress === undefined) return nowMs - this.#startedMs > lagTimeMaxMs;
    // A newer incarnation is fetching, so this incarnation will not return (row 10).
    if (progress.brokerEpoch > member.brokerEpoch) return true;
    return progress.isLagging(log.logEndOffset, this.#startedMs, nowMs, lagTimeMaxMs);
  }

  #joining(highWatermark: number): readonly Member[] {
    if (this.#awaitsEligibleFollower) return [];
    const joining: Member[] = [];
    for (const [brokerId, progress] of this.#followers) {
      const member: Member = { brokerId, brokerEpoch: progress.brokerEpoch };
      if (includesMember(this.#inSync.committed, member)) continue;
      if (this.#mayJoinIsr(member, progress, highWatermark)) joining.push(member);
    }
    return joining;
  }

  /**
   * A leader that was elected after a restart may lack acknowledged records, which only a member of the ELR can detect
   * (row 67). Together with a lagging replica, the leader could otherwise commit different records at the same offsets.
   */
  get #awaitsEligibleFollower(): boolean {
    const { eligible } = this.#inSync;
    if (this.leadership.state.isUnconfirmed !== true || eligible.length === 0) return false;
    return !eligible.some(({ brokerId }) => this.#followers.has(brokerId));
  }

  /**
   * R6: a follower may join if it has fetched in this epoch (otherwise it has no progress), its incarnation is
   * registered, and it has all records below the high watermark and below the start of this epoch.
   *
   * The start of the epoch matters while a new leader's high watermark is still lower than the previous leader's (row
   * 11, Vanlightly §6.5.3). All records that were acknowledged before this epoch are below its start.
   */
  #mayJoinIsr(member: Member, progress: FollowerProgress, highWatermark: number): boolean {
    return (
      progress.mayJoin &&
      this.#registrations.get(member.brokerId) === member.brokerEpoch &&
      !includesMember(this.#rejected, member) &&
      progress.replicatedOffset >= highWatermark &&
      progress.replicatedOffset >= this.leadership.epochStartOffset
    );
  }

  /**
   * KIP-966: a member that leaves the ISR remains eligible if the ISR is then below `min.insync.replicas`, because the
   * high watermark stops advancing. Once the ISR is large enough again, replicas outside it are no longer needed as
   * leader and are no longer complete. While the leader waits for a second copy, that member has the only other one.
   */
  #eligibleBeside(isr: readonly Member[], nowMs: number): readonly Member[] {
    if (isr.length >= this.minInSync && this.#secondCopies(isr, nowMs).length === 0) return [];
    const candidates = [...this.#inSync.eligible];
    for (const member of this.#inSync.committed) {
      if (!includesMember(candidates, member)) candidates.push(member);
    }
    return candidates.filter((m) => this.#replicas.includes(m.brokerId) && !isr.some((i) => i.brokerId === m.brokerId));
  }
}

export function haveSameMembers(a: readonly Member[], b: readonly Member[]): boolean {
  return a.length === b.length && a.every((member) => includesMember(b, member));
}
