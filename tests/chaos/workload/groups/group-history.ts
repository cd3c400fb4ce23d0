/**
 * The events of a group's members, in order for each member. Times are milliseconds on the machine's monotonic clock.
 */
export type MemberEvent =
  /** Newly assigned partitions. An eager member is assigned all its partitions again in each rebalance. */
  | { readonly kind: 'assigned'; readonly partitions: readonly number[]; readonly atMs: number }
  /** `isLost`: the partitions may already have new owners. */
  | {
      readonly kind: 'revoked';
      readonly partitions: readonly number[];
      readonly isLost: boolean;
      readonly atMs: number;
    }
  /** Records from `from` to `to` (exclusive), without gaps. Written before the commit is sent. */
  | {
      readonly kind: 'processed';
      readonly partition: number;
      readonly from: number;
      readonly to: number;
      readonly atMs: number;
    }
  /** `isAcked`: the commit was acknowledged. Otherwise its outcome is unknown. */
  | {
      readonly kind: 'commit';
      readonly partition: number;
      readonly offset: number;
      readonly isAcked: boolean;
      readonly invokedMs: number;
      readonly endedMs: number;
      readonly error: string | undefined;
    };

/** By member name. A member that was killed and replaced has a new name. */
export type MemberHistories = ReadonlyMap<string, readonly MemberEvent[]>;

/** Parses a member's file with one event per line. The last line of a killed member may be incomplete. */
export function parseMember(text: string): MemberEvent[] {
  const lines = text.split('\n');
  lines.pop();
  return lines.map((line) => JSON.parse(line) as MemberEvent);
}
