import type { GroupDependencies } from './group-dependencies.ts';

export const notCoordinator = { ok: false, error: 'NOT_COORDINATOR' } as const;

/**
 * Whether a successful heartbeat response must be withheld because the group may have another coordinator (row 65).
 *
 * The response allows the member to keep its partitions for another session timeout. A new coordinator, which receives
 * no heartbeats from that member, assigns the same partitions to other members. A broker that is connected to the
 * cluster's coordinators is notified of the election, so only a disconnected broker pays for a confirmation.
 */
export async function mayBeReplaced({ coordinator, leaders }: GroupDependencies, groupId: string): Promise<boolean> {
  if (!leaders.mayMissElections) return false;
  const found = coordinator.shardFor(groupId);
  return !found.ok || !(await leaders.confirm(found.shard.partition));
}
