import type { coordinator as wire } from '@naru/rpc';
import type { Runtime, Timer } from '@naru/runtime';
import type { QuorumStatus, ReplicatedLog } from '../quorum/state-machine.ts';
import type { SessionId } from '../tree/command.ts';
import type { TreeMachine } from '../tree/tree-machine.ts';

/** The time without a leader during which missing coordinators can reconnect and clients can report their positions. */
const reportsWaitMs = 2_000;
/**
 * A client tries all coordinators in turn. It pauses after each round, and waits for a timeout at each unresponsive
 * coordinator.
 */
const clientPauseMs = 1_000;
const clientTimeoutMs = 2_000;
const checkIntervalMs = 500;

/**
 * Decides when an election may stop waiting for missing coordinators (row 70).
 *
 * After a restart, a simple majority of the coordinators cannot determine whether one of them has lost committed
 * changes. The clients supply this information: a client that tries to resume its session reports the last term and
 * zxid that it has seen. If the clients of all sessions report positions within this node's log, no client has made or
 * seen a change that the log lacks. Brokers that keep running therefore allow a majority of the coordinators to recover
 * without an operator.
 *
 * Otherwise a majority continues after it has been together for `recovery.wait.max.ms`. Restarted brokers are witnesses
 * for that decision: they report the last change that they have saved, and a log that lacks it keeps waiting.
 */
export class RecoveryElection {
  readonly #runtime: Runtime;
  readonly #log: ReplicatedLog;
  readonly #machine: TreeMachine;
  readonly #waitMsMax: number;
  /** The monotonic time at which the client of each session last reported a position within this log. */
  readonly #reportedMs = new Map<SessionId, number>();
  /** A client has seen a change that this log lacks. */
  #isBehind = false;
  /** Set while there is no leader. */
  #timer: Timer | undefined;
  /** The monotonic time since which a majority has been reachable and has had no leader. */
  #majoritySinceMs: number | undefined;
  #isClosed = false;

  /** `waitMsMax` is `recovery.wait.max.ms`. */
  constructor(runtime: Runtime, log: ReplicatedLog, machine: TreeMachine, waitMsMax: number) {
    this.#runtime = runtime;
    this.#log = log;
    this.#machine = machine;
    this.#waitMsMax = waitMsMax;
    log.onRoleChange((status) => this.#follow(status));
    this.#follow(log.status());
  }

  /** Called for every Connect of a client. */
  noteClient({ sessionId, password, lastTerm, lastZxid, witnessedZxid = 0 }: wire.Connect): void {
    if (this.#timer === undefined) return;
    const { logEnd } = this.#log.status();
    const session = this.#machine.tree.sessions.get(sessionId);
    if (lastTerm > logEnd.term || Math.max(lastZxid, witnessedZxid) > logEnd.index) this.#isBehind = true;
    // Without a term, an index does not identify an entry.
    else if (lastTerm > 0 && session !== undefined && Buffer.compare(session.password, password) === 0) {
      this.#reportedMs.set(sessionId, this.#runtime.clock.monotonicMs());
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #follow({ leader }: QuorumStatus): void {
    if (leader === 0) {
      if (this.#timer === undefined && !this.#isClosed) this.#scheduleCheck(this.#runtime.clock.monotonicMs());
      return;
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#majoritySinceMs = undefined;
    this.#reportedMs.clear();
    this.#isBehind = false;
  }

  #scheduleCheck(sinceMs: number): void {
    const { timers, clock, random } = this.#runtime;
    // The jitter prevents two coordinators from repeatedly campaigning at the same moment.
    this.#timer = timers.after(checkIntervalMs * (0.5 + random.nextFloat()), () => {
      this.#scheduleCheck(sinceMs);
      const reason = this.#reasonToElect(clock.monotonicMs() - sinceMs);
      if (reason !== undefined) this.#log.forceElection(reason);
    });
  }

  #reasonToElect(waitedMs: number): string | undefined {
    const { members, standing, logEnd } = this.#log.status();
    const voters = members.filter(({ voter }) => voter);
    const missing = this.#log.unreachablePeers().filter((peer) => voters.some(({ id }) => id === peer.id));
    const nowMs = this.#runtime.clock.monotonicMs();
    this.#majoritySinceMs = missing.length < voters.length / 2 ? (this.#majoritySinceMs ?? nowMs) : undefined;
    // A sole voter waits only for `VoterCheck`.
    if (this.#isBehind || this.#majoritySinceMs === undefined || voters.length === 1) return undefined;
    if (waitedMs >= reportsWaitMs && this.#haveAllReported(voters.length))
      return 'no client has seen a change that this log lacks';
    const isOverdue = this.#waitMsMax >= 0 && nowMs - this.#majoritySinceMs >= this.#waitMsMax;
    return isOverdue && standing !== 'damaged' && logEnd.index > 0 ? 'recovery.wait.max.ms has passed' : undefined;
  }

  /** Reports older than one round do not count: the client may have found a leader that this node cannot reach. */
  #haveAllReported(voters: number): boolean {
    const roundMs = clientPauseMs + clientTimeoutMs * Math.floor((voters - 1) / 2);
    const oldestMs = this.#runtime.clock.monotonicMs() - roundMs;
    const hasReported = (id: SessionId): boolean => (this.#reportedMs.get(id) ?? Number.NEGATIVE_INFINITY) >= oldestMs;
    const sessions = [...this.#machine.tree.sessions.keys()];
    return sessions.length > 0 && sessions.every(hasReported);
  }
}
