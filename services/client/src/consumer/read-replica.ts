import type { PartitionInfo } from '../cluster/metadata.ts';

/** How long a consumer reads from the leader after a follower has declined a fetch, or has not responded. */
const leaderOnlyMs = { declined: 1_000, unreachable: 30_000 } as const;
/** How long a consumer waits for the connection to a follower. */
const connectWaitMs = 2_000;

/**
 * The follower from which a consumer reads one partition (KIP-392). The leader cannot know that the consumer is unable
 * to reach a follower, and would select it again. After a failure, the consumer therefore omits its rack for a while.
 */
export class ReadReplica {
  /** Undefined while the consumer reads from the leader. */
  followerId: number | undefined;
  /** Monotonic time by which the connection to the follower must be open. */
  connectByMs = 0;
  #leaderEpoch = -1;
  #expiresAtMs = 0;
  #leaderOnlyUntilMs = 0;

  /** Follows a redirection for at most `leaseMs`, after which the leader selects a replica again. */
  redirect(followerId: number, leaderEpoch: number, nowMs: number, leaseMs: number): void {
    this.followerId = followerId;
    this.connectByMs = nowMs + connectWaitMs;
    this.#leaderEpoch = leaderEpoch;
    // A lease that ends before the first fetch would prevent all progress.
    this.#expiresAtMs = nowMs + Math.max(leaseMs, 2 * connectWaitMs);
  }

  fallBack(reason: keyof typeof leaderOnlyMs, nowMs: number): void {
    this.followerId = undefined;
    this.#leaderOnlyUntilMs = nowMs + leaderOnlyMs[reason];
  }

  acceptsRedirection(nowMs: number): boolean {
    return nowMs >= this.#leaderOnlyUntilMs;
  }

  /** Returns the broker to fetch from, or -1 if the partition has no leader. */
  choose(info: PartitionInfo | undefined, nowMs: number): number {
    const leaderId = info?.leaderId ?? -1;
    if (nowMs >= this.#expiresAtMs || info?.leaderEpoch !== this.#leaderEpoch || leaderId === this.followerId) {
      this.followerId = undefined;
    }
    return this.followerId ?? leaderId;
  }
}
