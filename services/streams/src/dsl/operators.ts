// Steps that several operators of streams and tables share.
import type { Serde } from '@naru/client';
import { TopologyError } from '../errors.ts';
import type { StoreList } from '../topology/options.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import type { Operator } from './operator.ts';
import type { TopicSerdes } from './options.ts';
import type { KnownSerdes, Origin, StreamOrigin } from './origins.ts';

export interface FollowOptions extends Pick<Operator, 'joinsNullKeys' | 'effect'> {
  /** Returns the stores that the processor uses. Called when the topology is built. */
  readonly stores?: () => StoreList;
  readonly concurrency?: number | undefined;
}

/** Adds and returns an operator that consists of one processor. */
export function follow<KIn, VIn, KOut, VOut>(
  { graph, operator: parent }: Origin<unknown, unknown>,
  name: string,
  supplier: ProcessorSupplier<KIn, VIn, KOut, VOut>,
  { stores = () => [], concurrency, joinsNullKeys, effect }: FollowOptions = {},
): Operator {
  const operator: Operator = {
    name,
    addTo: (topology, parents) => topology.addProcessor(name, { parents, stores: stores(), concurrency }, supplier),
    joinsNullKeys,
    effect,
  };
  graph.add(operator, parent);
  return operator;
}

/** Returns both serdes, and throws if one is missing. Called when the topology is built. */
export function completeSerdes<K, V>(
  operator: string,
  { key, value }: KnownSerdes<K, V>,
): { readonly key: Serde<K>; readonly value: Serde<V> } {
  if (key !== undefined && value !== undefined) return { key, value };
  const part = key === undefined ? 'key' : 'value';
  throw new TopologyError(
    `${operator} has no serde for its ${part}s: their type has changed since a serde was last specified. ` +
      `Pass the option '${part}' to this operator, or to the preceding operator`,
  );
}

/** Calls the function once, when its result is needed. */
export function lazy<T>(make: () => T): () => T {
  let made: { readonly value: T } | undefined;
  return () => {
    made ??= { value: make() };
    return made.value;
  };
}

/** Returns the stream with the serdes from the options. */
export function withSerdes<K, V>(origin: StreamOrigin<K, V>, { key, value }: TopicSerdes<K, V>): StreamOrigin<K, V> {
  return { ...origin, key: key ?? origin.key, value: value ?? origin.value } as StreamOrigin<K, V>;
}
