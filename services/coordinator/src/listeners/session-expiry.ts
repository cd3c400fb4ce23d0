import type { Logger } from '@naru/observability';
import { type Runtime, type Timer, untilNextTick } from '@naru/runtime';
import type { ReplicatedLog } from '../quorum/state-machine.ts';
import type { Command, Outcome, SessionId } from '../tree/command.ts';
import { encodeCommand } from '../tree/command-codec.ts';
import type { Session } from '../tree/session-state.ts';
import type { TreeMachine } from '../tree/tree-machine.ts';

/** The stream that currently serves a session; implemented by `SessionStream`. */
export interface SessionHolder {
  /** The session has expired, and the holder must notify the client. */
  onExpired(): void;
  /** A proposed expiry did not take effect, and the holder must resume responding to the client. */
  onExpiryCancelled(): void;
  /** Another stream of the client or another leader has taken over the session. */
  onReplaced(reason: string): void;
}

export interface SessionTimes {
  readonly timeoutMsMin: number;
  readonly timeoutMsMax: number;
  /** How long a session remains after its stream broke, unless the client attaches again. */
  readonly disconnectGraceMs: number;
}

/** State of a session that only the leader has, and only during its term. */
interface Lease {
  deadlineMs: number;
  holder: SessionHolder | undefined;
  /** An expiry has been proposed. The client receives no responses until the expiry is decided. */
  expiring: boolean;
  /** The number of proposed, undecided attaches. The session must not expire while there are any. */
  attaching: number;
}

/** Interval at which the leader checks for expired sessions. */
const checkIntervalMs = 50;
/** The interval while no deadline can be nearer than `relaxedMarginMs`. */
const relaxedIntervalMs = 250;
const relaxedMarginMs = 1_000;
/**
 * A check that is delayed by more than this indicates that this process was stalled, not that its clients were silent.
 */
const stallMsMin = 250;

/**
 * Expires sessions whose clients have been silent for longer than the session timeout. The timers exist only in the
 * leader's memory, but every expiry is an entry of the log (row 27, Z12). `Tree` applies it. The races:
 *
 * Attach after an expiry was proposed, expiry first in the log:
 *   1. Session S is silent; the leader proposes expire(S, touches 4) as entry 100.
 *   2. Before 100 is applied, the client reconnects; the leader proposes attach(S) as entry 101.
 *   3. 100 ends S and deletes its ephemerals; 101 does not find S. The client learns that its session has expired.
 *
 * Attach first in the log:
 *   1. attach(S) is proposed as 100; `attaching` keeps the session from expiring, so normally no expiry follows.
 *   2. An expiry that was already decided becomes entry 101 with touches 4.
 *   3. 100 increments the counter to 5; 101 finds 5 instead of 4 and does nothing.
 *
 * A message on the live stream after an expiry was proposed:
 *   1. expire(S) is entry 100, not applied yet; a ping of S arrives.
 *   2. A pong would acknowledge a touch that is followed by an expiry (Z12), so no response is sent.
 *   3. 100 is applied: instead of the pong the client receives the end of its session.
 *
 * A leader that was suspended:
 *   1. Node 1 leads in term 3 and is suspended for a minute; node 2 leads in term 4 and serves S.
 *   2. Node 1 resumes. All its deadlines have passed, and it proposes expire(S) in term 3.
 *   3. Entries of term 3 are no longer accepted. Even if node 1 became leader again, in term 5, the entry would be
 *      rejected because of its term.
 *
 * A leader that was suspended so briefly that it still leads moves all deadlines by that time: pings that arrived
 * meanwhile are still in its socket buffers, and sessions must not expire before they are read.
 */
export class SessionExpiry {
  readonly #runtime: Runtime;
  readonly #log: ReplicatedLog;
  readonly #machine: TreeMachine;
  readonly #times: SessionTimes;
  readonly #logger: Logger;
  readonly #leases = new Map<SessionId, Lease>();
  #term = 0;
  #timer: Timer | undefined;
  #checkDueMs = 0;

  constructor(runtime: Runtime, log: ReplicatedLog, machine: TreeMachine, times: SessionTimes, logger: Logger) {
    this.#runtime = runtime;
    this.#log = log;
    this.#machine = machine;
    this.#times = times;
    this.#logger = logger;
  }

  /** Returns the session timeout for a client that requests `requestedMs`. */
  grantedTimeoutMs(requestedMs: number): number {
    const { timeoutMsMin, timeoutMsMax } = this.#times;
    return Math.min(timeoutMsMax, Math.max(timeoutMsMin, requestedMs));
  }

  /**
   * Starts serving sessions as the leader of `term`. Every session receives its full timeout, because the timers of the
   * previous leader are unknown.
   */
  start(term: number): void {
    this.stop('a new term');
    this.#term = term;
    for (const session of this.#machine.tree.sessions.values()) this.#leaseOf(session);
    this.#scheduleCheck(checkIntervalMs);
  }

  /**
   * Stops serving sessions, because this node is no longer the leader. Clients must find the new leader, and this node
   * must not expire any session.
   */
  stop(reason: string): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#term = 0;
    const holders = [...this.#leases.values()].map((lease) => lease.holder);
    this.#leases.clear();
    for (const holder of holders) holder?.onReplaced(reason);
  }

  /** Restarts the session's timeout for each message of the client. Returns false if an expiry is already pending. */
  touch(id: SessionId): boolean {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.expiring) return false;
    lease.deadlineMs = this.#deadlineOf(this.#machine.tree.sessions.get(id));
    return true;
  }

  isExpiring(id: SessionId): boolean {
    return this.#leases.get(id)?.expiring ?? false;
  }

  /**
   * Called when a client attaches to its session. The stream that held the session ends before the attach is proposed.
   * Otherwise that stream could still submit a request that is ordered after the attach, which the client no longer
   * expects.
   */
  attachStarted(id: SessionId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.attaching += 1;
    const { holder } = lease;
    lease.holder = undefined;
    holder?.onReplaced('the session was attached by another stream');
  }

  /** The attach was rejected, or its stream has ended in the meantime. */
  attachFailed(id: SessionId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.attaching = Math.max(0, lease.attaching - 1);
    if (lease.holder === undefined) this.#startDisconnectGrace(lease);
  }

  /** The attach is committed. Returns false if this node no longer serves the session. */
  attached(id: SessionId, holder: SessionHolder): boolean {
    const session = this.#machine.tree.sessions.get(id);
    if (session === undefined || this.#term === 0) return false;
    const lease = this.#leaseOf(session);
    lease.attaching = Math.max(0, lease.attaching - 1);
    const before = lease.holder;
    lease.holder = holder;
    if (!lease.expiring) lease.deadlineMs = this.#deadlineOf(session);
    before?.onReplaced('the session was attached by another stream');
    return true;
  }

  /**
   * A session was created for this stream; `holder` is undefined if the stream has ended meanwhile. Returns false if
   * this node no longer serves the session.
   */
  created(id: SessionId, holder: SessionHolder | undefined): boolean {
    const session = this.#machine.tree.sessions.get(id);
    if (session === undefined || this.#term === 0) return false;
    const lease = this.#leaseOf(session);
    lease.holder = holder;
    if (holder === undefined) this.#startDisconnectGrace(lease);
    return true;
  }

  /**
   * Called when the stream has broken. The session expires after the grace period, so that a killed process is replaced
   * before its full timeout has passed.
   */
  detached(id: SessionId, holder: SessionHolder): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.holder !== holder) return;
    lease.holder = undefined;
    this.#startDisconnectGrace(lease);
  }

  /** The session was closed by its client. */
  closed(id: SessionId): void {
    this.#leases.delete(id);
  }

  #startDisconnectGrace(lease: Lease): void {
    lease.deadlineMs = Math.min(lease.deadlineMs, this.#now() + this.#times.disconnectGraceMs);
  }

  #leaseOf(session: Session): Lease {
    let lease = this.#leases.get(session.id);
    if (lease === undefined) {
      lease = { deadlineMs: this.#deadlineOf(session), holder: undefined, expiring: false, attaching: 0 };
      this.#leases.set(session.id, lease);
    }
    return lease;
  }

  #deadlineOf(session: Session | undefined): number {
    return this.#now() + (session?.timeoutMs ?? this.#times.timeoutMsMax);
  }

  #scheduleCheck(intervalMs: number): void {
    const { clock, timers } = this.#runtime;
    const delayMs = untilNextTick(clock, intervalMs);
    this.#checkDueMs = this.#now() + delayMs;
    this.#timer = timers.after(delayMs, () => this.#checkDeadlines());
  }

  #checkDeadlines(): void {
    const now = this.#now();
    const stalledMs = now - this.#checkDueMs;
    let marginMs = Math.min(this.#times.disconnectGraceMs, this.#times.timeoutMsMin);
    if (stalledMs > stallMsMin) this.#extendDeadlines(stalledMs);
    for (const session of this.#machine.tree.sessions.values()) {
      const lease = this.#leaseOf(session);
      // No client can attach during a transfer, and this node remains the leader if the transfer fails.
      if (this.#log.isTransferring) lease.deadlineMs = this.#deadlineOf(session);
      marginMs = Math.min(marginMs, lease.deadlineMs - now);
      if (now >= lease.deadlineMs && !lease.expiring && lease.attaching === 0) void this.#expire(session, lease);
    }
    this.#scheduleCheck(marginMs < relaxedMarginMs ? checkIntervalMs : relaxedIntervalMs);
  }

  #extendDeadlines(stalledMs: number): void {
    this.#logger.warn(
      { stalledMs: Math.round(stalledMs) },
      'this process was stalled; session deadlines were extended',
    );
    for (const lease of this.#leases.values()) lease.deadlineMs += stalledMs;
  }

  async #expire(session: Session, lease: Lease): Promise<void> {
    const term = this.#term;
    const { id, touches, timeoutMs } = session;
    lease.expiring = true;
    this.#logger.info(
      { session: id, timeoutMs, attached: lease.holder !== undefined },
      'session timed out, proposing its expiry',
    );
    const timeMs = this.#runtime.clock.wallMs();
    const command: Command = { kind: 'expire-session', timeMs, session: id, touches, term };
    const decided = await this.#log.propose(encodeCommand(command), { term });
    // The lease is obsolete if this node has lost or regained leadership in the meantime.
    if (this.#leases.get(id) !== lease) return;
    if (decided.ok && hasEnded(decided.result as Outcome)) {
      this.#leases.delete(id);
      lease.holder?.onExpired();
      return;
    }
    lease.expiring = false;
    if (decided.ok) lease.deadlineMs = this.#deadlineOf(session);
    lease.holder?.onExpiryCancelled();
  }

  #now(): number {
    return this.#runtime.clock.monotonicMs();
  }
}

/** The session was ended by this entry or by an earlier one. */
function hasEnded(outcome: Outcome): boolean {
  return outcome.ok ? outcome.kind === 'session' : outcome.code === 'session-expired';
}
