import { isReplacedIn, type Message, type NodeId, type Raft } from '@naru/raft';
import type { Clock } from '@naru/runtime';

/** How long an observation counts. A process without a leader campaigns several times in this period. */
const observationMsMax = 4_000;

/**
 * Notices when two processes have one `node.id`, for conditions and reconnects. Safety does not depend on it: see
 * `view.ts` of Raft.
 */
export class DuplicateProcesses {
  readonly #raft: Raft;
  readonly #clock: Clock;
  /** For each peer, the last incarnation that has campaigned, and whether another one has been active since. */
  readonly #heard = new Map<NodeId, { readonly candidate: number; hasRival: boolean }>();
  /** The peers whose links have reached a replaced process. */
  readonly #stale = new Map<NodeId, { readonly incarnation: number; readonly atMs: number }>();
  #ownNotice: { readonly from: NodeId; readonly atMs: number } | undefined;

  constructor(raft: Raft, clock: Clock) {
    this.#raft = raft;
    this.#clock = clock;
  }

  /**
   * Called for every message. Returns true if another process is the member. After a restart, the former process is
   * silent, so only one that is active between two campaigns of the sender is evidence.
   */
  isFromDuplicate({ kind, from, term, sender }: Message): boolean {
    if (sender === undefined) return false;
    const heard = this.#heard.get(from);
    const isActive = (kind === 'heartbeat' || kind === 'heartbeat-response') && term === this.#raft.term;
    if (isActive && heard !== undefined) heard.hasRival = sender.incarnation !== heard.candidate;
    if (kind !== 'pre-vote') return false;
    this.#heard.set(from, { candidate: sender.incarnation, hasRival: false });
    return (heard?.candidate === sender.incarnation && heard.hasRival) || isReplacedIn(this.#raft.view, from, sender);
  }

  /** Called for every message. Returns true the first time that the link to its sender reaches a replaced process. */
  revealsStaleLink({ kind, from, sender }: Message): boolean {
    if (kind !== 'pre-vote-response' || sender === undefined) return false;
    const before = this.#stale.get(from);
    this.#stale.delete(from);
    if (!isReplacedIn(this.#raft.view, from, sender)) return false;
    this.#stale.set(from, { incarnation: sender.incarnation, atMs: this.#clock.monotonicMs() });
    return before?.incarnation !== sender.incarnation;
  }

  /** The peer `from` says that another process is this member. */
  notifiedBy(from: NodeId): void {
    this.#ownNotice = { from, atMs: this.#clock.monotonicMs() };
  }

  /** The peer that has recently said so. */
  get witness(): NodeId | undefined {
    return this.#isRecent(this.#ownNotice) ? this.#ownNotice?.from : undefined;
  }

  isStale(peer: NodeId): boolean {
    return this.#isRecent(this.#stale.get(peer));
  }

  #isRecent(observation: { readonly atMs: number } | undefined): boolean {
    return observation !== undefined && this.#clock.monotonicMs() - observation.atMs < observationMsMax;
  }
}
