import { assert } from '@naru/runtime';
import { includesMember, type Member, type PartitionState } from '../../metadata/partition-state.ts';
import type { IsrProposal, ProposalOutcome } from './isr-proposals.ts';
import {
  type FollowerFetch,
  haveSameMembers,
  LeaderState,
  type Leadership,
  type LogPosition,
  type Registrations,
  type ReplicationRules,
} from './leader-state.ts';

/** The leader that a follower fetches from. */
export interface FollowedLeader {
  readonly leader: number;
  readonly leaderEpoch: number;
}

/** An action that the caller must perform after an event. */
export type Effect =
  /** The high watermark advanced: complete the requests that wait for it. */
  | { readonly kind: 'high-watermark-advanced'; readonly highWatermark: number }
  /** Write this to the coordinators, and pass the result to `proposalCompleted`. */
  | { readonly kind: 'propose-isr'; readonly proposal: IsrProposal; readonly leadership: Leadership }
  /** The committed ISR has changed. */
  | { readonly kind: 'isr-changed'; readonly isr: readonly Member[] }
  /**
   * Resign, because a committed state no longer has this incarnation in its ISR, or because its registration has
   * expired.
   */
  | { readonly kind: 'leadership-lost' };

const nothing: readonly Effect[] = [];

type Role =
  | { readonly kind: 'idle' }
  | { readonly kind: 'leader'; readonly state: LeaderState }
  | { readonly kind: 'follower'; readonly followed: FollowedLeader };

const idle: Role = { kind: 'idle' };

export interface Restored extends LogPosition {
  readonly logStartOffset: number;
  /** The checkpointed high watermark. It may be lower than the actual high watermark. */
  readonly highWatermark: number;
}

/**
 * The state of one replica of one partition: its role, and which records are replicated and committed. The class is
 * synchronous and performs no I/O. It receives events and returns effects. The caller (`local-replica.ts`) owns the
 * log, the clock and the network.
 *
 * ```
 * call or effect                    new role   leader epoch
 * lead(e)                           leader     e is higher than in every earlier role
 * follow(e)                         follower   e is not lower than before, and higher if the replica is leader
 * becomeIdle(), 'leadership-lost'   idle       unchanged
 * ```
 * The calls are allowed in every role. The effect 'leadership-lost' occurs only on a leader.
 *
 * Invariants (tests/invariants.ts):
 * - L3: logStart ≤ HW ≤ LEO, flushed ≤ written ≤ LEO.
 * - R4: a leader's HW never decreases, and advances only with every member of the maximal ISR, in this leader epoch.
 * - R5: a replica's leader epoch never decreases, and it becomes leader of an epoch only once. It may follow another
 *   broker in the same epoch again, for example after it was idle.
 *
 * A follower's HW limits what consumers read. It tracks the leader's responses, and is lowered by a truncation.
 */
export class PartitionStateMachine {
  #role: Role = idle;
  #leaderEpoch = -1;
  #highWatermark: number;
  #logStartOffset: number;
  #logEndOffset: number;
  #writtenOffset: number;
  #flushedOffset: number;
  #rules: ReplicationRules;
  #registrations: Registrations;
  #recalled: readonly number[] = [];
  readonly #isHeld: (() => boolean) | undefined;

  /** While `isHeld` returns true, the high watermark of a leader stays. The next tick makes up for that. */
  constructor(restored: Restored, rules: ReplicationRules, registrations: Registrations, isHeld?: () => boolean) {
    this.#isHeld = isHeld;
    this.#logStartOffset = restored.logStartOffset;
    this.#logEndOffset = restored.logEndOffset;
    this.#writtenOffset = restored.writtenOffset;
    this.#flushedOffset = restored.flushedOffset;
    this.#highWatermark = Math.min(Math.max(restored.highWatermark, restored.logStartOffset), restored.logEndOffset);
    this.#rules = rules;
    this.#registrations = registrations;
    this.#check();
  }

  get role(): Role['kind'] {
    return this.#role.kind;
  }

  /** The epoch of the current or last role; -1 before the first. */
  get leaderEpoch(): number {
    return this.#leaderEpoch;
  }

  get leader(): LeaderState | undefined {
    return this.#role.kind === 'leader' ? this.#role.state : undefined;
  }

  get following(): FollowedLeader | undefined {
    return this.#role.kind === 'follower' ? this.#role.followed : undefined;
  }

  get highWatermark(): number {
    return this.#highWatermark;
  }

  get logStartOffset(): number {
    return this.#logStartOffset;
  }

  get logEndOffset(): number {
    return this.#logEndOffset;
  }

  get writtenOffset(): number {
    return this.#writtenOffset;
  }

  get flushedOffset(): number {
    return this.#flushedOffset;
  }

  /**
   * Until the high watermark reaches the start of the leader's epoch, it may be lower than a high watermark that
   * clients have already seen (row 15). During that time the leader must not return the latest offset.
   */
  get knowsLatestOffset(): boolean {
    if (this.#role.kind !== 'leader') return false;
    const { epochStartOffset, keepsLatestOffset = false } = this.#role.state.leadership;
    return keepsLatestOffset || this.#highWatermark >= epochStartOffset;
  }

  /**
   * Whether this leader has records that supersede a follower's records from `divergingOffset` onwards: either batches
   * from before its election, or records that it has committed itself. Otherwise the leader merely lacks the follower's
   * records (row 67).
   */
  supersedes(divergingOffset = Number.POSITIVE_INFINITY): boolean {
    if (this.#role.kind !== 'leader') return false;
    const { epochStartOffset } = this.#role.state.leadership;
    return divergingOffset < epochStartOffset || this.#highWatermark > epochStartOffset;
  }

  // Roles.

  lead(leadership: Leadership, nowMs: number): readonly Effect[] {
    assert(leadership.state.leaderEpoch > this.#leaderEpoch, 'R5: a replica leads an epoch only once');
    assert(leadership.epochStartOffset === this.#logEndOffset, 'a leader epoch starts at the end of the log');
    this.#leaderEpoch = leadership.state.leaderEpoch;
    this.#role = { kind: 'leader', state: new LeaderState(leadership, this.#rules, this.#registrations, nowMs) };
    return this.#reconsider(nowMs);
  }

  follow(followed: FollowedLeader): void {
    assert(followed.leaderEpoch >= this.#leaderEpoch, 'R5: leader epochs do not decrease');
    assert(
      this.#role.kind !== 'leader' || followed.leaderEpoch > this.#leaderEpoch,
      'R5: a leader does not follow in its own epoch',
    );
    this.#leaderEpoch = followed.leaderEpoch;
    this.#role = { kind: 'follower', followed };
  }

  /**
   * The replica neither leads nor follows, because there is no leader, the log is damaged, or the session has expired.
   */
  becomeIdle(): void {
    this.#role = idle;
  }

  // The local log.

  appended(logEndOffset: number, writtenOffset = logEndOffset): readonly Effect[] {
    assert(logEndOffset >= this.#logEndOffset, 'an append does not shorten the log');
    this.#logEndOffset = logEndOffset;
    this.#writtenOffset = writtenOffset;
    // With `flush.before.ack`, the leader's own log counts for the high watermark only once it is synced.
    return this.#rules.flushBeforeAck ? nothing : this.#advance();
  }

  flushed(flushedOffset: number, writtenOffset = flushedOffset): readonly Effect[] {
    // A sync that started before a truncation may report more than the log has.
    this.#writtenOffset = Math.max(this.#writtenOffset, Math.min(writtenOffset, this.#logEndOffset));
    this.#flushedOffset = Math.max(this.#flushedOffset, Math.min(flushedOffset, this.#logEndOffset));
    return this.#advance();
  }

  /** Called when retention or the leader's log start offset has removed the records below `logStartOffset`. */
  logStartMoved(logStartOffset: number): readonly Effect[] {
    assert(logStartOffset <= this.#logEndOffset, 'L3: the log start is within the log');
    this.#logStartOffset = Math.max(this.#logStartOffset, logStartOffset);
    return this.#logStartOffset > this.#highWatermark ? this.#moveHighWatermark(this.#logStartOffset) : nothing;
  }

  /** A follower truncated its log, or emptied it to restart at `logStartOffset`. */
  truncated(log: Omit<Restored, 'highWatermark'>): void {
    assert(this.#role.kind !== 'leader', 'a leader never truncates');
    this.#logStartOffset = log.logStartOffset;
    this.#logEndOffset = log.logEndOffset;
    this.#writtenOffset = log.writtenOffset;
    this.#flushedOffset = Math.min(log.flushedOffset, log.logEndOffset);
    this.#highWatermark = Math.min(Math.max(this.#highWatermark, log.logStartOffset), log.logEndOffset);
    this.#check();
  }

  // As leader.

  followerFetched(fetch: FollowerFetch, nowMs: number): readonly Effect[] {
    if (this.#role.kind !== 'leader') return nothing;
    const { state } = this.#role;
    if (!state.followerFetched(fetch, this, nowMs)) return nothing;
    const member: Member = { brokerId: fetch.brokerId, brokerEpoch: fetch.brokerEpoch };
    // The hot path: a member of the ISR reports progress, which can only change the high watermark.
    const isProgress = includesMember(state.inSync.committed, member) && !state.mustRecordEpochs(this.#highWatermark);
    return isProgress ? this.#advance() : this.#reconsider(nowMs);
  }

  followerStoppedFetching(brokerId: number): void {
    const progress = this.leader?.progressOf(brokerId);
    if (progress !== undefined) progress.isFetching = false;
  }

  proposalCompleted(
    leadership: Leadership,
    proposal: IsrProposal,
    outcome: ProposalOutcome,
    nowMs: number,
  ): readonly Effect[] {
    // The proposal belongs to an earlier leadership. Its result is already part of the state that this leadership
    // started with.
    if (this.#role.kind !== 'leader' || this.#role.state.leadership !== leadership) return nothing;
    const before = this.#role.state.inSync.committed;
    this.#role.state.proposalCompleted(proposal, outcome, nowMs);
    if (outcome.kind === 'not-registered') {
      this.#role = idle;
      return [{ kind: 'leadership-lost' }];
    }
    return this.#afterIsrChange(before, nowMs);
  }

  /**
   * Called when the metadata shows a newer state of the same leader epoch: either an ISR change by the controller, or a
   * change by this leader whose response has not arrived yet.
   */
  stateObserved(state: PartitionState, version: number, nowMs: number): readonly Effect[] {
    if (this.#role.kind !== 'leader' || state.leaderEpoch !== this.#leaderEpoch) return nothing;
    const leader = this.#role.state;
    if (!includesMember(state.isr, leader.leadership.self)) {
      this.#role = idle;
      return [{ kind: 'leadership-lost' }];
    }
    const before = leader.inSync.committed;
    leader.stateObserved(state, version);
    return this.#afterIsrChange(before, nowMs);
  }

  replicasChanged(replicas: readonly number[], nowMs: number): readonly Effect[] {
    if (this.#role.kind !== 'leader') return nothing;
    this.#role.state.setReplicas(replicas);
    return this.#reconsider(nowMs);
  }

  rulesChanged(rules: ReplicationRules, nowMs: number): readonly Effect[] {
    this.#rules = rules;
    if (this.#role.kind !== 'leader') return nothing;
    this.#role.state.setRules(rules);
    return this.#reconsider(nowMs);
  }

  registrationsChanged(
    registrations: Registrations,
    nowMs: number,
    recalled: readonly number[] = [],
  ): readonly Effect[] {
    this.#registrations = registrations;
    this.#recalled = recalled;
    if (this.#role.kind !== 'leader') return nothing;
    this.#role.state.setRegistrations(registrations);
    return this.#reconsider(nowMs);
  }

  /** Removes lagging followers from the ISR, and retries proposals with an unknown outcome. */
  tick(nowMs: number): readonly Effect[] {
    return this.#role.kind === 'leader' ? this.#reconsider(nowMs) : nothing;
  }

  // As follower.

  /** The leader's high watermark may be beyond this replica's log end, or lower than this replica's high watermark. */
  leaderResponded(leaderHighWatermark: number): readonly Effect[] {
    const known = Math.min(leaderHighWatermark, this.#logEndOffset);
    return known > this.#highWatermark ? this.#moveHighWatermark(known) : nothing;
  }

  #afterIsrChange(before: readonly Member[], nowMs: number): readonly Effect[] {
    const leader = this.leader;
    if (leader === undefined || haveSameMembers(leader.inSync.committed, before)) return this.#reconsider(nowMs);
    return [{ kind: 'isr-changed', isr: leader.inSync.committed }, ...this.#reconsider(nowMs)];
  }

  /** The high watermark comes first, because joining the ISR depends on it. */
  #reconsider(nowMs: number): readonly Effect[] {
    this.leader?.awaitRecalled(this.#recalled, nowMs);
    const effects = this.#advance();
    const leader = this.leader;
    if (leader === undefined) return effects;
    const proposal = leader.proposeIsr(this, this.#highWatermark, nowMs);
    if (proposal === undefined) return effects;
    return [...effects, { kind: 'propose-isr', proposal, leadership: leader.leadership }];
  }

  #advance(): readonly Effect[] {
    if (this.#role.kind !== 'leader') return nothing;
    const replicated = this.#role.state.committableOffset(this);
    if (replicated === undefined || replicated <= this.#highWatermark) return nothing;
    if (this.#isHeld?.()) return nothing;
    return this.#moveHighWatermark(replicated);
  }

  #moveHighWatermark(to: number): readonly Effect[] {
    assert(to > this.#highWatermark, 'R4: the high watermark only grows');
    this.#highWatermark = to;
    this.#check();
    return [{ kind: 'high-watermark-advanced', highWatermark: to }];
  }

  #check(): void {
    const isOrdered =
      this.#logStartOffset <= this.#highWatermark &&
      this.#highWatermark <= this.#logEndOffset &&
      this.#flushedOffset <= this.#writtenOffset &&
      this.#writtenOffset <= this.#logEndOffset;
    if (!isOrdered) assert(false, `L3: ${this.#logStartOffset} ≤ ${this.#highWatermark} ≤ ${this.#logEndOffset}`);
  }
}
