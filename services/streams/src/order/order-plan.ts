import { nameOf } from '../application/plan.ts';
import { commonDivisor } from '../duration.ts';
import type { SinkNode, TopologyNode } from '../topology/node.ts';
import { downstreamOf, feeds, timingsOf } from '../topology/timing.ts';
import type { Topology } from '../topology/topology.ts';

/** Threads wait for each other once per epoch, so shorter epochs could make them slower than real time. */
const epochMinMs = 1_000;

/** How the tasks of a sub-topology take part in keeping records in timestamp order. */
export interface GroupOrder {
  readonly id: number;
  /** The topics that the tasks write in timestamp order, because they lead to a time-sensitive operator. */
  readonly writes: ReadonlySet<string>;
  /** The input topics that are written in this way, with the sub-topologies that write them. */
  readonly reads: ReadonlyMap<string, readonly number[]>;
  /** Between two multiples of this time, the order of the written records does not affect results. */
  readonly epochMs: number;
}

/** Returns the sub-topologies that must order their records. The list is empty for most topologies. */
export function orderPlan(topology: Topology, applicationId: string): GroupOrder[] {
  const groups = topology.subTopologies.map(({ id, nodes }) => ({ id, nodes, sinks: orderedSinks(topology, nodes) }));
  const topicOf = (sink: SinkNode): string => nameOf(topology, sink.topic as string, applicationId);
  return groups.flatMap(({ id, nodes, sinks }) => {
    const reads = new Map<string, number[]>();
    for (const writer of groups)
      for (const sink of writer.sinks)
        if (nodes.some((node) => node.kind === 'source' && feeds(sink, node)))
          reads.set(topicOf(sink), [...(reads.get(topicOf(sink)) ?? []), writer.id]);
    if (sinks.length === 0 && reads.size === 0) return [];
    const tolerances = sinks
      .flatMap((sink) => timingsOf(topology, downstreamOf(topology, sink)))
      .map(({ grace, step = 0 }) => Math.max(grace, step))
      .filter(Number.isFinite);
    const divisor = tolerances.reduce(commonDivisor, 0);
    const epochMs =
      tolerances.length === 0 ? Number.POSITIVE_INFINITY : Math.max(epochMinMs, tolerances.includes(0) ? 0 : divisor);
    return [{ id, writes: new Set(sinks.map(topicOf)), reads, epochMs }];
  });
}

/** A sink in a cycle, such as that of a foreign-key join, is excluded, because its tasks would wait for themselves. */
function orderedSinks(topology: Topology, nodes: readonly TopologyNode[]): SinkNode[] {
  const { subTopologies } = topology;
  const isInCycle = (sink: SinkNode): boolean => {
    const reached = new Set<TopologyNode>([sink]);
    for (const from of reached)
      for (const group of subTopologies)
        if (group.nodes.some((node) => node.kind === 'source' && feeds(from, node))) {
          if (group.nodes.includes(sink)) return true;
          for (const node of group.nodes) reached.add(node);
        }
    return false;
  };
  return nodes
    .filter((node) => node.kind === 'sink')
    .filter((sink) => timingsOf(topology, downstreamOf(topology, sink)).length > 0 && !isInCycle(sink));
}
