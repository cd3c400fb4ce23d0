import { contentHash } from './content-hash.ts';
import type { StreamsMember } from './group-state.ts';
import type { Endpoint, EndpointPartitions, TopicPartitions } from './group-types.ts';
import type { TaskPlan } from './task-plan.ts';
import { type TaskIds, taskLists } from './task-set.ts';
import { inputsOf, type Topology } from './topology.ts';

/** The locations of the tasks, so that any instance can route a query. */
export interface Endpoints {
  /**
   * A hash of the list rather than a counter, so that it remains valid under the next coordinator. 0 for the empty
   * list.
   */
  readonly epoch: number;
  readonly list: EndpointPartitions[];
}

const epochMax = 2 ** 31 - 1;

export function endpointsOf(members: Iterable<StreamsMember>, topology: Topology, plan: TaskPlan): Endpoints {
  // All members of an endpoint share one entry, because the Java client keeps only the last entry for an endpoint.
  const hosts = new Map<string, { readonly userEndpoint: Endpoint; readonly tasks: Set<string> }>();
  for (const { metadata, current } of members) {
    if (metadata.userEndpoint === null) continue;
    const { host, port } = metadata.userEndpoint;
    const entry = hosts.get(`${host}:${port}`) ?? { userEndpoint: { host, port }, tasks: new Set() };
    hosts.set(`${host}:${port}`, entry);
    for (const key of current.assigned) entry.tasks.add(key);
  }
  if (hosts.size === 0) return { epoch: 0, list: [] };
  const inputs = new Map(topology.subtopologies.map((one) => [one.subtopologyId, inputsOf(one)]));
  const read = ({ subtopologyId, partitions }: TaskIds): TopicPartitions[] =>
    (inputs.get(subtopologyId) ?? [])
      .map((topic) => ({ topic, partitions: partitions.filter((one) => one < (plan.partitions.get(topic) ?? 0)) }))
      .filter((one) => one.partitions.length > 0);
  const list = [...hosts]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, { userEndpoint, tasks }]) => {
      const { activeTasks, standbyTasks } = taskLists(tasks);
      return {
        userEndpoint,
        activePartitions: activeTasks.flatMap(read),
        standbyPartitions: standbyTasks.flatMap(read),
      };
    });
  return { epoch: 1 + (contentHash(list) % epochMax), list };
}
