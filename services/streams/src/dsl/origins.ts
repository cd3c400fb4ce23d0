import type { Serde } from '@naru/client';
import type { Table } from '../operators/table.ts';
import type { Graph } from './graph.ts';
import type { Operator } from './operator.ts';

/** The serdes that are known for keys and values; undefined where the type has changed since the last one was given. */
export interface KnownSerdes<K, V> {
  readonly key: Serde<K> | undefined;
  readonly value: Serde<V> | undefined;
}

/** The operator that streams, tables and groups come from, and how their keys and values are written. */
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
  /** Its rows come from a versioned store. */
  readonly isVersioned: boolean;
  /** In a table of windows: how many milliseconds after its end a row is final. */
  readonly finalAfter?: number | undefined;
}

export interface GroupOrigin<K, V> extends Origin<K, V> {
  /** The repartition topic is called so; default: as the store of the aggregate. */
  readonly name: string | undefined;
  /** Kept for other aggregates of the group, if its topic has a name. */
  repartition?: Operator;
}
