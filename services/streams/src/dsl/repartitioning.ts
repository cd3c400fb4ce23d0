// Moves records to the partition of their key through an internal topic.
import { passThrough, withKeys } from '../operators/stateless.ts';
import type { StreamPartitioner } from '../topology/node.ts';
import type { Graph } from './graph.ts';
import { childrenOf, type Edges, type Operator } from './operator.ts';
import { completeSerdes, withSerdes } from './operators.ts';
import type { Repartitioned } from './options.ts';
import type { KnownSerdes, StreamOrigin } from './origins.ts';

interface Repartitioning<K, V> extends KnownSerdes<K, V> {
  /** The name of the topic. The suffix `-repartition` is added if it is missing. */
  readonly topic: string;
  readonly partitions?: number | undefined;
  readonly partitioner?: StreamPartitioner<K, V> | undefined;
  readonly keepsNullKeys?: boolean;
}

/** Adds an explicit repartitioning. The optimizer does not move it. */
export function repartitioned<K, V>(origin: StreamOrigin<K, V>, options: Repartitioned<K, V>): StreamOrigin<K, V> {
  const { graph, key, value } = withSerdes(origin, options);
  const topic = options.name ?? graph.nameOf('KSTREAM-REPARTITION-');
  const operator = throughTopic({ ...options, topic, key, value }, nodeNames(graph, topic), false);
  graph.add(operator, origin.operator);
  return { graph, operator, key, value, isRekeyed: false };
}

/** Creates a repartitioning that another operator requires. The caller adds it to the graph. */
export function repartition<K, V>(graph: Graph, plan: Repartitioning<K, V>): Operator {
  return throughTopic(plan, nodeNames(graph, plan.topic), true);
}

/** Returns the stream partitioned by its key. Unnamed joins of a stream share one repartition topic. */
export function partitionedForJoin<K, V>(stream: StreamOrigin<K, V>, name: string | undefined): StreamOrigin<K, V> {
  const { graph, operator: parent, key, value } = stream;
  if (!stream.isRekeyed) return stream;
  // Java consumes the indexes even if the topic is shared.
  const added = repartition(graph, { topic: name ?? parent.name, key, value });
  const operator = (name === undefined ? graph.joinRepartitions.get(parent) : undefined) ?? added;
  if (operator === added) graph.add(operator, parent);
  if (name === undefined) graph.joinRepartitions.set(parent, operator);
  return { ...stream, operator, isRekeyed: false };
}

type NodeNames = readonly [sink: string, filter: string, source: string];

function nodeNames(graph: Graph, name: string): NodeNames {
  // As in Java, the nodes have generated names if the topic has a generated name.
  const given = /^KSTREAM.*-[0-9]{10}$/.test(name) ? undefined : withSuffix(name);
  return [
    graph.nameOf('KSTREAM-SINK-', given, '-sink'),
    graph.nameOf('KSTREAM-FILTER-', given, '-filter'),
    graph.nameOf('KSTREAM-SOURCE-', given, '-source'),
  ];
}

function throughTopic<K, V>(plan: Repartitioning<K, V>, names: NodeNames, canBeShared: boolean): Operator {
  const [sink, nullKeyFilter, source] = names;
  const topic = withSuffix(plan.topic);
  const shared = (keepsNullKeys: boolean): Operator =>
    throughTopic({ ...plan, keepsNullKeys }, [`${topic}-sink`, `${topic}-filter`, `${topic}-source`], false);
  const operator: Operator = {
    name: source,
    shared: canBeShared ? shared : undefined,
    addTo: (topology, parents, { edges }) => {
      const serdes = completeSerdes(`Topic ${topic}`, plan);
      const passesAll = plan.keepsNullKeys === true || needsNullKeys(edges, operator);
      topology
        .addInternalTopic(topic, plan.partitions)
        .addProcessor(nullKeyFilter, { parents }, passesAll ? passThrough : withKeys)
        .addSink(sink, { topic, parents: [nullKeyFilter], ...serdes, partitioner: plan.partitioner })
        .addSource(source, { topics: [topic], ...serdes });
    },
  };
  return operator;
}

function withSuffix(name: string): string {
  return name.endsWith('-repartition') ? name : `${name}-repartition`;
}

/** Whether a downstream operator joins records with null keys. */
function needsNullKeys(edges: Edges, operator: Operator): boolean {
  return childrenOf(edges, operator).some((child) => child.joinsNullKeys === true || needsNullKeys(edges, child));
}
