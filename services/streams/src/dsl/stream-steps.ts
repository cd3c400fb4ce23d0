// The stateless operators of a single stream.
import { withFixedKeys } from '../operators/fixed-key.ts';
import { passThrough } from '../operators/stateless.ts';
import { withRole } from '../topology/merged-updates.ts';
import type { TopicOf } from '../topology/node.ts';
import type { StoreList } from '../topology/options.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import type { Operator } from './operator.ts';
import { completeSerdes, follow, withSerdes } from './operators.ts';
import type { Concurrent, Named, Processed, Produced } from './options.ts';
import type { StreamOrigin } from './origins.ts';
import { sourceStream } from './sources.ts';

/** Maps the Java name of an operator to the parts of a record that it replaces. */
const replacedBy = {
  FILTER: [],
  PEEK: [],
  FOREACH: [],
  PRINTER: [],
  MAPVALUES: ['value'],
  FLATMAPVALUES: ['value'],
  'KEY-SELECT': ['key'],
  MAP: ['key', 'value'],
  FLATMAP: ['key', 'value'],
};

/** Adds a stateless operator. Serdes stay valid for the parts that it does not replace. */
export function step<K, V, K2, V2>(
  origin: StreamOrigin<K, V>,
  kind: keyof typeof replacedBy,
  supplier: ProcessorSupplier<K, V, K2, V2>,
  { name, concurrency }: Concurrent,
): StreamOrigin<K2, V2> {
  const { graph } = origin;
  const replaced: readonly string[] = replacedBy[kind];
  const rekeys = replaced.includes('key');
  const effect = rekeys ? 'rekeys' : replaced.length === 0 ? 'selects' : undefined;
  return {
    graph,
    operator: follow(origin, graph.nameOf(`KSTREAM-${kind}-`, name), supplier, { concurrency, effect }),
    key: rekeys ? undefined : origin.key,
    value: replaced.includes('value') ? undefined : origin.value,
    isRekeyed: rekeys || origin.isRekeyed,
  } as StreamOrigin<K2, V2>;
}

export function merged<K, V>(left: StreamOrigin<K, V>, right: StreamOrigin<K, V>, { name }: Named): StreamOrigin<K, V> {
  const { graph, key, value } = left;
  const operator = follow(left, graph.nameOf('KSTREAM-MERGE-', name), passThrough, { effect: 'merges' });
  graph.add(operator, right.operator);
  return {
    graph,
    operator,
    // Two serdes may serialize the same type differently.
    key: key === right.key ? key : undefined,
    value: value === right.value ? value : undefined,
    isRekeyed: left.isRekeyed || right.isRekeyed,
  };
}

/** Adds a custom processor. */
export function processed<K, V, K2, V2>(
  origin: StreamOrigin<K, V>,
  supplier: ProcessorSupplier<K, V, K2, V2>,
  { name, stores = [], concurrency, key, value }: Processed<K2, V2, StoreList>,
): StreamOrigin<K2, V2> {
  const { graph } = origin;
  // The topology refuses a supplier that is no function.
  if (typeof supplier === 'function') withRole('custom', supplier);
  const options = { stores: () => stores, concurrency };
  const operator = follow(origin, name ?? graph.nameOf('KSTREAM-PROCESSOR-'), supplier, options);
  return { graph, operator, key, value, isRekeyed: true } as StreamOrigin<K2, V2>;
}

/** Adds a custom processor that does not change keys. */
export function processedValues<K, V, R>(
  origin: StreamOrigin<K, V>,
  supplier: ProcessorSupplier<K, V, K, R>,
  options: Processed<K, R, StoreList>,
): StreamOrigin<K, R> {
  const name = options.name ?? origin.graph.nameOf('KSTREAM-PROCESSVALUES-');
  const result = processed(origin, withFixedKeys(supplier), { ...options, name });
  return { ...result, key: result.key ?? origin.key, isRekeyed: origin.isRekeyed };
}

export function writeTo<K, V>(
  origin: StreamOrigin<K, V>,
  topic: string | TopicOf<K, V>,
  options: Produced<K, V>,
): void {
  const { partitioner } = options;
  const name = origin.graph.nameOf('KSTREAM-SINK-', options.name);
  const addTo: Operator['addTo'] = (topology, parents) =>
    topology.addSink(name, { topic, parents, partitioner, ...completeSerdes(name, withSerdes(origin, options)) });
  origin.graph.add({ name, addTo }, origin.operator);
}

export function through<K, V>(origin: StreamOrigin<K, V>, topic: string, options: Produced<K, V>): StreamOrigin<K, V> {
  const { graph, key, value } = withSerdes(origin, options);
  writeTo(origin, topic, options);
  return sourceStream(graph, [topic], { key, value, name: options.name && `${options.name}-source` });
}
