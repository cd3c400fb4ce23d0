// A generated name is only a number, which a changed program can give to another operator.
import { murmur3 } from '../serialization/murmur3.ts';
import type { TopologyNode } from './node.ts';
import { namedTopics, type Topology } from './topology.ts';

/** A changelog or repartition topic whose name is generated. */
export interface GeneratedTopic {
  /** Without the application id. */
  readonly name: string;
  /** The operator that keeps the store, or reads the repartition topic. */
  readonly owner: TopologyNode;
  /** A hash of the operators and topics before the owner, and of the nearest output topics after it. */
  readonly signature: number;
}

const known = new WeakMap<Topology, readonly GeneratedTopic[]>();

export function generatedTopics(topology: Topology): readonly GeneratedTopic[] {
  const topics = known.get(topology) ?? find(topology);
  known.set(topology, topics);
  return topics;
}

function find(topology: Topology): GeneratedTopic[] {
  const { nodes, internalTopics } = topology;
  const owners = new Map<string, TopologyNode>();
  for (const node of nodes.toReversed()) {
    if (node.kind === 'source')
      for (const topic of namedTopics(node)) if (internalTopics.has(topic)) owners.set(topic, node);
    if (node.kind === 'processor')
      for (const store of node.stores)
        if (topology.changelogOf(store, '')?.isSource === false) owners.set(`${store}-changelog`, node);
  }
  const generated = [...owners].filter(([name]) => topology.isGenerated(name));
  if (generated.length === 0) return [];
  const feeds = (parent: TopologyNode, child: TopologyNode): boolean =>
    child.kind === 'source'
      ? parent.kind === 'sink' && namedTopics(child).some((one) => one === parent.topic && internalTopics.has(one))
      : child.parents.includes(parent.name);
  const parents = new Map(nodes.map((node) => [node, nodes.filter((one) => feeds(one, node))]));
  const children = new Map(nodes.map((node) => [node, nodes.filter((one) => feeds(node, one))]));
  const isOutput = (node: TopologyNode): boolean => node.kind === 'sink' && !internalTopics.has(node.topic as string);
  return generated.map(([name, owner]) => {
    const outputs = byDistance(owner, children).find((level) => level.some(isOutput)) ?? [];
    const around = [...byDistance(owner, parents), outputs.filter(isOutput)];
    return { name, owner, signature: hashOf(around.map((level) => level.map(labelOf).sort()).join(';')) };
  });
}

/** Names that differ only in their numbers can take each other's place. */
export function withoutNumbers(name: string): string {
  return name.replaceAll(/\d{10}/g, '');
}

/** The result is stored with committed offsets, so the function must not change. */
export function hashOf(text: string): number {
  return murmur3(Buffer.from(text)).readUInt32BE();
}

function labelOf(node: TopologyNode): string {
  if (node.kind === 'source') return withoutNumbers(String(node.topics));
  return withoutNumbers(node.kind === 'sink' && typeof node.topic === 'string' ? node.topic : node.name);
}

function byDistance(start: TopologyNode, edges: ReadonlyMap<TopologyNode, readonly TopologyNode[]>): TopologyNode[][] {
  const seen = new Set([start]);
  const levels = [[start]];
  for (const level of levels) {
    const next = [...new Set(level.flatMap((node) => edges.get(node) ?? []))].filter((node) => !seen.has(node));
    for (const node of next) seen.add(node);
    if (next.length > 0) levels.push(next);
  }
  return levels;
}
