import type { Serde } from '@naru/client';
import type { Table } from '../operators/table.ts';
import type { Graph } from './graph.ts';
import type { Operator } from './operator.ts';
import type { Windowing } from './windowing.ts';

/** The known serdes of keys and values. A serde is undefined if the type has changed since it was specified. */
export interface KnownSerdes<K, V> {
  readonly key: Serde<K> | undefined;
  readonly value: Serde<V> | undefined;
}

/** The operator that produces a stream, table or group, with the serdes of its keys and values. */
export interface Origin<K, V> extends KnownSerdes<K, V> {
  readonly graph: Graph;
  readonly operator: Operator;
}

export interface StreamOrigin<K, V> extends Origin<K, V> {
  /** The key may have changed since the records were partitioned by it. */
  readonly isRekeyed: boolean;
}

export interface TableOrigin<K, V> extends Origin<K, V> {
  readonly table: Table<K, V>;
  /** True if the rows come from a versioned store. */
  readonly isVersioned: boolean;
  /** Set if the keys are the windows of an aggregation. @internal */
  readonly windowing?: Windowing | undefined;
}

export interface GroupOrigin<K, V> extends Origin<K, V> {
  /** The name of the repartition topic. Default: the name of the aggregation's store. */
  readonly name: string | undefined;
  /** Reused by other aggregations of the group if the repartition topic is named. */
  repartition?: Operator;
}
