// Joins in which each record of a stream looks up one row.
import { type Duration, milliseconds } from '../duration.ts';
import { TopologyError } from '../errors.ts';
import { type Joiner, joinWithTable } from '../operators/joins.ts';
import type { StreamRecord } from '../record.ts';
import { graceBuffer } from '../stores/grace-buffer.ts';
import type { GlobalKTable } from './global-table.ts';
import { completeSerdes, follow, lazy, withSerdes } from './operators.ts';
import type { Named, Serdes } from './options.ts';
import type { StreamOrigin, TableOrigin } from './origins.ts';
import { partitionedForJoin } from './repartitioning.ts';

/** Options of a stream-table join. The serdes apply to the stream. */
export interface Joined<K, V> extends Named, Serdes<K, V> {
  /** How long records are buffered, in stream time, to wait for late versions. Requires a versioned table. */
  readonly grace?: Duration | undefined;
}

/** Options of a join between a stream and a global table. */
export interface GlobalJoined<K, V, F> extends Named {
  /** Returns the key of the row that a record is joined with, or null if there is none. */
  readonly foreignKey: (record: StreamRecord<K, NonNullable<V>>) => NoInfer<F> | null;
}

export function joinedWithTable<K, L, R, Result>(
  given: StreamOrigin<K, L>,
  table: TableOrigin<K, R>,
  joiner: Joiner<K, L, R | null, Result>,
  isLeft: boolean,
  options: Joined<K, L>,
): StreamOrigin<K, Result> {
  const stream = partitionedForJoin(withSerdes({ ...given, key: given.key ?? table.key }, options), options.name);
  const { graph, key } = stream;
  const name = graph.nameOf(isLeft ? 'KSTREAM-LEFTJOIN-' : 'KSTREAM-JOIN-', options.name);
  const grace = options.grace === undefined ? undefined : milliseconds(options.grace);
  if (grace !== undefined && !table.isVersioned)
    throw new TopologyError(
      `${name} has a 'grace', which needs a versioned table: give the table a 'historyRetention'`,
    );
  const store = `${name}-Buffer`;
  const buffer =
    grace === undefined ? undefined : lazy(() => graceBuffer(store, completeSerdes(`Store ${store}`, stream), grace));
  const reader = table.table.reader();
  const processor = joinWithTable({ reader, joiner, isLeft, buffer, keyOf: (record) => record.key });
  const operator = follow(stream, name, processor, {
    stores: () => [...(buffer === undefined ? [] : [buffer()]), ...reader.stores()],
    joinsNullKeys: isLeft,
  });
  graph.copartition(operator, table.operator);
  return { graph, operator, key, value: undefined, isRekeyed: false };
}

export function joinedWithGlobalTable<K, L, F, R, Result>(
  stream: StreamOrigin<K, L>,
  { reader, store }: GlobalKTable<F, R>,
  joiner: Joiner<K, L, R | null, Result>,
  isLeft: boolean,
  options: Partial<GlobalJoined<K, L, F>>,
): StreamOrigin<K, Result> {
  // Java also uses this prefix for inner joins.
  const name = stream.graph.nameOf('KSTREAM-LEFTJOIN-', options.name);
  if (typeof options.foreignKey !== 'function')
    throw new TopologyError(`${name} joins a global table: it needs the option 'foreignKey', such as ({ key }) => key`);
  const keyOf = options.foreignKey as (record: StreamRecord<K, L>) => F | null;
  const processor = joinWithTable({ reader, joiner, isLeft, keyOf });
  const operator = follow(stream, name, processor, { stores: () => [store], joinsNullKeys: isLeft });
  return { ...stream, operator, value: undefined };
}
