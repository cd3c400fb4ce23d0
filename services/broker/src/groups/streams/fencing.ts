import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { Claim } from '../classic/group-types.ts';
import { isSubset } from '../server-assigned/partition-set.ts';
import { asHeld } from './current-tasks.ts';
import type { StreamsGroupState } from './group-state.ts';
import type { StreamsHeartbeat, StreamsRefusal } from './group-types.ts';
import { isSameTopology } from './topology.ts';

export interface CommittedPartition {
  readonly topic: string;
  readonly partition: number;
}

/** The reason for rejecting a heartbeat, or undefined if the heartbeat is valid for the group. */
export function heartbeatRefusal(
  state: StreamsGroupState,
  request: StreamsHeartbeat,
  membersMax: number,
): StreamsRefusal | undefined {
  const { memberId, memberEpoch, owned, processId } = request;
  const member = state.members.get(memberId);
  if (member !== undefined && processId !== undefined && processId !== member.metadata.processId) {
    return { ok: false, error: 'INVALID_REQUEST', message: 'A member cannot change its process id.' };
  }
  if (memberEpoch === 0) {
    if (member !== undefined || state.members.size < membersMax) return topologyRefusal(state, request);
    const message = `The group has reached group.streams.max.size=${membersMax}.`;
    return { ok: false, error: 'GROUP_MAX_SIZE_REACHED', message };
  }
  if (member === undefined) return { ok: false, error: 'UNKNOWN_MEMBER_ID' };
  const { current } = member;
  if (memberEpoch === current.epoch) return undefined;
  // The response with the current epoch may have been lost.
  const held = new Set([...current.assigned, ...current.pendingRevocation]);
  const isBehind =
    memberEpoch === current.previousEpoch && (owned === undefined || isSubset(asHeld(owned, current), held));
  return isBehind ? undefined : { ok: false, error: 'FENCED_MEMBER_EPOCH' };
}

/** With two concurrent topologies, two tasks could read the same partition. An empty group accepts any topology. */
function topologyRefusal(state: StreamsGroupState, { topology }: StreamsHeartbeat): StreamsRefusal | undefined {
  if (topology === undefined || state.members.size === 0 || isSameTopology(topology, state.topology)) return undefined;
  return {
    ok: false,
    error: topology.epoch < state.topology.epoch ? 'STREAMS_TOPOLOGY_FENCED' : 'STREAMS_INVALID_TOPOLOGY_EPOCH',
    message: 'The members of the group have another topology. Stop them, and wait until the group is empty.',
  };
}

/**
 * Checks the membership that an offset request claims (G4). A commit may carry an earlier epoch for tasks that the
 * member has held continuously since then. A heartbeat can raise the epoch at any time, and a rejection would abort a
 * transaction.
 */
export function claimError(
  state: StreamsGroupState,
  { memberId, generation: epoch }: Claim,
  committed: readonly CommittedPartition[],
): KafkaErrorName | undefined {
  const current = state.members.get(memberId)?.current;
  if (current === undefined) return 'UNKNOWN_MEMBER_ID';
  const mayCommit = ({ topic, partition }: CommittedPartition): boolean => {
    const task = state.taskOf(topic, partition);
    if (task === undefined || !state.isHeld(task)) return epoch === current.epoch;
    return epoch >= (current.heldSince.get(task) ?? Number.POSITIVE_INFINITY);
  };
  return epoch <= current.epoch && committed.every(mayCommit) ? undefined : 'STALE_MEMBER_EPOCH';
}
