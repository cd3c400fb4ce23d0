import { nameOf } from '../application/plan.ts';
import { sharesStore } from '../tasks/run-ahead.ts';
import type { SinkNode, TopologyNode } from '../topology/node.ts';
import { downstreamOf, feeds, timingsOf } from '../topology/timing.ts';
import type { Topology } from '../topology/topology.ts';

/** The topics whose readers merge the records of all writing tasks by time, with the sub-topologies that write them. */
export type OrderPlan = ReadonlyMap<string, readonly number[]>;

/** A topic is merged if it leads to a time-sensitive operator. The plan is empty for most topologies. */
export function orderPlan(topology: Topology, applicationId: string): OrderPlan {
  const plan = new Map<string, number[]>();
  const cyclic: string[] = [];
  for (const { id, nodes } of topology.subTopologies)
    for (const sink of nodes.filter((node) => node.kind === 'sink')) {
      const reached = downstreamOf(topology, sink);
      // The join of a stream with a table is no child of the table, but reads its store.
      const affected = topology.nodes.filter((node) => reached.some((one) => one === node || sharesStore(one, node)));
      if (timingsOf(topology, affected).length === 0) continue;
      const topic = nameOf(topology, sink.topic as string, applicationId);
      plan.set(topic, [...(plan.get(topic) ?? []), id]);
      if (isInCycle(topology, sink)) cyclic.push(topic);
    }
  for (const topic of cyclic) plan.delete(topic);
  return plan;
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
