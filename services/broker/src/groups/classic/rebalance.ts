import type { GroupMetadataValue } from '../records/group-metadata-value.ts';
import { Generation } from './generation.ts';
import type { GroupContext, GroupError, GroupState, Joined, Synced, Written } from './group-types.ts';
import { InitialDelay } from './initial-delay.ts';
import { electProtocol, type Member, noBytes, restoredMember } from './member.ts';
import type { Membership } from './membership.ts';
import type { NextDeadline } from './next-deadline.ts';
import type { Outbox } from './outbox.ts';

const never = Number.POSITIVE_INFINITY;

/** Parts of the group that the rebalance uses and changes. */
export interface RebalanceParts {
  readonly context: GroupContext;
  readonly members: Membership;
  /** Member ids that were issued and have not joined yet. The rebalance waits for them. */
  readonly pendingIds: ReadonlyMap<string, unknown>;
  readonly out: Outbox;
  readonly deadline: NextDeadline;
}

/**
 * The rebalances of a classic group. Each rebalance creates a new generation.
 *
 * A generation is in the log before any member learns of it (G2, G8, row 52):
 * 1. When all members have joined, the generation number is incremented. The generation is written with its members as
 *    a reservation, without a leader or assignments.
 * 2. When the reservation is replicated, the JoinGroup responses are sent. A generation number is therefore never
 *    reused, and a replaced static member stays fenced under the next coordinator.
 * 3. When the leader's SyncGroup arrives, the generation is written again with the assignments.
 * 4. When that record is replicated, the SyncGroup responses are sent.
 *
 * A member that joins or leaves between steps 1 and 2 starts the next rebalance, and members that are still waiting in
 * JoinGroup have already joined it. Between steps 3 and 4, the waiting members receive REBALANCE_IN_PROGRESS instead. A
 * write that is not known to be replicated counts as failed, and the members retry with a higher generation.
 */
export class Rebalance {
  readonly generation = new Generation();
  readonly #context: GroupContext;
  readonly #members: Membership;
  readonly #pendingIds: ReadonlyMap<string, unknown>;
  readonly #out: Outbox;
  readonly #deadline: NextDeadline;
  #state: GroupState = 'Empty';
  /** End of the current JoinGroup phase. */
  #joinDeadlineMs: number = never;
  /** Delays the first rebalance of a group for consumers that start together. Undefined in other rebalances. */
  #initialDelay: InitialDelay | undefined;
  #syncDeadlineMs: number = never;
  /** Writes that the group waits for: the ticket of the reservation, and the assignments. */
  #reserving: number | undefined;
  #assigning: { readonly ticket: number; readonly assignments: ReadonlyMap<string, Uint8Array> } | undefined;
  /** Maps each write that fences a static member's previous id to the new id, whose JoinGroup waits for the write. */
  readonly #fencing = new Map<number, string>();

  constructor(parts: RebalanceParts) {
    this.#context = parts.context;
    this.#members = parts.members;
    this.#pendingIds = parts.pendingIds;
    this.#out = parts.out;
    this.#deadline = parts.deadline;
  }

  /** Restores the generation from the log. If the generation was only reserved, its members must rejoin. */
  restore(value: GroupMetadataValue, nowMs: number): void {
    this.generation.protocolType = value.protocolType;
    this.generation.number = value.generation;
    this.generation.protocol = value.protocol ?? undefined;
    for (const one of value.members) this.#members.add(restoredMember(one, value.protocol, nowMs));
    if (value.members.length === 0) return;
    if (value.leader !== null && this.#members.find(value.leader) !== undefined) {
      this.generation.leader = value.leader;
      this.#state = 'Stable';
    } else {
      this.#state = 'PreparingRebalance';
      this.#joinDeadlineMs = nowMs + this.#members.rebalanceTimeoutMs;
    }
  }

  get state(): GroupState {
    return this.#state;
  }

  /** The generation is being written, and no member has learned of it. */
  get isReserving(): boolean {
    return this.#reserving !== undefined;
  }

  get nextDeadlineMs(): number {
    const nextMs = Math.min(this.#syncDeadlineMs, this.#initialDelay?.untilMs ?? never);
    return this.#state === 'PreparingRebalance' ? Math.min(nextMs, this.#joinDeadlineMs) : nextMs;
  }

  // Joining.

  memberAdded(): void {
    this.#initialDelay?.memberAdded();
  }

  /** A member has joined or left. */
  membersChanged(nowMs: number): void {
    if (this.#state === 'PreparingRebalance') this.tryCompleteJoin(nowMs);
    else this.prepareRebalance(nowMs);
  }

  prepareRebalance(nowMs: number): void {
    const isFirst = this.#state === 'Empty';
    // Members that wait for an assignment of the abandoned generation join the next one.
    for (const member of this.#members) this.#out.refuseSyncOf(member, 'REBALANCE_IN_PROGRESS');
    this.#assigning = undefined;
    this.#reserving = undefined;
    this.#fencing.clear();
    this.#syncDeadlineMs = never;
    this.#state = 'PreparingRebalance';
    this.#joinDeadlineMs = this.#deadline.by(nowMs + this.#members.rebalanceTimeoutMs);
    const { initialRebalanceDelayMs } = this.#context.settings;
    if (isFirst && initialRebalanceDelayMs > 0) {
      this.#initialDelay = new InitialDelay(initialRebalanceDelayMs, this.#members.rebalanceTimeoutMs, nowMs);
      this.#deadline.by(this.#initialDelay.untilMs);
    }
    this.tryCompleteJoin(nowMs);
  }

  tryCompleteJoin(nowMs: number): void {
    if (this.#state !== 'PreparingRebalance' || this.#initialDelay !== undefined || this.#pendingIds.size > 0) return;
    for (const { joinToken } of this.#members) if (joinToken === undefined) return;
    this.#completeJoin(nowMs);
  }

  #completeJoin(nowMs: number): void {
    this.#initialDelay = undefined;
    for (const member of [...this.#members]) {
      if (member.joinToken === undefined && member.instanceId === '') this.remove(member);
    }
    const joined = [...this.#members].filter(({ joinToken }) => joinToken !== undefined);
    if (this.#members.size > 0 && joined.length === 0) {
      // Only absent static members remain until their sessions expire, and none of them can be the leader.
      this.#joinDeadlineMs = this.#deadline.by(nowMs + this.#members.rebalanceTimeoutMs);
      return;
    }
    this.#joinDeadlineMs = never;
    this.generation.number++;
    if (this.#members.size === 0) {
      this.#becomeEmpty();
      return;
    }
    if (!joined.some(({ id }) => id === this.generation.leader)) this.generation.leader = joined[0]?.id;
    // Every JoinGroup was checked against all members, including absent static members, so a common protocol normally
    // exists.
    this.generation.protocol = electProtocol([...this.#members]) ?? electProtocol(joined);
    this.#state = 'CompletingRebalance';
    for (const member of this.#members) member.assignment = noBytes;
    this.#reserving = this.#out.write(this.#value(undefined));
  }

  #becomeEmpty(): void {
    this.#state = 'Empty';
    this.generation.protocol = undefined;
    this.generation.leader = undefined;
    this.#out.write(this.#value(undefined));
  }

  #generationReserved(failure: GroupError | undefined, nowMs: number): void {
    this.#reserving = undefined;
    const joined = [...this.#members].filter(({ joinToken }) => joinToken !== undefined);
    if (failure !== undefined) {
      this.#reservationFailed(joined, failure, nowMs);
      return;
    }
    for (const member of joined) {
      this.#out.answerJoinOf(member, this.joined(member));
      member.isSyncPending = true;
      member.isNew = false;
      this.#deadline.extendSession(member, nowMs);
    }
    this.#syncDeadlineMs = this.#deadline.by(nowMs + this.#members.rebalanceTimeoutMs);
  }

  /**
   * If the combined metadata is too large for one record, the members are removed, because they would otherwise rejoin
   * with the same metadata forever.
   */
  #reservationFailed(joined: readonly Member[], failure: GroupError, nowMs: number): void {
    this.#state = 'PreparingRebalance';
    this.#joinDeadlineMs = this.#deadline.by(nowMs + this.#members.rebalanceTimeoutMs);
    for (const member of joined) {
      this.#out.answerJoinOf(member, { ok: false, error: failure });
      this.#deadline.extendSession(member, nowMs);
      if (failure === 'MESSAGE_TOO_LARGE') this.remove(member);
    }
    if (this.#members.size === 0) this.#completeJoin(nowMs);
  }

  // Assignments.

  /**
   * Stores the leader's assignments and ignores a second SyncGroup from the leader. Assignments for unknown members are
   * dropped, and members without an assignment receive no partitions.
   */
  assign(assignments: ReadonlyMap<string, Uint8Array>): void {
    if (this.#assigning !== undefined) return;
    const known = new Map([...assignments].filter(([id]) => this.#members.find(id) !== undefined));
    this.#assigning = { ticket: this.#out.write(this.#value(known)), assignments: known };
  }

  #assignmentsWritten(failure: GroupError | undefined, nowMs: number): void {
    const assignments = this.#assigning?.assignments ?? new Map<string, Uint8Array>();
    this.#assigning = undefined;
    if (failure !== undefined) {
      for (const member of this.#members) this.#out.refuseSyncOf(member, failure);
      this.prepareRebalance(nowMs);
      return;
    }
    this.#state = 'Stable';
    for (const member of this.#members) {
      member.assignment = assignments.get(member.id) ?? noBytes;
      if (member.syncToken === undefined) continue;
      this.#out.answerSync(member.syncToken, this.synced(member));
      member.syncToken = undefined;
      this.#deadline.extendSession(member, nowMs);
    }
  }

  /** Reports the result of a write. Tickets of an abandoned rebalance are ignored. */
  written(ticket: number, outcome: Written, nowMs: number): void {
    if (this.#state === 'Dead') return;
    const failure = failureOf[outcome];
    if (ticket === this.#reserving) this.#generationReserved(failure, nowMs);
    else if (ticket === this.#assigning?.ticket) this.#assignmentsWritten(failure, nowMs);
    else this.#fenced(ticket, failure);
  }

  #fenced(ticket: number, failure: GroupError | undefined): void {
    const member = this.#members.find(this.#fencing.get(ticket) ?? '');
    this.#fencing.delete(ticket);
    if (member === undefined || this.#state !== 'Stable') return;
    const answer = failure === undefined ? this.joined(member) : ({ ok: false, error: failure } as const);
    this.#out.answerJoinOf(member, answer);
  }

  // Time.

  /** Returns members that have received a generation and did not send SyncGroup in time. */
  tick(nowMs: number): readonly Member[] {
    if (this.#initialDelay?.isOver(nowMs)) this.#initialDelay = undefined;
    this.tryCompleteJoin(nowMs);
    if (this.#state === 'PreparingRebalance' && this.#joinDeadlineMs <= nowMs) this.#completeJoin(nowMs);
    if (this.#syncDeadlineMs > nowMs) return [];
    this.#syncDeadlineMs = never;
    return [...this.#members].filter(({ isSyncPending }) => isSyncPending);
  }

  // Closing.

  /** All later events are ignored. */
  end(): void {
    this.#state = 'Dead';
  }

  remove(member: Member): void {
    this.#members.remove(member);
    if (this.generation.leader === member.id) this.generation.leader = undefined;
  }

  /**
   * Rewrites the stable generation because one of its members has a new id. The JoinGroup response is sent when the log
   * no longer contains the previous id.
   */
  fence(memberId: string): void {
    const assignments = new Map([...this.#members].map(({ id, assignment }) => [id, assignment]));
    this.#fencing.set(this.#out.write(this.#value(assignments)), memberId);
  }

  /** If `assignments` is undefined, the value is a reservation. */
  #value(assignments: ReadonlyMap<string, Uint8Array> | undefined): GroupMetadataValue {
    return this.generation.value(this.#members, assignments, this.#context.wallMs());
  }

  joined(member: Member): Joined {
    return this.generation.joined(member, this.#members, this.#state === 'Stable');
  }

  synced(member: Member): Synced {
    return this.generation.synced(member);
  }
}

const failureOf = {
  committed: undefined,
  unknown: 'COORDINATOR_NOT_AVAILABLE',
  'too-large': 'MESSAGE_TOO_LARGE',
} as const;
