import { partitionKey } from '../partition-set.ts';
import type { AssignedMember, ServerAssignor } from './server-assignor.ts';

/**
 * Assigns a contiguous range of each topic's partitions to each member, ordered by instance id, or by member id for
 * dynamic members. Topics of equal size are therefore co-partitioned. A member that joins or leaves moves only the
 * range boundaries.
 */
export const range: ServerAssignor = {
  name: 'range',
  *assign(members, partitions) {
    const ordered = [...members].sort((a, b) => (orderOf(a) < orderOf(b) ? -1 : 1));
    const assignment = new Map(members.map(({ memberId }) => [memberId, new Set<string>()]));
    for (const [topicId, count] of partitions) {
      const subscribers = ordered.filter(({ topicIds }) => topicIds.has(topicId));
      const least = Math.floor(count / subscribers.length);
      const extra = count % subscribers.length;
      let first = 0;
      for (const [i, { memberId }] of subscribers.entries()) {
        const end = first + least + (i < extra ? 1 : 0);
        for (; first < end; first++) assignment.get(memberId)?.add(partitionKey(topicId, first));
      }
      yield;
    }
    return assignment;
  },
};

function orderOf({ instanceId, memberId }: AssignedMember): string {
  return instanceId === null ? `d${memberId}` : `s${instanceId}`;
}
