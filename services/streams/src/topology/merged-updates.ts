// A record cache omits some updates of its table, and delays the others. This file finds the tables for which a
// downstream operator would then compute different results.
import type { ProcessorNode, TopologyNode } from './node.ts';
import { feeds } from './timing.ts';
import type { Topology } from './topology.ts';

/**
 * How a processor responds to omitted and delayed updates. One without a role keeps only the latest value of each row,
 * or leaves the choice to the application.
 *
 * - `finalizes`: It emits the same sequence of final results, but possibly later.
 * - `follows-time`: Its results depend on the sequence of its records.
 * - `interleaves`: They also depend on the order between several inputs.
 * - `looks-up`: It reads the stores of a table at the moment when a record arrives.
 * - `custom`: The application has written it, so it may also forward records from a scheduled function.
 */
export type Role = 'finalizes' | 'follows-time' | 'interleaves' | 'looks-up' | 'custom';

/** The records that flow from a cache to a node. `mixed` are final results that have met another input. */
type Flow = 'updates' | 'final' | 'mixed';

const roles = new WeakMap<object, Role | undefined>();

export function withRole<Supplier extends object>(role: Role | undefined, supplier: Supplier): Supplier {
  roles.set(supplier, role);
  return supplier;
}

export function hasRole(node: TopologyNode, role: Role): boolean {
  return node.kind === 'processor' && roles.get(node.supplier) === role;
}

/** Whether the table that a node writes may hold back its updates until its cache is flushed. */
export function mayMergeUpdates(topology: Topology, writer: TopologyNode): boolean {
  const { nodes } = topology;
  const visited = new Set<string>();
  const isNoticedAfter = (from: TopologyNode, flow: Flow): boolean =>
    nodes.some((node) => {
      if (!feeds(from, node) || visited.has(`${flow} ${node.name}`)) return false;
      visited.add(`${flow} ${node.name}`);
      // A topic also has the results of the other tasks.
      const meetsOthers = node.kind === 'source' || nodes.some((one) => one !== from && feeds(one, node));
      const arriving = flow === 'final' && meetsOthers ? 'mixed' : flow;
      if (node.kind !== 'processor') return isNoticedAfter(node, arriving);
      const leaving = roles.get(node.supplier) === 'finalizes' ? 'final' : arriving;
      return notices(topology, node, arriving) || isNoticedAfter(node, leaving);
    });
  return !isNoticedAfter(writer, 'updates');
}

function notices({ nodes, stores }: Topology, node: ProcessorNode, flow: Flow): boolean {
  const role = roles.get(node.supplier);
  if (role === 'interleaves' || (role === 'follows-time' && flow !== 'final')) return true;
  // Final results must not meet later rows, and no record must wait until its row has expired.
  if (role === 'looks-up') return flow !== 'updates' || [...node.stores].some((name) => stores.get(name)?.timing);
  // A store needs every update at once if it keeps versions, or if a stream looks up its rows.
  // The first node that uses a store is its writer.
  return [...node.stores].some((name) => {
    const users = nodes.filter((one) => one.kind === 'processor').filter((one) => one.stores.has(name));
    const isLookedUp = users.some(({ supplier }) => roles.get(supplier) === 'looks-up');
    return users[0] === node && (isLookedUp || stores.get(name)?.queryable?.kind === 'versioned');
  });
}
