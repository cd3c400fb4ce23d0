import { consumerProtocolType, errorCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { sleep, type Timer } from '@naru/runtime';
import type { Cluster } from '../../cluster/cluster.ts';
import type { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import type { ConsumerConfig } from '../../config.ts';
import { DisconnectError, type KafkaError, NetworkError } from '../../errors.ts';
import { errorFromCode } from '../../errors-from-wire.ts';
import type { GroupMembership, MemberIdentity } from './group-host.ts';
import { joinProblemOptions } from './join-problems.ts';

/** A join waits for the other members, so it is not overdue before this time. */
const usualJoinMs = 1_500;

/** An allowance for network delay. The broker responds to a join within the rebalance timeout. */
const joinGraceMs = 5_000;
/**
 * A new group waits for the brokers' `group.initial.rebalance.delay.ms`, 3 s by default, and once more if a second
 * member has joined meanwhile.
 */
const joinNormalMs = 7_000;
/**
 * A heartbeat waits at the coordinator for up to the session timeout divided by this number, so that two late responses
 * do not expire the session.
 */
const waitsPerSession = 6;
/** Time limit for leaving the group. If it fails, the session timeout removes the member later. */
const leaveTimeoutMs = 5_000;

/** The parameters of a join, which are recomputed for every attempt. */
export interface JoinPlan {
  readonly protocols: readonly { readonly name: string; readonly metadata: Uint8Array }[];
  readonly reason: string;
  /** Called if the member is the leader. Returns the assignments of all members. */
  assign(
    protocolName: string,
    members: readonly groups.JoinedMember[],
  ): Promise<readonly { readonly memberId: string; readonly assignment: Uint8Array }[]>;
  /** Called instead of `assign` when a static leader has rejoined and the assignment is unchanged (KIP-814). */
  resumeLeading?(members: readonly groups.JoinedMember[]): Promise<unknown>;
}

export type JoinOutcome =
  | {
      readonly kind: 'joined';
      readonly protocolName: string;
      readonly isLeader: boolean;
      readonly assignment: Uint8Array;
    }
  /** The coordinator has removed the member, and its partitions belong to other members. */
  | { readonly kind: 'lost' };

export interface ClassicMembershipParts {
  readonly link: CoordinatorLink;
  /** Milliseconds since the application's last activity in poll. */
  readonly sincePollMs: () => number;
  /** Called when the member must rejoin the group. */
  readonly onRejoin: (reason: string) => void;
  /** Called when the membership ends, also during a join. */
  readonly onLost?: () => void;
  /** The default is that of consumers. */
  readonly protocolType?: string;
  /** Returns the member's description of itself, which is sent with each heartbeat. */
  readonly report?: (() => string) | undefined;
}

/**
 * The member's side of Kafka's classic group protocol: join, sync, heartbeats and leave. Retriable errors are retried
 * indefinitely. This class does not handle partitions. It calls `onRejoin` when the member must rejoin, and sets
 * `isLost` when the member was removed and must first revoke its partitions.
 *
 * A timer sends the heartbeats independently of the application. They stop in two cases. If the application has not
 * polled for `max.poll.interval.ms`, the member leaves, so that other members can take over its partitions. If no
 * heartbeat has received a response for `session.timeout.ms`, the coordinator has removed the member or is about to.
 * The member measures this time from when it sent the last acknowledged heartbeat, so its session expires earlier than
 * at the coordinator (G1).
 */
export class ClassicMembership implements GroupMembership {
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #link: CoordinatorLink;
  readonly #onRejoin: (reason: string) => void;
  readonly #onLost: (() => void) | undefined;
  readonly #report: (() => string) | undefined;
  readonly #protocolType: string;
  readonly #sincePollMs: () => number;
  readonly #closing = new AbortController();
  /** Cancels the current join when the membership that it is based on has ended. */
  #joining: AbortController | undefined;
  #memberId = '';
  #generation = -1;
  #isAwaitingGeneration = false;
  #isLost = false;
  #isEnding = false;
  #fatal: KafkaError | undefined;
  #timer: Timer | undefined;
  /** The epoch of the heartbeat in flight. */
  #pendingHeartbeatEpoch: number | undefined;
  #failedHeartbeats = 0;
  #aliveAtMs = 0;
  #life = 0;
  /** Incremented by every join and loss, so that responses to older heartbeats are ignored. */
  #epoch = 0;

  constructor(cluster: Cluster, config: ConsumerConfig, parts: ClassicMembershipParts) {
    this.#cluster = cluster;
    this.#config = config;
    this.#link = parts.link;
    this.#onRejoin = parts.onRejoin;
    this.#report = parts.report;
    this.#onLost = parts.onLost;
    this.#protocolType = parts.protocolType ?? consumerProtocolType;
    this.#sincePollMs = parts.sincePollMs;
  }

  get identity(): MemberIdentity {
    return {
      memberId: this.#memberId,
      groupInstanceId: this.#config['group.instance.id'],
      generation: this.#generation,
      life: this.#life,
    };
  }

  /** Whether the coordinator has removed the member. `forgetLoss` resets the flag after the partitions were revoked. */
  get isLost(): boolean {
    return this.#isLost;
  }

  /** Set when another instance has taken over the `group.instance.id`. This consumer must then never rejoin. */
  get fatal(): KafkaError | undefined {
    return this.#fatal;
  }

  /**
   * Ends the membership if its session must have expired at the coordinator. Called before the membership is relied on,
   * because a process that was frozen may run the caller before its timers.
   */
  checkSession(): void {
    const isExpired = this.#generation >= 0 && this.sinceHeartbeatMs > this.#config['session.timeout.ms'];
    if (isExpired) this.lose('the coordinator has not responded within session.timeout.ms');
  }

  /** Milliseconds since the last heartbeat that the coordinator is known to have received. */
  get sinceHeartbeatMs(): number {
    return this.#cluster.nowMs() - this.#aliveAtMs;
  }

  forgetLoss(): void {
    this.#isLost = false;
  }

  /** Joins and waits for the assignment. Fails only with errors that are not retriable, or when closed. */
  async join(plan: () => JoinPlan): Promise<JoinOutcome> {
    const joining = new AbortController();
    if (this.#closing.signal.aborted) joining.abort(this.#closing.signal.reason);
    this.#joining = joining;
    this.#watchSession();
    try {
      for (let attempt = 1; ; attempt++) {
        this.#awaitMembers();
        let failure: KafkaError | undefined;
        const outcome = await this.#joinOnce(plan(), attempt).catch((error: KafkaError) => {
          if (this.#isEnding || this.#closing.signal.aborted) throw error;
          if (joining.signal.aborted) return 'again' as const;
          if (!error.retriable) throw error;
          this.#onJoinFailed(error);
          failure = error;
          return 'again' as const;
        });
        if (this.#isLost) return { kind: 'lost' };
        if (outcome === 'at-once') continue;
        if (outcome !== 'again') return outcome;
        const { signal } = this.#callOptions(0);
        await sleep(this.#cluster.runtime.timers, this.#cluster.retryPauseMs(attempt, failure), signal).catch(
          () => undefined,
        );
        if (this.#isEnding || this.#closing.signal.aborted) throw signal.reason;
        if (this.#isLost) return { kind: 'lost' };
      }
    } finally {
      this.#joining = undefined;
      this.#cluster.problems.clear('join');
      this.#cluster.problems.clear('members');
    }
  }

  #awaitMembers(): void {
    const text = `group ${this.#config['group.id']} is rebalancing: waiting for all members to join, up to session.timeout.ms for a member that has failed`;
    // While there is no coordinator, the member is not waiting for other members.
    this.#cluster.problems.report('members', () => (this.#link.nodeId < 0 ? undefined : text), {
      expiryMs: Number.POSITIVE_INFINITY,
      logAfterMs: joinNormalMs,
    });
  }

  #onJoinFailed(error: KafkaError): void {
    const group = this.#config['group.id'];
    this.#cluster.logger.debug({ err: error, group }, 'retrying to join the group');
    // An unreachable cluster is reported as a separate problem.
    const problem = error instanceof NetworkError ? undefined : `cannot join group ${group} yet: ${error.message}`;
    this.#cluster.problems.report('join', () => problem, joinProblemOptions(error));
    // The wait for other members begins only when a coordinator has accepted the request.
    this.#cluster.problems.clear('members');
  }

  /** Handles a membership-related error code from an offset commit or offset fetch. */
  onGroupError(code: number, identity: MemberIdentity): void {
    if (identity.generation !== this.#generation || identity.memberId !== this.#memberId) return;
    // The response to a commit can overtake the JoinGroup response that has the new generation.
    if (code === errorCodes.ILLEGAL_GENERATION && this.#isAwaitingGeneration) return;
    if (code === errorCodes.REBALANCE_IN_PROGRESS) this.#requestRejoin('the group is rebalancing');
    else if (code === errorCodes.FENCED_INSTANCE_ID) this.#fence();
    else if (code === errorCodes.UNKNOWN_MEMBER_ID || code === errorCodes.ILLEGAL_GENERATION) {
      // OffsetFetch carries no instance id, so a static member that was replaced also receives this code. The member
      // keeps its id, so that the join can distinguish the two cases. Without the id, the member would replace its
      // successor.
      if (code === errorCodes.UNKNOWN_MEMBER_ID && identity.groupInstanceId === '') this.#memberId = '';
      this.lose('the group has removed this member');
    }
  }

  /**
   * Leaves the group. Static members send no request, so that they regain their partitions after a restart (KIP-345).
   */
  async leave(reason: string, timeoutMs = leaveTimeoutMs): Promise<void> {
    const { memberId, groupInstanceId } = this.identity;
    const isDynamicMember = memberId !== '' && groupInstanceId === '';
    this.#stopHeartbeats();
    this.#epoch++;
    this.#generation = -1;
    this.#memberId = '';
    if (!isDynamicMember || timeoutMs <= 0) return;
    const members = [{ memberId, groupInstanceId: '', reason }];
    const request = { groupId: this.#config['group.id'], members };
    try {
      await this.#link.call(groupMethods.leaveGroup, request, { timeoutMs: Math.min(leaveTimeoutMs, timeoutMs) });
    } catch (error) {
      this.#cluster.logger.debug({ err: error }, 'leaving the group was not confirmed');
    }
  }

  /** Cancels a join. Heartbeats continue, because the member owns its partitions until it has revoked them. */
  stopJoining(reason: KafkaError): void {
    this.#isEnding = true;
    this.#joining?.abort(reason);
  }

  /** Stops sending requests. */
  close(reason: KafkaError): void {
    this.#closing.abort(reason);
    this.#joining?.abort(reason);
    this.#stopHeartbeats();
  }

  /** Ends the membership. The member's partitions now belong to other members. */
  lose(reason: string): void {
    this.#stopHeartbeats();
    this.#epoch++;
    this.#life++;
    this.#generation = -1;
    this.#isLost = true;
    this.#joining?.abort(new DisconnectError(reason));
    this.#cluster.logger.warn({ group: this.#config['group.id'], reason }, 'no longer a member of the group');
    this.#onLost?.();
    this.#requestRejoin(reason);
  }

  async #joinOnce(plan: JoinPlan, attempt: number): Promise<JoinOutcome | 'again' | 'at-once'> {
    const { config } = this.#cluster;
    const timeoutMs = this.#rebalanceTimeoutMs() + joinGraceMs;
    const sentAtMs = this.#cluster.nowMs();
    const request = {
      groupId: this.#config['group.id'],
      sessionTimeoutMs: this.#config['session.timeout.ms'],
      rebalanceTimeoutMs: this.#rebalanceTimeoutMs(),
      memberId: this.#memberId,
      groupInstanceId: this.#config['group.instance.id'],
      protocolType: this.#protocolType,
      protocols: [...plan.protocols],
      clientId: config['client.id'],
      reason: attempt === 1 ? plan.reason : `${plan.reason} (attempt ${attempt})`,
      admitWithoutMemberId: false,
    };
    const options = this.#callOptions(timeoutMs);
    this.#isAwaitingGeneration = true;
    let response: groups.JoinGroupResponse;
    try {
      response = await this.#link.call(groupMethods.joinGroup, request, { ...options, heldMs: usualJoinMs });
    } finally {
      this.#isAwaitingGeneration = false;
    }
    // The response arrived at the same time as the membership ended, and the end was handled first.
    if (options.signal.aborted) throw options.signal.reason;
    switch (response.errorCode) {
      case errorCodes.NONE:
        this.#memberId = response.memberId;
        this.#begin(response.generationId, sentAtMs);
        return this.#sync(plan, response);
      case errorCodes.MEMBER_ID_REQUIRED:
        this.#memberId = response.memberId;
        this.#cluster.problems.clear('join');
        return 'at-once';
      case errorCodes.UNKNOWN_MEMBER_ID:
        return this.#onUnknownMember();
      case errorCodes.REBALANCE_IN_PROGRESS:
        return 'again';
      case errorCodes.FENCED_INSTANCE_ID:
        throw this.#fence();
      default:
        throw errorFromCode(response.errorCode, response.errorMessage);
    }
  }

  async #sync(plan: JoinPlan, joined: groups.JoinGroupResponse): Promise<JoinOutcome | 'again' | 'at-once'> {
    const isLeader = joined.leader === joined.memberId;
    if (isLeader && joined.skipAssignment) await plan.resumeLeading?.(joined.members);
    const assignments =
      isLeader && !joined.skipAssignment ? await plan.assign(joined.protocolName, joined.members) : [];
    const request = {
      groupId: this.#config['group.id'],
      generationId: joined.generationId,
      memberId: joined.memberId,
      groupInstanceId: this.#config['group.instance.id'],
      protocolType: this.#protocolType,
      protocolName: joined.protocolName,
      assignments: [...assignments],
    };
    const timeoutMs = this.#rebalanceTimeoutMs() + joinGraceMs;
    const response = await this.#link.call(groupMethods.syncGroup, request, this.#callOptions(timeoutMs));
    switch (response.errorCode) {
      case errorCodes.NONE:
        // A heartbeat may have ended the membership meanwhile.
        if (this.#generation !== joined.generationId) return { kind: 'lost' };
        return { kind: 'joined', protocolName: joined.protocolName, isLeader, assignment: response.assignment };
      case errorCodes.REBALANCE_IN_PROGRESS:
        this.#watchSession();
        return 'at-once';
      case errorCodes.UNKNOWN_MEMBER_ID:
        return this.#onUnknownMember();
      case errorCodes.ILLEGAL_GENERATION:
        this.lose('the group has a newer generation');
        return { kind: 'lost' };
      case errorCodes.FENCED_INSTANCE_ID:
        throw this.#fence();
      default:
        throw errorFromCode(response.errorCode, response.errorMessage);
    }
  }

  #onUnknownMember(): JoinOutcome | 'at-once' {
    this.#memberId = '';
    // A member that has only received its id in the handshake owns no partitions.
    if (this.#generation < 0) return 'at-once';
    this.lose('the coordinator does not know this member');
    return { kind: 'lost' };
  }

  #fence(): KafkaError {
    const error = errorFromCode(
      errorCodes.FENCED_INSTANCE_ID,
      `another member took over group.instance.id ${this.#config['group.instance.id']}`,
    );
    this.#fatal = error;
    this.lose('another member took over the instance id');
    return error;
  }

  #callOptions(timeoutMs: number): {
    timeoutMs: number;
    signal: AbortSignal;
    onAlive: (askedAtMs: number) => void;
  } {
    const epoch = this.#epoch;
    const onAlive = (askedAtMs: number): void => {
      if (epoch === this.#epoch) this.#aliveAtMs = Math.max(this.#aliveAtMs, askedAtMs);
    };
    const { signal } = this.#joining ?? this.#closing;
    return { timeoutMs, signal, onAlive };
  }

  #rebalanceTimeoutMs(): number {
    const own = this.#config['rebalance.timeout.ms'];
    return own < 0 ? this.#config['max.poll.interval.ms'] : own;
  }

  #requestRejoin(reason: string): void {
    if (this.#joining === undefined) this.#onRejoin(reason);
  }

  // ---- heartbeats

  #begin(generation: number, sentAtMs: number): void {
    this.#epoch++;
    this.#generation = generation;
    this.#isLost = false;
    // The session at the coordinator started later, with the response. Checks during a long wait also extend the
    // session.
    this.#aliveAtMs = Math.max(this.#aliveAtMs, sentAtMs);
    this.#failedHeartbeats = 0;
    // Sent immediately, so that the member learns of the next rebalance when it starts.
    this.#schedule(1);
  }

  /**
   * No heartbeats are sent during a join, but a cooperative member keeps its partitions only while the coordinator is
   * reachable.
   */
  #watchSession(): void {
    this.#stopHeartbeats();
    if (this.#generation < 0) return;
    const leftMs = this.#aliveAtMs + this.#config['session.timeout.ms'] - this.#cluster.nowMs();
    this.#timer = this.#cluster.runtime.timers.after(Math.max(1, leftMs + 1), () => {
      this.checkSession();
      if (this.#generation >= 0) this.#watchSession();
    });
  }

  #schedule(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#cluster.runtime.timers.after(delayMs, () => this.#onHeartbeatDue());
  }

  #stopHeartbeats(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #onHeartbeatDue(): void {
    const config = this.#config;
    if (this.#sincePollMs() > config['max.poll.interval.ms']) {
      this.#onPollTimeout();
      return;
    }
    this.checkSession();
    if (this.#generation < 0) return;
    if (this.#pendingHeartbeatEpoch !== this.#epoch) void this.#sendHeartbeat(this.#epoch);
    const untilExpiryMs = this.#aliveAtMs + config['session.timeout.ms'] - this.#cluster.nowMs() + 1;
    const pauseMs =
      this.#failedHeartbeats === 0
        ? config['heartbeat.interval.ms']
        : this.#cluster.retryPauseMs(this.#failedHeartbeats);
    this.#schedule(Math.max(1, Math.min(pauseMs, untilExpiryMs)));
  }

  #onPollTimeout(): void {
    const reason = 'the application has not polled for max.poll.interval.ms';
    void this.leave(reason);
    this.lose(reason);
  }

  async #sendHeartbeat(epoch: number): Promise<void> {
    const { memberId, groupInstanceId, generation } = this.identity;
    // The coordinator delays its response for up to this time, so that it can report a rebalance as soon as one starts.
    const maxWaitMs = Math.floor(
      Math.min(this.#config['heartbeat.interval.ms'], this.#config['session.timeout.ms'] / waitsPerSession),
    );
    const claim = { groupId: this.#config['group.id'], generationId: generation, memberId, groupInstanceId };
    const sentAtMs = this.#cluster.nowMs();
    // Two or three attempts fit into a session.
    const timeoutMs = Math.min(this.#cluster.config['request.timeout.ms'], this.#config['session.timeout.ms'] / 3);
    this.#pendingHeartbeatEpoch = epoch;
    try {
      // Only the response to a heartbeat proves that the coordinator received it. A check of the coordinator during the
      // wait does not extend the session.
      const { signal } = this.#callOptions(timeoutMs);
      const request = { ...claim, maxWaitMs, report: this.#report?.() };
      const response = await this.#link.call(groupMethods.heartbeat, request, { timeoutMs, signal, heldMs: maxWaitMs });
      if (epoch !== this.#epoch) return;
      this.#failedHeartbeats = 0;
      this.#cluster.problems.clear('heartbeat');
      this.#onHeartbeatResponse(response, sentAtMs);
    } catch (error) {
      if (epoch !== this.#epoch || this.#closing.signal.aborted) return;
      this.#failedHeartbeats++;
      this.#cluster.logger.debug({ err: error }, 'heartbeat received no response');
      const problem = `heartbeats to group ${this.#config['group.id']} receive no response: ${(error as Error).message}`;
      this.#cluster.problems.report('heartbeat', () => problem);
      if (this.#timer !== undefined) this.#schedule(this.#cluster.retryPauseMs(this.#failedHeartbeats));
    } finally {
      if (this.#pendingHeartbeatEpoch === epoch) this.#pendingHeartbeatEpoch = undefined;
    }
  }

  #onHeartbeatResponse(response: groups.HeartbeatResponse, sentAtMs: number): void {
    switch (response.errorCode) {
      case errorCodes.NONE:
        this.#aliveAtMs = sentAtMs;
        // The time that the heartbeat waited at the coordinator counts towards the interval.
        this.#schedule(Math.max(1, sentAtMs + this.#config['heartbeat.interval.ms'] - this.#cluster.nowMs()));
        return;
      case errorCodes.REBALANCE_IN_PROGRESS:
        this.#aliveAtMs = sentAtMs;
        this.#requestRejoin('the group is rebalancing');
        return;
      case errorCodes.UNKNOWN_MEMBER_ID:
      case errorCodes.ILLEGAL_GENERATION:
      case errorCodes.FENCED_INSTANCE_ID:
        this.onGroupError(response.errorCode, this.identity);
        return;
      default:
        this.#cluster.logger.warn({ code: response.errorCode }, 'heartbeat was rejected');
    }
  }
}
