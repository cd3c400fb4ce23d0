// Joins in which each record of a stream looks up one row.

import type { Duration } from '../duration.ts';
import { TopologyError } from '../errors.ts';
import { type Joiner, joinWithTable } from '../operators/joins.ts';
import { checked, durationOption } from '../option-checks.ts';
import type { StreamRecord } from '../record.ts';
import { graceBuffer } from '../stores/grace-buffer.ts';
import { withRole } from '../topology/merged-updates.ts';
import { synchronized } from '../topology/timing.ts';
import type { GlobalKTable } from './global-table.ts';
import { completeSerdes, follow, lazy, withSerdes } from './operators.ts';
import { grouped } from './option-names.ts';
import type { Named, TopicSerdes } from './options.ts';
import type { StreamOrigin, TableOrigin } from './origins.ts';
import { partitionedForJoin } from './repartitioning.ts';

/** Options of a stream-table join. The serdes apply to the stream. */
export interface Joined<K, V> extends Named, TopicSerdes<K, V> {
  /** How long records are buffered, in stream time, to wait for late versions. Requires a versioned table. */
  readonly grace?: Duration | undefined;
}

/** Options of a join between a stream and a global table. */
export interface GlobalJoined<K, V, F> extends Named {
  /** Returns the key of the row that a record is joined with, or null or undefined if there is none. */
  readonly foreignKey: (record: StreamRecord<K, NonNullable<V>>) => NoInfer<F> | null | undefined;
}

export function joinedWithTable<K, L, R, Result>(
  given: StreamOrigin<K, L>,
  table: TableOrigin<K, R>,
  joiner: Joiner<K, L, R | null, Result>,
  isLeft: boolean,
  options: Joined<K, L>,
): StreamOrigin<K, Result> {
  checked(isLeft ? 'leftJoin with a table' : 'join with a table', options, [...grouped, 'grace']);
  const stream = partitionedForJoin(withSerdes({ ...given, key: given.key ?? table.key }, options), options.name);
  const { graph, key } = stream;
  const name = graph.nameOf(isLeft ? 'KSTREAM-LEFTJOIN-' : 'KSTREAM-JOIN-', options.name);
  const grace = options.grace === undefined ? undefined : durationOption(name, 'grace', options.grace);
  if (grace !== undefined && !table.isVersioned)
    throw new TopologyError(
      `${name} has a 'grace', which needs a versioned table: give the table a 'historyRetention'`,
    );
  const store = `${name}-Buffer`;
  const buffer =
    grace === undefined ? undefined : lazy(() => graceBuffer(store, completeSerdes(`Store ${store}`, stream), grace));
  const reader = table.table.reader();
  const processor = synchronized(joinWithTable({ reader, joiner, isLeft, buffer, keyOf: (record) => record.key }));
  const operator = follow(stream, name, withRole('looks-up', processor), {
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
  checked(isLeft ? 'leftJoin with a global table' : 'join with a global table', options, ['name', 'foreignKey']);
  // Java also uses this prefix for inner joins.
  const name = stream.graph.nameOf('KSTREAM-LEFTJOIN-', options.name);
  if (typeof options.foreignKey !== 'function')
    throw new TopologyError(`${name} joins a global table: it needs the option 'foreignKey', such as ({ key }) => key`);
  const foreignKey = options.foreignKey as (record: StreamRecord<K, L>) => F | null | undefined;
  const keyOf = (record: StreamRecord<K, L>): F | null => foreignKey(record) ?? null;
  const processor = joinWithTable({ reader, joiner, isLeft, keyOf });
  const operator = follow(stream, name, processor, { stores: () => [store], joinsNullKeys: isLeft });
  return { ...stream, operator, value: undefined };
}
