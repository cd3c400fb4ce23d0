// Finds the parts of a topology whose results depend on the order of timestamps.
import type { StoreDefinition, Timing } from '../stores/store-definition.ts';
import type { SourceNode, TopologyNode } from './node.ts';
import { readsTopic, type Topology } from './topology.ts';

const synchronizedSuppliers = new WeakSet<object>();

/** Marks a processor that drops no late records, but expects the records of its task's topics in timestamp order. */
export function synchronized<Supplier extends object>(supplier: Supplier): Supplier {
  synchronizedSuppliers.add(supplier);
  return supplier;
}

/**
 * Returns the node and all nodes that its records can reach, also through topics that the topology writes and reads.
 */
export function downstreamOf(topology: Topology, start: TopologyNode): TopologyNode[] {
  return [...closure(topology, [start], feeds)];
}

/** Returns these nodes and all nodes to which a chain of links leads from them. */
export function closure(
  { nodes }: Pick<Topology, 'nodes'>,
  starts: readonly TopologyNode[],
  isLinked: (from: TopologyNode, to: TopologyNode) => boolean,
): Set<TopologyNode> {
  const reached = new Set(starts);
  for (const from of reached) for (const node of nodes) if (isLinked(from, node)) reached.add(node);
  return reached;
}

/** Whether `to` receives the records of `from`, directly or through a topic. */
export function feeds(from: TopologyNode, to: TopologyNode): boolean {
  if (to.kind !== 'source') return to.parents.includes(from.name);
  return from.kind === 'sink' && typeof from.topic === 'string' && readsTopic(to, from.topic);
}

/** Whether `child` receives the records of `parent` within one task. */
export function isChildOf(child: TopologyNode, parent: TopologyNode): boolean {
  return child.kind !== 'source' && feeds(parent, child);
}

/** Returns the timings of these nodes. The list is empty if the order of timestamps does not matter to them. */
export function timingsOf({ stores }: Topology, nodes: readonly TopologyNode[]): Timing[] {
  return nodes.flatMap((node) => {
    if (node.kind !== 'processor') return [];
    const own = synchronizedSuppliers.has(node.supplier) ? [{ grace: Number.POSITIVE_INFINITY }] : [];
    return [...own, ...[...node.stores].flatMap((store) => stores.get(store)?.timing ?? [])];
  });
}

/** Returns the shortest grace period that the records of a source meet, or 0 if they only look up tables. */
export function graceOf(topology: Topology, source: SourceNode): number {
  const shortest = Math.min(...timingsOf(topology, downstreamOf(topology, source)).map(({ grace }) => grace));
  return Number.isFinite(shortest) ? shortest : 0;
}

/** The upper bound is the default of the brokers' `message.timestamp.after.max.ms`, which changelog topics enforce. */
const aheadMs = { min: 900_000, max: 3_600_000 };

/**
 * Returns how far the timestamps of a source may be ahead of the wall clock. By default, the limit applies only if a
 * timestamp can close a window, or if it lets a handler skip a record that a changelog topic would reject. A record
 * that is ahead by less than the grace period closes no window early.
 */
export function aheadMaxOf(
  topology: Topology,
  source: SourceNode,
  setting: number | undefined,
  hasHandler: boolean,
): number {
  const { topics } = source;
  const isInternal = !(topics instanceof RegExp) && topics.every((topic) => topology.internalTopics.has(topic));
  if (isInternal || setting === -1) return Number.POSITIVE_INFINITY;
  if (setting !== undefined) return setting;
  const stores = downstreamOf(topology, source)
    .flatMap((node) => (node.kind === 'processor' ? [...node.stores] : []))
    .flatMap((name) => topology.stores.get(name) ?? []);
  const graces = stores.flatMap(({ timing }) => timing?.grace ?? []);
  if (graces.length > 0) return Math.max(aheadMs.min, Math.min(aheadMs.max, ...graces));
  return hasHandler && stores.some(hasDefaultLimit) ? aheadMs.max : Number.POSITIVE_INFINITY;
}

function hasDefaultLimit({ isLogged, topicConfigs }: StoreDefinition): boolean {
  return isLogged !== false && !Object.keys(topicConfigs ?? {}).some((name) => name.startsWith('message.timestamp.'));
}
