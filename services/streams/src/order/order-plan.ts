import { groupBy } from '@naru/runtime';
import { nameOf } from '../application/plan.ts';
import { inflatedNodes } from '../earlier/inflated-headers.ts';
import { sharesStore } from '../tasks/run-ahead.ts';
import type { MergedTopic } from '../tasks/task-host.ts';
import { hasRole } from '../topology/merged-updates.ts';
import type { SinkNode, TopologyNode } from '../topology/node.ts';
import { closure, downstreamOf, feeds, isChildOf, timingsOf } from '../topology/timing.ts';
import { namedTopics, readsTopic, type Topology } from '../topology/topology.ts';

/** The merged topics by name. */
export type OrderPlan = ReadonlyMap<string, MergedTopic>;

/** A topic is merged if it leads to a time-sensitive operator. The plan is empty for most topologies. */
export function orderPlan(topology: Topology, applicationId: string): OrderPlan {
  const sinks = topology.nodes.filter((node) => node.kind === 'sink').filter((sink) => needsOrder(topology, sink));
  const topics = [...groupBy(sinks, ({ topic }) => nameOf(topology, topic as string, applicationId))].filter(
    ([, own]) => !own.some((sink) => isInCycle(topology, sink)),
  );
  const mergedSinks = topics.flatMap(([, own]) => own);
  const inflated = inflatedNodes(topology, mergedSinks);
  return new Map(
    topics.map(([name, own]) => {
      const mayBeInflated = own.some((sink) => inflated.has(sink));
      return [name, { name, mayBeInflated, ...writersOf(topology, applicationId, own) }];
    }),
  );
}

/** Whether the order in which a task with these nodes reads its partitions can change the results. */
export function isTimeSensitive(topology: Topology, nodes: readonly TopologyNode[]): boolean {
  return nodes.some((node) => node.kind === 'source' && needsOrder(topology, node));
}

function needsOrder(topology: Topology, start: TopologyNode): boolean {
  const reached = downstreamOf(topology, start);
  // The join of a stream with a table is no child of the table, but reads its store.
  const affected = topology.nodes.filter((node) => reached.some((one) => one === node || sharesStore(one, node)));
  return timingsOf(topology, affected).length > 0;
}

function writersOf(
  topology: Topology,
  applicationId: string,
  sinks: readonly SinkNode[],
): Pick<MergedTopic, 'writers' | 'isFedBy' | 'awaits'> {
  const groups = topology.subTopologies.filter(({ nodes }) => sinks.some((sink) => nodes.includes(sink)));
  const nodes = groups.flatMap((group) => group.nodes);
  const sources = nodes.filter((node) => node.kind === 'source');
  const named = new Map(
    sources.flatMap((one) => namedTopics(one).map((topic) => [nameOf(topology, topic, applicationId), one])),
  );
  const feeding = closure(topology, sinks, isChildOf);
  const isFedBy = (input: string): boolean =>
    feeding.has(named.get(input) ?? sources.find((one) => readsTopic(one, input))!);
  // Any input can trigger a scheduled function. A lookup shows that the builder has marked the custom processors.
  const maySchedule =
    !nodes.some((node) => hasRole(node, 'looks-up')) || [...feeding].some((node) => hasRole(node, 'custom'));
  return { writers: groups.map(({ id }) => id), isFedBy, awaits: (input) => maySchedule || isFedBy(input) };
}

/** The tasks in a cycle, such as that of a foreign-key join, would wait for themselves. */
function isInCycle({ subTopologies }: Topology, sink: SinkNode): boolean {
  const reached = new Set<TopologyNode>([sink]);
  for (const from of reached)
    for (const group of subTopologies)
      if (group.nodes.some((node) => node.kind === 'source' && feeds(from, node))) {
        if (group.nodes.includes(sink)) return true;
        for (const node of group.nodes) reached.add(node);
      }
  return false;
}
