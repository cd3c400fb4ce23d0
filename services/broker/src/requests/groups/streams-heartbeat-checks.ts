import { isInternalTopic, topicNameProblem } from '../../controller/core/topic-name.ts';
import { isTooLong, nameBytesMax } from '../../groups/coordinator/coordinator-settings.ts';
import type { StreamsHeartbeat, StreamsRefusal } from '../../groups/streams/group-types.ts';
import { tasksMax } from '../../groups/streams/task-plan.ts';
import { type Topology, topicsOf } from '../../groups/streams/topology.ts';
import { topologyProblem } from '../../groups/streams/topology-problem.ts';

const joinEpoch = 0;
const leaveEpoch = -1;
const clientTagsMax = 100;
const portMax = 65_535;

/** Rejects a heartbeat that is invalid regardless of the state of the group. */
export function invalidHeartbeat(heartbeat: StreamsHeartbeat): StreamsRefusal | undefined {
  const malformed = sizeProblem(heartbeat) ?? fieldProblem(heartbeat);
  if (malformed !== undefined) return { ok: false, error: 'INVALID_REQUEST', message: malformed };
  const { topology } = heartbeat;
  const message = topology && (nameProblem(topology) ?? topologyProblem(topology));
  return message === undefined ? undefined : { ok: false, error: 'STREAMS_INVALID_TOPOLOGY', message };
}

function sizeProblem(heartbeat: StreamsHeartbeat): string | undefined {
  const {
    memberId,
    clientId,
    rackId = '',
    processId = '',
    userEndpoint,
    clientTags = [],
    taskOffsets = [],
  } = heartbeat;
  if (clientTags.length > clientTagsMax) return `A member can have at most ${clientTagsMax} client tags.`;
  if (Math.max(taskOffsets.length, heartbeat.owned?.size ?? 0) > tasksMax)
    return `A member can have at most ${tasksMax} tasks.`;
  const isLong =
    isTooLong(memberId, clientId, rackId, processId, userEndpoint?.host ?? '') ||
    clientTags.some(({ key, value }) => isTooLong(key, value)) ||
    taskOffsets.some(({ subtopologyId }) => isTooLong(subtopologyId));
  return isLong ? `Ids, hosts and client tags can have at most ${nameBytesMax} bytes.` : undefined;
}

function fieldProblem(heartbeat: StreamsHeartbeat): string | undefined {
  const { memberId, memberEpoch, rebalanceTimeoutMs, processId, topology, owned } = heartbeat;
  if (memberId === '') return 'The member id must not be empty.';
  if (memberEpoch < leaveEpoch) return `The member epoch must be at least ${leaveEpoch}.`;
  if (memberEpoch === leaveEpoch) return undefined;
  if (rebalanceTimeoutMs !== undefined && rebalanceTimeoutMs <= 0) return 'The rebalance timeout must be positive.';
  const port = heartbeat.userEndpoint?.port ?? 0;
  if (port < 0 || port > portMax) return `The port of an endpoint must be from 0 to ${portMax}.`;
  if (memberEpoch !== joinEpoch) return topology && 'A member may send its topology only when it joins.';
  if (topology === undefined || rebalanceTimeoutMs === undefined || !processId) {
    return 'A member must join with a topology, a process id and a rebalance timeout.';
  }
  return owned?.size === 0 ? undefined : 'A member must join with empty lists of tasks.';
}

function nameProblem(topology: Topology): string | undefined {
  for (const topic of topicsOf(topology)) {
    const problem = isInternalTopic(topic) ? `${topic} belongs to the brokers` : topicNameProblem(topic);
    if (problem !== undefined) return `The topology cannot use one of its topics: ${problem}.`;
  }
  return undefined;
}
