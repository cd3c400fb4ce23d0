import { inHashOrder } from './hash-order.ts';
import type { TopologyNode } from './node.ts';
import type { SubTopology } from './sub-topologies.ts';

/** A node while its sub-topology is described. */
interface Described {
  readonly node: TopologyNode;
  /** The node itself plus its descendants, each counted once for each path to it. */
  size: number;
  readonly parents: Described[];
  readonly children: Described[];
}

/** Produces exactly the same text as Java, because tools parse it. */
export function describeTopology(parts: readonly SubTopology[]): string {
  const texts = parts.map(({ id, nodes, global }) =>
    global === undefined
      ? `  Sub-topology: ${id}\n${describePart(nodes)}\n`
      : `  Sub-topology: ${id} for global store (will not generate tasks)\n${describePart(nodes)}`,
  );
  return `Topologies:\n ${texts.join('')}`;
}

function describePart(part: readonly TopologyNode[]): string {
  const shown = part.filter((node) => node.kind !== 'sink' || node.isDescribed !== false);
  const inOrder = inHashOrder(shown, ({ name }) => name, false);
  const all = new Map(inOrder.map((node) => [node.name, { node, size: 1, parents: [], children: [] } as Described]));
  // Java sorts related nodes while it is still computing sizes, so the order of this loop affects the text.
  for (const described of all.values()) {
    for (const name of described.node.parents) {
      const parent = all.get(name) as Described;
      insert(described.parents, parent);
      insert(parent.children, described);
      grow(parent, described.size);
    }
  }
  return [...all.values()]
    .sort(largestFirst)
    .map((described) => `    ${lines(described).join('\n      ')}\n`)
    .join('');
}

function insert(relatives: Described[], added: Described): void {
  const index = relatives.findIndex((relative) => largestFirst(added, relative) < 0);
  relatives.splice(index === -1 ? relatives.length : index, 0, added);
}

function grow(described: Described, size: number): void {
  described.size += size;
  for (const parent of described.parents) grow(parent, size);
}

function largestFirst(a: Described, b: Described): number {
  if (a.size !== b.size) return b.size - a.size;
  return a.node.name < b.node.name ? -1 : 1;
}

function lines({ node, parents, children }: Described): string[] {
  const next = `--> ${names(children)}`;
  const previous = `<-- ${names(parents)}`;
  switch (node.kind) {
    case 'source': {
      const topics = node.topics instanceof RegExp ? node.topics.source : set(node.topics);
      return [`Source: ${node.name} (topics: ${topics})`, next];
    }
    case 'processor':
      return [`Processor: ${node.name} (stores: ${set([...node.stores])})`, next, previous];
    case 'sink': {
      const topic = typeof node.topic === 'string' ? `topic: ${node.topic}` : `extractor class: ${node.topic.name}`;
      return [`Sink: ${node.name} (${topic})`, previous];
    }
  }
}

function names(relatives: readonly Described[]): string {
  return relatives.map(({ node }) => node.name).join(', ') || 'none';
}

function set(members: readonly string[]): string {
  return `[${inHashOrder(members, (member) => member, true).join(', ')}]`;
}
