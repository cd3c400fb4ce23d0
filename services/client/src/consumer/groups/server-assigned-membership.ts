import { errorCodes } from '@naru/kafka-protocol';
import { randomUuid, sleep, type Timer } from '@naru/runtime';
import type { Cluster } from '../../cluster/cluster.ts';
import type { ConsumerConfig } from '../../config.ts';
import {
  DisconnectError,
  InconsistentGroupProtocolError,
  type KafkaError,
  NetworkError,
  UnreleasedInstanceIdError,
} from '../../errors.ts';
import { errorFromCode, errorFromRpc } from '../../errors-from-wire.ts';
import type { GroupMembership, MemberIdentity } from './group-host.ts';
import { type HeartbeatFields, type HeartbeatResponse, type Heartbeats, joinEpoch } from './heartbeats.ts';
import { joinProblemOptions } from './join-problems.ts';

export interface ServerAssignedMembershipParts {
  readonly heartbeats: Heartbeats;
  /** Milliseconds since the application's last activity in poll. */
  readonly sincePollMs: () => number;
  /** Called when the target assignment or `isLost` has changed. */
  readonly onChange: () => void;
}

const leaveEpoch = -1;
const temporaryLeaveEpoch = -2;
/** Kafka's defaults, until the coordinator returns its values. */
const sessionTimeoutMs = 45_000;
const heartbeatIntervalMs = 5_000;
/**
 * A heartbeat waits at the coordinator for up to the session timeout divided by this number. The client waits twice as
 * long for the response.
 */
const waitsPerSession = 6;
const leaveTimeoutMs = 5_000;

/**
 * The member's side of KIP-848 and KIP-1071. Heartbeats are the only requests. They carry the member's whole state, and
 * their responses contain the target assignment. One heartbeat is in flight at a time, and it waits at the coordinator
 * for a change. This class does not assign or revoke partitions. The rebalancer does so, and then requests an immediate
 * heartbeat (`requestHeartbeat`).
 *
 * The client generates a new member id for each membership (KIP-1082), so that a join whose response was lost does not
 * leave a second member in the group.
 */
export class ServerAssignedMembership implements GroupMembership {
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #parts: ServerAssignedMembershipParts;
  /** Set when no more requests may be sent. */
  #closed: KafkaError | undefined;
  /** Cancels the current wait, which is either for a heartbeat response or for the next heartbeat. */
  #waiting: AbortController | undefined;
  #isHeartbeatRequested = false;
  #isEnding = false;
  #memberId = '';
  /** 0 outside of the group. */
  #epoch = joinEpoch;
  #life = 0;
  #sequence = 0;
  #isLost = false;
  #fatal: KafkaError | undefined;
  #intervals = { sessionTimeoutMs, heartbeatIntervalMs };
  #aliveAtMs = 0;
  #sessionTimer: Timer | undefined;

  constructor(cluster: Cluster, config: ConsumerConfig, parts: ServerAssignedMembershipParts) {
    this.#cluster = cluster;
    this.#config = config;
    this.#parts = parts;
  }

  get identity(): MemberIdentity {
    const generation = this.#epoch > joinEpoch ? this.#epoch : -1;
    const groupInstanceId = this.#config['group.instance.id'];
    return { memberId: this.#memberId, groupInstanceId, generation, life: this.#life };
  }

  get isLost(): boolean {
    return this.#isLost;
  }

  get fatal(): KafkaError | undefined {
    return this.#fatal;
  }

  get sinceHeartbeatMs(): number {
    return this.#cluster.nowMs() - this.#aliveAtMs;
  }

  checkSession(): void {
    const isExpired = this.#epoch > joinEpoch && this.sinceHeartbeatMs > this.#intervals.sessionTimeoutMs;
    if (isExpired) this.lose('the coordinator has not responded within the session timeout');
  }

  forgetLoss(): void {
    this.#isLost = false;
  }

  /** Sends the next heartbeat immediately, because the member's state has changed. */
  requestHeartbeat(): void {
    this.#isHeartbeatRequested = true;
    this.#waiting?.abort(new DisconnectError("the member's state has changed"));
  }

  /**
   * Joins the group unless the member has joined already. Fails only with errors that are not retriable, or when
   * closed.
   */
  async join(): Promise<void> {
    if (this.#epoch > joinEpoch) return;
    this.#memberId = randomUuid(this.#cluster.runtime.random);
    for (let attempt = 1; this.#epoch === joinEpoch; attempt++) {
      try {
        const sentAtMs = this.#cluster.nowMs();
        this.#onResponse(await this.#send(joinEpoch, 0), sentAtMs);
      } catch (cause) {
        const error = errorFromRpc(cause);
        // The group still holds the instance's previous membership, which ends no later than when its session expires.
        const isHeld = error instanceof UnreleasedInstanceIdError;
        if (this.#hasEnded || !(error.retriable || isHeld)) throw error;
        this.#onFailedAttempt(error, 'retrying to join the group');
        await this.#pause(this.#cluster.retryPauseMs(attempt, error));
      }
      if (this.#hasEnded) throw new DisconnectError('the subscription has ended');
    }
    void this.#sendHeartbeats(this.#memberId);
  }

  onGroupError(code: number, { memberId }: MemberIdentity): void {
    if (memberId !== this.#memberId || this.#epoch === joinEpoch) return;
    if (code === errorCodes.STALE_MEMBER_EPOCH) this.requestHeartbeat();
    else if (code === errorCodes.FENCED_INSTANCE_ID) this.#fence();
    else if (code === errorCodes.UNKNOWN_MEMBER_ID) this.lose('the group has removed this member');
  }

  /**
   * Leaves the group. A static member leaves temporarily, and regains its partitions if it rejoins within the session
   * timeout.
   */
  async leave(reason: string, timeoutMs = leaveTimeoutMs): Promise<void> {
    const isMember = this.#epoch > joinEpoch;
    const isStatic = this.#config['group.instance.id'] !== '';
    const request = this.#request(isStatic ? temporaryLeaveEpoch : leaveEpoch, 0);
    this.#end();
    if (!isMember || timeoutMs <= 0) return;
    try {
      const options = { timeoutMs: Math.min(leaveTimeoutMs, timeoutMs) };
      await this.#parts.heartbeats.send(request, options);
    } catch (error) {
      this.#cluster.logger.debug({ err: error, reason }, 'leaving the group was not confirmed');
    }
  }

  stopJoining(reason: KafkaError): void {
    this.#isEnding = true;
    if (this.#epoch === joinEpoch) this.#waiting?.abort(reason);
  }

  close(reason: KafkaError): void {
    this.#closed ??= reason;
    this.#waiting?.abort(reason);
    this.#end();
  }

  lose(reason: string): void {
    this.#end();
    this.#isLost = true;
    this.#cluster.logger.warn({ group: this.#config['group.id'], reason }, 'no longer a member of the group');
    this.#parts.onChange();
  }

  #end(): void {
    this.#life++;
    this.#memberId = '';
    this.#epoch = joinEpoch;
    this.#parts.heartbeats.forget();
    this.#sessionTimer?.cancel();
    this.#waiting?.abort(new DisconnectError('the membership has ended'));
  }

  get #hasEnded(): boolean {
    return this.#isEnding || this.#closed !== undefined;
  }

  // ---- heartbeats

  /** Sends heartbeats until this membership ends, independently of the application. */
  async #sendHeartbeats(memberId: string): Promise<void> {
    for (let failures = 0; memberId === this.#memberId; ) {
      if (this.#parts.sincePollMs() > this.#config['max.poll.interval.ms']) {
        this.#onPollTimeout();
        return;
      }
      const sentAtMs = this.#cluster.nowMs();
      const epoch = this.#epoch;
      this.#isHeartbeatRequested = false;
      try {
        const response = await this.#send(epoch, this.#waitMs);
        if (memberId !== this.#memberId) return;
        failures = 0;
        const hasChanged = this.#onResponse(response, sentAtMs);
        if (hasChanged) continue;
      } catch (cause) {
        if (memberId !== this.#memberId || this.#closed !== undefined) return;
        if (this.#isHeartbeatRequested) continue;
        this.#onHeartbeatFailed(errorFromRpc(cause));
        failures++;
      }
      const nextAtMs = sentAtMs + this.#intervals.heartbeatIntervalMs;
      const pauseMs = failures === 0 ? nextAtMs - this.#cluster.nowMs() : this.#cluster.retryPauseMs(failures);
      if (memberId === this.#memberId && !this.#isHeartbeatRequested) await this.#pause(pauseMs);
    }
  }

  #onHeartbeatFailed(error: KafkaError): void {
    this.#onFailedAttempt(error, 'heartbeat received no response');
    if (!error.retriable) this.lose(error.message);
  }

  #onFailedAttempt(error: KafkaError, what: string): void {
    const group = this.#config['group.id'];
    this.#cluster.logger.debug({ err: error, group }, what);
    // An unreachable cluster is reported as a separate problem.
    const problem = error instanceof NetworkError ? undefined : `group ${group}: ${what}: ${error.message}`;
    this.#cluster.problems.report('group', () => problem, this.#epoch === joinEpoch ? joinProblemOptions(error) : {});
  }

  #onPollTimeout(): void {
    const reason = 'the application has not polled for max.poll.interval.ms';
    void this.leave(reason);
    this.lose(reason);
  }

  get #waitMs(): number {
    return Math.floor(
      Math.min(this.#intervals.heartbeatIntervalMs, this.#intervals.sessionTimeoutMs / waitsPerSession),
    );
  }

  /** Returns true if the response changed the member's state. */
  #onResponse(response: HeartbeatResponse, sentAtMs: number): boolean {
    switch (response.errorCode) {
      case errorCodes.NONE:
        return this.#onAlive(response, sentAtMs);
      case errorCodes.UNKNOWN_MEMBER_ID:
      case errorCodes.FENCED_MEMBER_EPOCH:
        this.lose('the group has removed this member');
        return false;
      case errorCodes.FENCED_INSTANCE_ID:
        throw this.#fence();
      case errorCodes.GROUP_ID_NOT_FOUND:
        if (this.#epoch > joinEpoch) {
          this.lose('the group no longer exists');
          return false;
        }
        // The group has members with the classic protocol and cannot be converted. The coordinator's message says why.
        throw new InconsistentGroupProtocolError(response.errorMessage);
      default:
        throw errorFromCode(response.errorCode, response.errorMessage);
    }
  }

  #onAlive(response: HeartbeatResponse, sentAtMs: number): boolean {
    const { memberEpoch } = response;
    const hasChanged = this.#parts.heartbeats.accept(response) || memberEpoch !== this.#epoch;
    const { sessionTimeoutMs: session, heartbeatIntervalMs: interval } = response;
    if (session > 0 && interval > 0) this.#intervals = { sessionTimeoutMs: session, heartbeatIntervalMs: interval };
    this.#epoch = memberEpoch;
    this.#aliveAtMs = sentAtMs;
    this.#cluster.problems.clear('group');
    this.#watchSession();
    if (hasChanged) this.#parts.onChange();
    return hasChanged;
  }

  #watchSession(): void {
    this.#sessionTimer?.cancel();
    const leftMs = this.#aliveAtMs + this.#intervals.sessionTimeoutMs - this.#cluster.nowMs();
    this.#sessionTimer = this.#cluster.runtime.timers.after(Math.max(1, leftMs + 1), () => this.checkSession());
  }

  #fence(): KafkaError {
    const instanceId = this.#config['group.instance.id'];
    const message = `another member took over group.instance.id ${instanceId}`;
    this.#fatal = errorFromCode(errorCodes.FENCED_INSTANCE_ID, message);
    this.lose(message);
    return this.#fatal;
  }

  async #send(memberEpoch: number, maxWaitMs: number): Promise<HeartbeatResponse> {
    const timeoutMs = this.#intervals.sessionTimeoutMs / (waitsPerSession / 2);
    const request = this.#request(memberEpoch, maxWaitMs);
    return this.#interruptible((signal) => {
      // The time limit is shorter than a check of the coordinator would take.
      const options = { timeoutMs, signal, heldMs: maxWaitMs, isProbed: false };
      return this.#parts.heartbeats.send(request, options);
    });
  }

  #request(memberEpoch: number, maxWaitMs: number): HeartbeatFields {
    const config = this.#config;
    const rebalanceTimeoutMs = config['rebalance.timeout.ms'];
    return {
      groupId: config['group.id'],
      memberId: this.#memberId,
      memberEpoch,
      rackId: config['client.rack'],
      rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? config['max.poll.interval.ms'] : rebalanceTimeoutMs,
      clientId: this.#cluster.config['client.id'],
      maxWaitMs,
      sequence: ++this.#sequence,
    };
  }

  #pause(ms: number): Promise<void> {
    const { timers } = this.#cluster.runtime;
    return this.#interruptible((signal) => sleep(timers, Math.max(1, ms), signal)).catch(() => undefined);
  }

  async #interruptible<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const waiting = new AbortController();
    if (this.#closed !== undefined) waiting.abort(this.#closed);
    this.#waiting = waiting;
    try {
      return await work(waiting.signal);
    } finally {
      if (this.#waiting === waiting) this.#waiting = undefined;
    }
  }
}
