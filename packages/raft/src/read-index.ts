import type { LogIndex, NodeId, ReadState } from './types.ts';

interface PendingRead {
  readonly round: number;
  readonly state: ReadState;
}

/**
 * Linearizable reads without a log entry (ReadIndex, thesis §6.4).
 *
 * The commit index is recorded when the read arrives, and only a heartbeat sent after that confirms it (row 28). The
 * reverse order would miss a write:
 * 1. The leader receives responses from a quorum and considers itself confirmed.
 * 2. The leader is paused, and another leader commits a write.
 * 3. The old leader resumes and serves a new read on the basis of the old confirmation, without that write.
 *
 * Reads that arrive before the next heartbeat share its round. A response to a round also confirms all earlier rounds.
 */
export class ReadIndex {
  /** The last heartbeat round that was broadcast. */
  #round = 0;
  /** The last round that was requested. */
  #requested = 0;
  #acknowledged = new Map<NodeId, number>();
  #pending: PendingRead[] = [];

  get size(): number {
    return this.#pending.length;
  }

  /** Sent with every heartbeat, so that the next heartbeat compensates for a lost one. */
  get round(): number {
    return this.#round;
  }

  add(context: number, commit: LogIndex): void {
    this.#pending.push({ round: this.requestRound(), state: { context, index: commit } });
  }

  /** Returns the next round, whose heartbeats are sent after this call. */
  requestRound(): number {
    this.#requested = this.#round + 1;
    return this.#requested;
  }

  /** True while a requested round has not started. */
  get waiting(): boolean {
    return this.#requested > this.#round;
  }

  /** Starts the next round if it was requested. */
  beginRound(): boolean {
    if (!this.waiting) return false;
    this.#round += 1;
    return true;
  }

  acknowledge(node: NodeId, round: number): void {
    if (round > this.acknowledgedBy(node)) this.#acknowledged.set(node, round);
  }

  acknowledgedBy(node: NodeId): number {
    return this.#acknowledged.get(node) ?? 0;
  }

  /** Removes and returns the reads up to `round`, which a quorum has acknowledged. */
  confirmed(round: number): ReadState[] {
    const count = this.#pending.findIndex((read) => read.round > round);
    return this.#pending.splice(0, count < 0 ? this.#pending.length : count).map((read) => read.state);
  }
}
