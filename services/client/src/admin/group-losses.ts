import type { groups, UnaryMethod } from '@naru/rpc';
import type { TopicPartition } from '../topic-partition.ts';
import type { TimeLimit } from './call-runner.ts';
import { type GroupAdmin, toError } from './group-admin.ts';

/** What a group has lost in one partition since its losses were last cleared. */
export interface GroupLoss extends TopicPartition {
  /** The records that retention or a deletion removed before the group had committed or finished them. */
  readonly lost: number;
  /** The jobs of a share group that have died without a dead letter, and have not been retried. */
  readonly discarded: number;
  /** The time of the latest loss, in milliseconds since the epoch. */
  readonly timeMs: number;
}

export async function requestLosses(
  groupAdmin: GroupAdmin,
  method: UnaryMethod<groups.GroupLossesRequest, groups.GroupLossesResponse>,
  groupId: string,
  limit: TimeLimit,
): Promise<GroupLoss[]> {
  const { response } = await groupAdmin.atCoordinator(groupId, method, { groupId }, limit.deadlineMs());
  const error = toError(response);
  if (error !== undefined) throw error;
  return response.losses.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
}
