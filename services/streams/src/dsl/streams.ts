import { TopologyError } from '../errors.ts';
import type { Aggregator } from '../operators/aggregate.ts';
import type { Joiner } from '../operators/joins.ts';
import type { KeyValue, ValueMapper } from '../operators/stateless.ts';
import * as stateless from '../operators/stateless.ts';
import type { SessionWindows, SlidingWindows, TimeWindows } from '../operators/windows.ts';
import { checked, functionsOf } from '../option-checks.ts';
import type { StreamRecord, Windowed } from '../record.ts';
import type { TopicOf } from '../topology/node.ts';
import type { ConnectedStores, StoreList } from '../topology/options.ts';
import type { Awaitable, ProcessorSupplier } from '../topology/processor.ts';
import { resultOf } from '../topology/result.ts';
import type { Cogrouped, Cogrouping, Grouping, Reducer, SessionAggregators, SessionMerger } from './aggregates.ts';
import { aggregated, aggregatedTogether, byKey, counted, reduced, type StreamGroup } from './aggregates.ts';
import { type Branches, type BranchStreams, branched } from './branches.ts';
import type { ForeignKeyJoined } from './foreign-key-joins.ts';
import type { RecordMapper, Sync } from './functions.ts';
import { GlobalKTable } from './global-table.ts';
import { type GlobalJoined, type Joined, joinedWithGlobalTable, joinedWithTable } from './lookup-joins.ts';
import { withSerdes } from './operators.ts';
import * as names from './option-names.ts';
import type {
  Concurrent,
  Named,
  Processed,
  Produced,
  Repartitioned,
  Stored,
  StoredWindows,
  TopicSerdes,
} from './options.ts';
import type { GroupOrigin, StreamOrigin, TableOrigin } from './origins.ts';
import { repartitioned } from './repartitioning.ts';
import { joinedStreams, type OuterSides, type StreamJoined } from './stream-joins.ts';
import { merged, processed, processedValues, step, through, writeTo } from './stream-steps.ts';
import { type SuppressOptions, suppressed } from './suppression.ts';
import { aggregateRows, countRows, type RowAggregators, reduceRows, regrouped } from './table-aggregates.ts';
import { changesOf, derive, joinTables, tableOf } from './tables.ts';
import { type EmitOptions, inWindows } from './windowed.ts';

// These classes create each other, so they are in one file. Their implementation is in the neighbouring files.

/** A stream of independent records. Functions receive the record; functions on values receive the value first. */
export class KStream<K, V> {
  readonly #origin: StreamOrigin<K, V>;

  /** @internal */
  constructor(origin: StreamOrigin<K, V>) {
    this.#origin = origin;
  }

  /** Keeps the records that match the predicate. A type guard narrows their type. */
  filter<V2 extends V>(
    predicate: (record: StreamRecord<K, V>) => record is StreamRecord<K, V2>,
    options?: Named,
  ): KStream<K, V2>;
  filter(predicate: RecordMapper<K, V, boolean>, options?: Concurrent): KStream<K, V>;
  filter(predicate: RecordMapper<K, V, boolean>, options: Concurrent = {}): KStream<K, V> {
    checked('filter', options, names.concurrent);
    return new KStream(step(this.#origin, 'FILTER', stateless.filter(predicate), options));
  }

  /** Drops the records that match the predicate. */
  filterNot(predicate: RecordMapper<K, V, boolean>, options: Concurrent = {}): KStream<K, V> {
    checked('filterNot', options, names.concurrent);
    return new KStream(step(this.#origin, 'FILTER', stateless.filter(predicate, false), options));
  }

  /** Transforms each record. The stream is repartitioned by the new key if a later operator requires it. */
  map<K2, V2>(mapper: RecordMapper<K, V, KeyValue<K2, V2>>, options: Concurrent = {}): KStream<K2, V2> {
    checked('map', options, names.concurrent);
    return new KStream(step(this.#origin, 'MAP', stateless.map(mapper), options));
  }

  /** Transforms each record into zero or more records. */
  flatMap<K2, V2>(mapper: RecordMapper<K, V, Iterable<KeyValue<K2, V2>>>, options: Concurrent = {}): KStream<K2, V2> {
    checked('flatMap', options, names.concurrent);
    return new KStream(step(this.#origin, 'FLATMAP', stateless.flatMap(mapper), options));
  }

  /** Transforms the value of each record. */
  mapValues<R>(mapper: ValueMapper<K, V, Awaitable<R>>, options: Concurrent = {}): KStream<K, R> {
    checked('mapValues', options, names.concurrent);
    return new KStream(step(this.#origin, 'MAPVALUES', stateless.mapValues(mapper), options));
  }

  /** Transforms each record into zero or more records with the same key. */
  flatMapValues<R>(mapper: ValueMapper<K, V, Awaitable<Iterable<R>>>, options: Concurrent = {}): KStream<K, R> {
    checked('flatMapValues', options, names.concurrent);
    return new KStream(step(this.#origin, 'FLATMAPVALUES', stateless.flatMapValues(mapper), options));
  }

  /** Sets a new key for each record. */
  selectKey<K2>(selector: (record: StreamRecord<K, V>) => K2, options: Named = {}): KStream<K2, V> {
    checked('selectKey', options, names.named);
    const mapper = (record: StreamRecord<K, V>): KeyValue<K2, V> => ({ key: selector(record), value: record.value });
    return new KStream(step(this.#origin, 'KEY-SELECT', stateless.map(mapper), options));
  }

  /** Calls a function for each record, and forwards the record unchanged. */
  peek(action: RecordMapper<K, V, unknown>, options: Concurrent = {}): KStream<K, V> {
    checked('peek', options, names.concurrent);
    return new KStream(step(this.#origin, 'PEEK', stateless.peek(action), options));
  }

  /** Calls a function for each record. */
  forEach(action: RecordMapper<K, V, unknown>, options: Concurrent = {}): void {
    checked('forEach', options, names.concurrent);
    step(this.#origin, 'FOREACH', stateless.peek(action), options);
  }

  /** Prints each record. */
  print(options: Named & { readonly label?: string } = {}): void {
    const { label = this.#origin.operator.name, name } = checked('print', options, ['name', 'label']);
    const print = ({ key, value }: StreamRecord<K, V>): void => console.log(`[${label}]:`, key, value);
    step(this.#origin, 'PRINTER', stateless.peek(print), { name });
  }

  /**
   * Splits the stream. `branch({ large: ({ value }) => value > 9, small: 'otherwise' })` returns two streams with these
   * names. A record goes to the first branch whose predicate matches. Without `'otherwise'`, records that match no
   * branch are dropped.
   */
  branch<B extends Branches<K, V>>(branches: B, options: Named = {}): BranchStreams<B, KStream<K, V>> {
    checked('branch', options, names.named);
    const streams = branched(this.#origin, branches, options).map(([name, origin]) => [name, new KStream(origin)]);
    return Object.fromEntries(streams);
  }

  /** Merges two streams. Records are forwarded in the order in which they are processed. */
  merge(other: KStream<K, V>, options: Named = {}): KStream<K, V> {
    checked('merge', options, names.named);
    return new KStream(merged(this.#origin, other.#origin, options));
  }

  /** Writes the records to an internal topic and reads them back, partitioned by key. */
  repartition(options: Repartitioned<K, V> = {}): KStream<K, V> {
    checked('repartition', options, names.repartitioned);
    return new KStream(repartitioned(this.#origin, options));
  }

  /** Writes the records to an existing topic, and reads them back from that topic. */
  through(topic: string, options: Produced<K, V> = {}): KStream<K, V> {
    checked('through', options, names.produced);
    return new KStream(through(this.#origin, topic, options));
  }

  /** Converts the stream to a table that holds the latest value of each key. */
  toTable(options: Stored<K, V> = {}): KTable<NonNullable<K>, NonNullable<V>> {
    checked('toTable', options, names.stored);
    return new KTable(tableOf(this.#origin, options));
  }

  /** Groups the records by their current key for aggregation. */
  groupByKey(options: Named & TopicSerdes<K, V> = {}): KGroupedStream<NonNullable<K>, V> {
    const { name, key, value } = checked('groupByKey', options, names.grouped);
    const group = { ...withSerdes(this.#origin, { key, value }), name } as StreamGroup<NonNullable<K>, V>;
    return new KGroupedStream<NonNullable<K>, V>({ group, layout: byKey });
  }

  /** Groups the records by a new key for aggregation. */
  groupBy<K2>(
    selector: (record: StreamRecord<K, V>) => K2,
    options: Named & TopicSerdes<K2, V> = {},
  ): KGroupedStream<NonNullable<K2>, V> {
    const { name, key, value } = checked('groupBy', options, names.grouped);
    return this.selectKey(selector, { name }).groupByKey({ name, key, value });
  }

  /**
   * With a table, joins each record with the current row for its key; a record without a row produces no result. With a
   * stream, joins records that have the same key and fall within the join window. With a global table, the option
   * `foreignKey` selects the row.
   */
  join<R, Result>(
    table: KTable<NonNullable<K>, R>,
    joiner: Joiner<NonNullable<K>, NonNullable<V>, R, Sync<Result>>,
    options?: Joined<K, V>,
  ): KStream<K, Result>;
  join<R, Result>(
    stream: KStream<K, R>,
    joiner: Joiner<NonNullable<K>, NonNullable<V>, NonNullable<R>, Sync<Result>>,
    options: StreamJoined<K, V, R>,
  ): KStream<K, Result>;
  join<F, R, Result>(
    table: GlobalKTable<F, R>,
    joiner: Joiner<K, NonNullable<V>, R, Sync<Result>>,
    options: GlobalJoined<K, V, F>,
  ): KStream<K, Result>;
  join(other: unknown, joiner: unknown, options: Named = {}): unknown {
    return this.#join(other, joiner, 'none', options);
  }

  /** Like `join`, but an unmatched record is joined with null. With a stream, this happens when its window closes. */
  leftJoin<R, Result>(
    table: KTable<NonNullable<K>, R>,
    joiner: Joiner<K, NonNullable<V>, R | null, Sync<Result>>,
    options?: Joined<K, V>,
  ): KStream<K, Result>;
  leftJoin<R, Result>(
    stream: KStream<K, R>,
    joiner: Joiner<K, NonNullable<V>, NonNullable<R> | null, Sync<Result>>,
    options: StreamJoined<K, V, R>,
  ): KStream<K, Result>;
  leftJoin<F, R, Result>(
    table: GlobalKTable<F, R>,
    joiner: Joiner<K, NonNullable<V>, R | null, Sync<Result>>,
    options: GlobalJoined<K, V, F>,
  ): KStream<K, Result>;
  leftJoin(other: unknown, joiner: unknown, options: Named = {}): unknown {
    return this.#join(other, joiner, 'left', options);
  }

  /** Joins two streams. An unmatched record on either side is joined with null when its window closes. */
  outerJoin<R, Result>(
    stream: KStream<K, R>,
    joiner: Joiner<K, NonNullable<V> | null, NonNullable<R> | null, Sync<Result>>,
    options: StreamJoined<K, V, R>,
  ): KStream<K, Result> {
    return this.#join(stream, joiner, 'both', options);
  }

  /** Passes the records to a custom processor. `key` and `value` are the serdes of the records that it forwards. */
  process<K2 = K, V2 = V, const Stores extends StoreList = readonly []>(
    supplier: ProcessorSupplier<K, V, K2, V2, ConnectedStores<Stores>>,
    options: Processed<K2, V2, Stores> = {},
  ): KStream<K2, V2> {
    checked('process', options, names.processed);
    return new KStream(processed(this.#origin, supplier as ProcessorSupplier<K, V, K2, V2>, options));
  }

  /** Like `process`, for a processor that does not change keys, so that no repartitioning is required after it. */
  processValues<R = V, const Stores extends StoreList = readonly []>(
    supplier: ProcessorSupplier<K, V, K, R, ConnectedStores<Stores>>,
    options: Processed<K, R, Stores> = {},
  ): KStream<K, R> {
    checked('processValues', options, names.processed);
    return new KStream(processedValues(this.#origin, supplier as ProcessorSupplier<K, V, K, R>, options));
  }

  /** Writes the records to a topic. A function can choose the topic for each record. */
  to(topic: string | TopicOf<K, V>, options: Produced<K, V> = {}): void {
    checked('to', options, names.produced);
    writeTo(this.#origin, topic, options);
  }

  #join<Result>(other: unknown, given: unknown, outer: OuterSides, options: Named): KStream<K, Result> {
    const [origin, joiner, isLeft] = [this.#origin, given as Joiner<K, unknown, unknown, Result>, outer === 'left'];
    if (other instanceof KStream)
      return new KStream(joinedStreams([origin, other.#origin], joiner, outer, options as StreamJoined<K, V, unknown>));
    if (outer === 'both') throw new TopologyError('outerJoin needs two streams: use leftJoin with a table');
    if (other instanceof KTable) return new KStream(joinedWithTable(origin, other.origin, joiner, isLeft, options));
    if (other instanceof GlobalKTable)
      return new KStream(joinedWithGlobalTable(origin, other, joiner, isLeft, options));
    throw new TopologyError('a stream can only be joined with a KStream, a KTable or a GlobalKTable');
  }
}

/** A table that holds the latest value of each key. A null value deletes the row, so functions never receive null. */
export class KTable<K, V> {
  /** @internal */
  readonly origin: TableOrigin<K, V>;

  /** @internal */
  constructor(origin: TableOrigin<K, V>) {
    this.origin = origin;
  }

  /** Keeps the rows that match the predicate. */
  filter(predicate: (row: KeyValue<K, V>) => boolean, options: Stored<K, V> = {}): KTable<K, V> {
    checked('filter', options, names.stored);
    return new KTable(derive(this.origin, 'FILTER', (row) => (resultOf(predicate(row)) ? row.value : null), options));
  }

  /** Drops the rows that match the predicate. */
  filterNot(predicate: (row: KeyValue<K, V>) => boolean, options: Stored<K, V> = {}): KTable<K, V> {
    checked('filterNot', options, names.stored);
    return new KTable(derive(this.origin, 'FILTER', (row) => (resultOf(predicate(row)) ? null : row.value), options));
  }

  /** Transforms the value of each row. If the function returns null, the result has no row for that key. */
  mapValues<R>(mapper: (value: V, row: KeyValue<K, V>) => Sync<R> | null, options: Stored<K, R> = {}): KTable<K, R> {
    checked('mapValues', options, names.stored);
    return new KTable(derive<K, V, R>(this.origin, 'MAPVALUES', (row) => mapper(row.value, row), options));
  }

  /** Maps the rows to new keys and values for aggregation. A row whose new key or value is null is dropped. */
  groupBy<K2, V2>(
    selector: (row: KeyValue<K, V>) => KeyValue<K2, V2>,
    options: Named & TopicSerdes<K2, V2> = {},
  ): KGroupedTable<NonNullable<K2>, NonNullable<V2>> {
    return new KGroupedTable(regrouped(this.origin, selector, checked('groupBy', options, names.grouped)));
  }

  /** Joins each row with the row of the other table that has the same key, or the key that `foreignKey` returns. */
  join<F, R, Result>(
    other: KTable<F, R>,
    joiner: Joiner<K, V, R, Sync<Result>>,
    options: ForeignKeyJoined<K, V, F, Result>,
  ): KTable<K, Result>;
  join<R, Result>(
    other: KTable<K, R>,
    joiner: Joiner<K, V, R, Sync<Result>>,
    options?: Stored<K, Result>,
  ): KTable<K, Result>;
  join(other: KTable<K, unknown>, joiner: unknown, options: Named = {}): unknown {
    return new KTable(joinTables(this.origin, other.origin, joiner as never, 'none', options));
  }

  /** Like `join`, but keeps all rows of this table. The other value is null if the other table has no matching row. */
  leftJoin<F, R, Result>(
    other: KTable<F, R>,
    joiner: Joiner<K, V, R | null, Sync<Result>>,
    options: ForeignKeyJoined<K, V, F, Result>,
  ): KTable<K, Result>;
  leftJoin<R, Result>(
    other: KTable<K, R>,
    joiner: Joiner<K, V, R | null, Sync<Result>>,
    options?: Stored<K, Result>,
  ): KTable<K, Result>;
  leftJoin(other: KTable<K, unknown>, joiner: unknown, options: Named = {}): unknown {
    return new KTable(joinTables(this.origin, other.origin, joiner as never, 'left', options));
  }

  /** Joins all rows of both tables. A value is null if its table has no matching row. */
  outerJoin<R, Result>(
    other: KTable<K, R>,
    joiner: Joiner<K, V | null, R | null, Sync<Result>>,
    options: Stored<K, Result> = {},
  ): KTable<K, Result> {
    return new KTable<K, Result>(joinTables(this.origin, other.origin, joiner, 'both', options));
  }

  /** Buffers updates to reduce their rate downstream, or to emit only the final result of each window. */
  suppress(options: SuppressOptions): KTable<K, V> {
    return new KTable(suppressed(this.origin, options));
  }

  /** Converts the table to a stream of its updates. A deleted row becomes a record with a null value. */
  toStream(options: Named = {}): KStream<K, V | null> {
    checked('toStream', options, names.named);
    return new KStream(changesOf(this.origin, options));
  }
}

/** A stream grouped by key. Records with a null key or a null value are dropped. */
export class KGroupedStream<K, V> {
  readonly #grouping: Grouping<K, V, K>;

  /** @internal */
  constructor(grouping: Grouping<K, V, K>) {
    this.#grouping = grouping;
  }

  /** Counts the records of each key. */
  count(options: Stored<K, bigint> = {}): KTable<K, bigint> {
    checked('count', options, names.stored);
    return new KTable(counted(this.#grouping, options));
  }

  /** Combines the values of each key into a value of the same type. The first value is the initial result. */
  reduce(reducer: Reducer<V>, options: Stored<K, NonNullable<V>> = {}): KTable<K, NonNullable<V>> {
    checked('reduce', options, names.stored);
    return new KTable(reduced(this.#grouping, reducer, options));
  }

  /** Aggregates the records of each key into a value of any type. An aggregator that returns null deletes the row. */
  aggregate<A>(
    initial: () => A,
    aggregator: Aggregator<A, StreamRecord<K, NonNullable<V>>>,
    options: Stored<K, A> = {},
  ): KTable<K, A> {
    checked('aggregate', options, names.stored);
    return new KTable(aggregated(this.#grouping, { initial, add: aggregator }, options));
  }

  /** Groups the records by window as well. Time windows and sessions also include records with null values. */
  windowedBy(windows: SessionWindows, options?: EmitOptions): SessionWindowedKStream<K, V>;
  windowedBy(windows: TimeWindows | SlidingWindows, options?: EmitOptions): TimeWindowedKStream<K, V>;
  windowedBy(windows: SessionWindows | TimeWindows | SlidingWindows, options?: EmitOptions): unknown {
    const grouping = { group: this.#grouping.group, layout: inWindows<K>(windows, options) };
    return windows.kind === 'session' ? new SessionWindowedKStream(grouping) : new TimeWindowedKStream(grouping);
  }

  /** Starts an aggregation of several streams: `a.cogroup(addA).cogroup(b, addB).aggregate(initial)`. */
  cogroup<A>(aggregator: Aggregator<A, StreamRecord<K, NonNullable<V>>>): CogroupedKStream<K, A> {
    return new CogroupedKStream([this.memberWith(aggregator)]);
  }

  /** @internal */
  memberWith<A>(aggregator: Aggregator<A, StreamRecord<K, NonNullable<V>>>): Cogrouped<K, A> {
    return { group: this.#grouping.group, add: aggregator };
  }
}

/** A grouped stream in tumbling, hopping or sliding windows. */
export class TimeWindowedKStream<K, V> {
  readonly #grouping: Grouping<K, V, Windowed<K>>;

  /** @internal */
  constructor(grouping: Grouping<K, V, Windowed<K>>) {
    this.#grouping = grouping;
  }

  /** Counts the records of each key and window. */
  count(options: StoredWindows<K, bigint> = {}): KTable<Windowed<K>, bigint> {
    checked('count', options, names.storedWindows);
    return new KTable(counted(this.#grouping, options));
  }

  /** Combines the values of each key and window into a value of the same type. */
  reduce(reducer: Reducer<V>, options: StoredWindows<K, NonNullable<V>> = {}): KTable<Windowed<K>, NonNullable<V>> {
    checked('reduce', options, names.storedWindows);
    return new KTable(reduced(this.#grouping, reducer, options));
  }

  /** Aggregates the records of each key and window into a value of any type. */
  aggregate<A>(
    initial: () => A,
    aggregator: Aggregator<A, StreamRecord<K, V>>,
    options: StoredWindows<K, A> = {},
  ): KTable<Windowed<K>, A> {
    checked('aggregate', options, names.storedWindows);
    return new KTable(aggregated(this.#grouping, { initial, add: aggregator }, options));
  }
}

/** A grouped stream in session windows. */
export class SessionWindowedKStream<K, V> {
  readonly #grouping: Grouping<K, V, Windowed<K>>;

  /** @internal */
  constructor(grouping: Grouping<K, V, Windowed<K>>) {
    this.#grouping = grouping;
  }

  /** Counts the records of each key and session. */
  count(options: StoredWindows<K, bigint> = {}): KTable<Windowed<K>, bigint> {
    checked('count', options, names.storedWindows);
    return new KTable(counted(this.#grouping, options));
  }

  /** Combines the values of each key and session into a value of the same type. */
  reduce(reducer: Reducer<V>, options: StoredWindows<K, NonNullable<V>> = {}): KTable<Windowed<K>, NonNullable<V>> {
    checked('reduce', options, names.storedWindows);
    return new KTable(reduced(this.#grouping, reducer, options));
  }

  /** Aggregates the records of each key and session into a value of any type. `merge` combines two sessions. */
  aggregate<A>(
    initial: () => A,
    aggregators: SessionAggregators<A, StreamRecord<K, V>>,
    options: StoredWindows<K, A> = {},
  ): KTable<Windowed<K>, A> {
    checked('aggregate', options, names.storedWindows);
    const { add, merge } = functionsOf('aggregate', aggregators, ['add']);
    return new KTable(aggregated(this.#grouping, { initial, add, merge }, options));
  }
}

/** Grouped streams that are aggregated into one table. */
export class CogroupedKStream<K, A> {
  readonly #members: readonly Cogrouped<K, A>[];

  /** @internal */
  constructor(members: readonly Cogrouped<K, A>[]) {
    this.#members = members;
  }

  /** Adds a stream and the aggregator for its records. */
  cogroup<V>(
    group: KGroupedStream<K, V>,
    aggregator: Aggregator<A, StreamRecord<K, NonNullable<V>>>,
  ): CogroupedKStream<K, A> {
    return new CogroupedKStream([...this.#members, group.memberWith(aggregator)]);
  }

  /** Aggregates the records of each key. */
  aggregate(initial: () => A, options: Stored<K, A> = {}): KTable<K, A> {
    checked('aggregate', options, names.stored);
    return new KTable(aggregatedTogether<K, A, K>({ members: this.#members, layout: byKey }, initial, options));
  }

  /** Groups the records by window as well. In time windows and sessions, aggregators also receive null values. */
  windowedBy(windows: TimeWindows | SlidingWindows): WindowedCogroupedKStream<K, A>;
  windowedBy(windows: SessionWindows, options: SessionMerger<A>): WindowedCogroupedKStream<K, A>;
  windowedBy(windows: SessionWindows | TimeWindows | SlidingWindows, options?: SessionMerger<A>): unknown {
    const layout = inWindows<K>(windows);
    checked('windowedBy', options, ['merge']);
    return new WindowedCogroupedKStream({ members: this.#members, layout, merge: options?.merge });
  }
}

/** Grouped streams that are aggregated into one table of windows or sessions. */
export class WindowedCogroupedKStream<K, A> {
  readonly #cogrouping: Cogrouping<K, A, Windowed<K>>;

  /** @internal */
  constructor(cogrouping: Cogrouping<K, A, Windowed<K>>) {
    this.#cogrouping = cogrouping;
  }

  /** Aggregates the records of each key and window. */
  aggregate(initial: () => A, options: StoredWindows<K, A> = {}): KTable<Windowed<K>, A> {
    checked('aggregate', options, names.storedWindows);
    return new KTable(aggregatedTogether(this.#cogrouping, initial, options));
  }
}

/** The rows of a table, grouped by a new key. */
export class KGroupedTable<K, V> {
  readonly #group: GroupOrigin<K, V>;

  /** @internal */
  constructor(group: GroupOrigin<K, V>) {
    this.#group = group;
  }

  /** Counts the rows of each key. */
  count(options: Stored<K, bigint> = {}): KTable<K, bigint> {
    checked('count', options, names.stored);
    return new KTable(countRows(this.#group, options));
  }

  /** Combines the values of each key into a value of the same type. */
  reduce(aggregators: RowAggregators<V, V>, options: Stored<K, V> = {}): KTable<K, V> {
    checked('reduce', options, names.stored);
    const { add, subtract } = functionsOf('reduce', aggregators, ['add', 'subtract']);
    return new KTable(reduceRows(this.#group, { add, subtract }, options));
  }

  /** Aggregates the values of each key into a value of any type. */
  aggregate<A>(initial: () => A, aggregators: RowAggregators<A, V>, options: Stored<K, A> = {}): KTable<K, A> {
    checked('aggregate', options, names.stored);
    const { add, subtract } = functionsOf('aggregate', aggregators, ['add', 'subtract']);
    const aggregation = { initial, add: add as Aggregator<A | null, V>, subtract };
    return new KTable(aggregateRows(this.#group, 'AGGREGATE', aggregation, options));
  }
}
