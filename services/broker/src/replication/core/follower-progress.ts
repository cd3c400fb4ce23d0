/**
 * The leader's record of one incarnation of a follower. It exists only after that incarnation has fetched in the
 * current leader epoch. A position from an earlier epoch may since have been truncated (row 4), and a position from an
 * earlier incarnation may have been lost with the page cache (rows 9, 10).
 *
 * Under constant load, a follower is never at the log end, because the log grows while its fetch is in flight and its
 * disk syncs. Its lag is therefore measured against a mark, which is the leader's log end offset at some earlier time.
 * When the follower reaches the mark, it counts as caught up as of that time, and the next mark is set. The idea comes
 * from KAFKA-1546. Keeping the mark until it is reached also works for positions that become durable some time after
 * they are fetched.
 */
export class FollowerProgress {
  readonly brokerEpoch: number;
  /** Whether the partition is in the follower's fetch session. This does not affect the ISR. */
  isFetching = false;
  #writtenOffset = -1;
  #replicatedOffset = -1;
  #caughtUpAtMs = Number.NEGATIVE_INFINITY;
  #advancedAtMs = Number.NEGATIVE_INFINITY;
  #markOffset: number;
  #markedAtMs: number;
  #regressed = false;
  #mayJoin = false;
  #backlog: { readonly endOffset: number; readonly stallMs: number } | undefined;

  constructor(brokerEpoch: number, leaderEndOffset: number, nowMs: number) {
    this.brokerEpoch = brokerEpoch;
    this.#markOffset = leaderEndOffset;
    this.#markedAtMs = nowMs;
  }

  /**
   * The offset up to which this follower counts for the high watermark: flushed or written, depending on
   * `flush.before.ack`.
   */
  get replicatedOffset(): number {
    return this.#replicatedOffset;
  }

  /**
   * A follower that was removed from the ISR because it stopped fetching must fetch again before it can rejoin, even if
   * the high watermark has not moved since. One that was too slow must first copy its backlog, unless it stalls.
   * Writes would otherwise be accepted behind that backlog and fail again, and their retries would keep it growing.
   */
  get mayJoin(): boolean {
    return this.#mayJoin;
  }

  /** The latest time at which the follower had all records of the leader. */
  get caughtUpAtMs(): number {
    return this.#caughtUpAtMs;
  }

  /** The latest time at which the follower made progress, or had nothing to fetch. */
  get advancedAtMs(): number {
    return Math.max(this.#advancedAtMs, this.#caughtUpAtMs);
  }

  fetched(writtenOffset: number, replicatedOffset: number, leaderEndOffset: number, nowMs: number): void {
    this.isFetching = true;
    const backlog = this.#backlog;
    this.#mayJoin ||=
      backlog === undefined || replicatedOffset >= backlog.endOffset || nowMs - this.#advancedAtMs > backlog.stallMs;
    // Within one incarnation and epoch, the written offset only decreases when the follower has lost its log and starts
    // again. The replicated offset also decreases when `flush.before.ack` is switched on, until the next sync.
    if (writtenOffset < this.#writtenOffset) this.#regressed = true;
    if (replicatedOffset > this.#replicatedOffset) this.#advancedAtMs = nowMs;
    this.#writtenOffset = writtenOffset;
    this.#replicatedOffset = replicatedOffset;
    if (replicatedOffset < this.#markOffset) return;
    this.#caughtUpAtMs = replicatedOffset >= leaderEndOffset ? nowMs : this.#markedAtMs;
    this.#markOffset = leaderEndOffset;
    this.#markedAtMs = nowMs;
    this.#regressed = false;
  }

  /**
   * Resets the lag time when the follower is proposed for the ISR, because it may join at the high watermark, below the
   * mark.
   */
  joins(nowMs: number): void {
    this.#caughtUpAtMs = Math.max(this.#caughtUpAtMs, nowMs);
    this.#regressed = false;
  }

  leaves(leaderEndOffset: number, lagTimeMaxMs: number): void {
    this.#mayJoin = false;
    this.#backlog = { endOffset: leaderEndOffset, stallMs: lagTimeMaxMs };
  }

  /** `epochStartedMs`: time before this leader was elected does not count as lag. */
  isLagging(leaderEndOffset: number, epochStartedMs: number, nowMs: number, lagTimeMaxMs: number): boolean {
    if (this.#replicatedOffset >= leaderEndOffset) return false;
    return this.#regressed || nowMs - Math.max(this.#caughtUpAtMs, epochStartedMs) > lagTimeMaxMs;
  }
}
