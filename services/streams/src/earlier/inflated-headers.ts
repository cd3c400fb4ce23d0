// After a join with a table, release 0.6.0 wrote the time of the table's row into the header `naru.progress`. Such an
// inflated header would let later records overtake its record. Correct headers in these topics have a leading zero.
import { hasRole } from '../topology/merged-updates.ts';
import type { SinkNode, TopologyNode } from '../topology/node.ts';
import { closure, feeds, isChildOf } from '../topology/timing.ts';
import type { Topology } from '../topology/topology.ts';

/** Given the sinks of all merged topics, returns the nodes that inflated times may have reached. */
export function inflatedNodes(topology: Topology, sinks: readonly SinkNode[]): Set<TopologyNode> {
  const afterSideInputs = sinks.filter((sink) => hasSideInput(topology, sink));
  // Final results are ranked long after their timestamps, which therefore cannot replace their headers.
  return closure(topology, afterSideInputs, (from, to) => feeds(from, to) && !hasRole(to, 'finalizes'));
}

/** Whether the task of a sink also reads records that cannot reach the sink. */
function hasSideInput(topology: Topology, sink: SinkNode): boolean {
  const feeding = closure(topology, [sink], isChildOf);
  const { nodes } = topology.subTopologies.find((group) => group.nodes.includes(sink))!;
  return nodes.some((node) => node.kind === 'source' && !feeding.has(node));
}

export function markedAsCorrect(progress: number): string {
  return progress > 0 && progress < 1e14 ? `0${progress}` : String(progress);
}

export function isMarkedAsCorrect(header: string): boolean {
  return header.startsWith('0');
}

/**
 * Returns the time by which a record with an inflated header is sorted. The record moves up, but stays behind all lower
 * offsets, whose highest time is `before`. The committed offset then covers it, so that stored cuts keep their meaning.
 */
export function deflated(header: number, timestamp: number, before: number): number {
  return Math.min(header, Math.max(timestamp, before));
}
