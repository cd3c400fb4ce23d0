import { assert } from '@naru/runtime';
import type { LogIndex } from './types.ts';

/**
 * The leader's view of one follower's log.
 *
 * - `probe`: the point at which the logs match is unknown. One append is sent at a time.
 * - `replicate`: the logs match up to `match`. Appends are pipelined, and `next` runs ahead of the responses.
 * - `snapshot`: the entries that the follower needs are compacted. Nothing is sent until the snapshot transfer has
 *   succeeded or failed.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** Election timeouts that a snapshot may take before its follower is probed again. */
const snapshotChecksMax = 10;

export class Progress {
  state: ProgressState = 'probe';
  /** Up to this index the follower's log is durable and matches the leader's. */
  match: LogIndex = 0;
  /** The next entry to send. `next > match`. */
  next: LogIndex;
  /** A probe is in flight. No other append is sent until the follower responds to the probe or to a heartbeat. */
  probeSent = false;
  /**
   * The next heartbeat response may trigger the retry of a possibly lost append. Set once per heartbeat interval,
   * regardless of how many additional heartbeats are sent for reads.
   */
  retryDue = false;
  /** Index of the snapshot that is being sent, in state `snapshot`. */
  pendingSnapshot: LogIndex = 0;
  /** The follower has responded since the last quorum check. */
  recentlyActive = false;
  /** The incarnation of the follower that this progress describes. */
  incarnation = 0;
  /** Another incarnation has responded. It replaces `incarnation` if it is the one that acknowledges this round. */
  challenge: number | undefined;
  /**
   * Set while the follower is unconfirmed: the round of heartbeats that a quorum must acknowledge, and the index that
   * the follower must reach (see recovery.ts).
   */
  recovery: { readonly round: number; readonly index: LogIndex } | undefined;
  #snapshotChecks = 0;
  /** The last index of each in-flight append, in ascending order. Bounded by `inflightAppendsMax`. */
  #inflight: LogIndex[] = [];
  readonly #inflightMax: number;

  constructor(next: LogIndex, inflightMax: number) {
    this.next = next;
    this.#inflightMax = inflightMax;
  }

  get inflight(): number {
    return this.#inflight.length;
  }

  get paused(): boolean {
    if (this.state === 'probe') return this.probeSent;
    return this.state === 'snapshot' || this.#inflight.length >= this.#inflightMax;
  }

  /**
   * Called when an append that ends with `last` was sent. In `replicate`, `next` advances without waiting for the
   * response.
   */
  sent(last: LogIndex): void {
    if (this.state === 'replicate') {
      this.next = last + 1;
      this.#inflight.push(last);
    } else {
      assert(this.state === 'probe', 'nothing is sent during a snapshot');
      this.probeSent = true;
    }
  }

  /** The follower's log matches up to `index`. Returns false for a duplicate or stale response. */
  acknowledged(index: LogIndex): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.probeSent = false;
    return true;
  }

  /** The follower has restarted, and its disk may have lost entries that it had acknowledged. */
  restarted(incarnation: number, next: LogIndex): void {
    this.incarnation = incarnation;
    this.challenge = undefined;
    this.recovery = undefined;
    if (this.match === 0) return;
    this.match = 0;
    this.#become('probe');
    this.next = next;
  }

  releaseInflight(upTo: LogIndex): void {
    let count = 0;
    while (count < this.#inflight.length && (this.#inflight[count] as LogIndex) <= upTo) count += 1;
    if (count > 0) this.#inflight.splice(0, count);
  }

  /** The oldest response is overdue. Allows one more append, which reveals whether an earlier append was lost. */
  releaseOldest(): void {
    this.#inflight.shift();
  }

  /**
   * The follower rejected an append after `rejected`; the logs may match at `hint`. An outdated rejection changes
   * nothing.
   */
  rejected(rejected: LogIndex, hint: LogIndex): void {
    if (this.state === 'replicate') {
      if (rejected > this.match) this.becomeProbe();
    } else if (this.state === 'probe' && this.next - 1 === rejected) {
      this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
      this.probeSent = false;
    }
  }

  /**
   * Called once per election timeout. A follower that crashes and loses a delivered snapshot never responds, so the
   * leader eventually probes again. A follower that is still receiving the snapshot rejects the probe, which is
   * harmless.
   */
  checkSnapshotTimeout(): void {
    if (this.state !== 'snapshot') return;
    this.#snapshotChecks += 1;
    if (this.#snapshotChecks < snapshotChecksMax) return;
    this.pendingSnapshot = 0;
    this.becomeProbe();
  }

  becomeProbe(): void {
    const next = this.state === 'snapshot' ? Math.max(this.match, this.pendingSnapshot) + 1 : this.match + 1;
    this.#become('probe');
    this.next = next;
  }

  becomeReplicate(): void {
    this.#become('replicate');
    this.next = this.match + 1;
  }

  becomeSnapshot(index: LogIndex): void {
    this.#become('snapshot');
    this.pendingSnapshot = index;
  }

  #become(state: ProgressState): void {
    this.state = state;
    this.probeSent = false;
    this.pendingSnapshot = 0;
    this.#snapshotChecks = 0;
    this.#inflight = [];
  }
}
