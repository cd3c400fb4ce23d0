/**
 * Kafka Streams: streams and tables over topics. Start with `StreamsBuilder`; `TopologyTestDriver` runs the result.
 *
 * @module @naru/streams
 */
export type { Serde } from '@naru/client';
export type { ErrorAction, StreamsOptions, StreamsProperties } from './application/options.ts';
export {
  type InstanceTasks,
  Streams,
  type StreamsCloseOptions,
  type StreamsEvents,
  type StreamsHealth,
  type StreamsState,
} from './application/streams.ts';
export { ApplicationStoppedError } from './assignment/errors.ts';
export type { Reducer, SessionAggregators, SessionMerger } from './dsl/aggregates.ts';
export type { Branches, BranchStreams } from './dsl/branches.ts';
export type { ForeignKeyJoined } from './dsl/foreign-key-joins.ts';
export type { RecordMapper, Sync } from './dsl/functions.ts';
export { GlobalKTable } from './dsl/global-table.ts';
export type { GlobalJoined, Joined } from './dsl/lookup-joins.ts';
export type {
  BuildOptions,
  Concurrent,
  Consumed,
  Deserialized,
  Logged,
  Named,
  Processed,
  Produced,
  Repartitioned,
  Serdes,
  Stored,
  StoredWindows,
  StoreOptions,
  TopicSerdes,
} from './dsl/options.ts';
export type { StreamJoined } from './dsl/stream-joins.ts';
export {
  CogroupedKStream,
  KGroupedStream,
  KGroupedTable,
  KStream,
  KTable,
  SessionWindowedKStream,
  TimeWindowedKStream,
  WindowedCogroupedKStream,
} from './dsl/streams.ts';
export { StreamsBuilder } from './dsl/streams-builder.ts';
export type { SuppressOptions } from './dsl/suppression.ts';
export type { RowAggregators } from './dsl/table-aggregates.ts';
export type { EmitOptions } from './dsl/windowed.ts';
export * as windows from './dsl/windows.ts';
export type { Duration } from './duration.ts';
export { ProcessingError, TopologyError } from './errors.ts';
export { type Metric, prometheusText } from './metrics/metric.ts';
export type { Aggregator } from './operators/aggregate.ts';
export type { Joiner } from './operators/joins.ts';
export type { KeyValue, Predicate, ValueMapper } from './operators/stateless.ts';
export type { JoinWindows, SessionWindows, SlidingWindows, TimeWindows } from './operators/windows.ts';
export { setStrictOptions } from './option-checks.ts';
export {
  InvalidQueryError,
  QueryError,
  StoreElsewhereError,
  StoreNotReadyError,
  UnknownStoreError,
} from './queries/errors.ts';
export type { QueryHandler, QueryHandlerOptions } from './queries/http-handler.ts';
export type {
  Page,
  PageRequest,
  QueriedRow,
  QueryOptions,
  StoreLocation,
  StoreView,
  TimeRange,
} from './queries/options.ts';
export type { StreamRecord, Window, Windowed } from './record.ts';
export type { AsyncDeserializer, AsyncSerdeOf, AsyncSerializer, SerdeOf } from './serialization/serde-of.ts';
export { serdes } from './serialization/serdes.ts';
export { StateDirectoryError, type StateDirectoryProblem } from './stores/engine/errors.ts';
export type { KeyedRow, KeyValueStore, TableStore } from './stores/key-value-store.ts';
export type { Range, Row } from './stores/rows.ts';
export type { SessionStore } from './stores/session-store.ts';
export type { StoreSerdes } from './stores/store-codec.ts';
export type { OpenedStores, StoreDefinition } from './stores/store-definition.ts';
export * as stores from './stores/stores.ts';
export type { Span } from './stores/timed-keys.ts';
export type { VersionedRow, VersionedStore, VersionedStoreOptions } from './stores/versioned-store.ts';
export type { WindowStore, WindowStoreOptions } from './stores/window-store.ts';
export type { ErrorHandlers, Failure, FailurePolicy } from './tasks/failures.ts';
export type { SourceRecord } from './tasks/record-queue.ts';
export type { FlushSchedule } from './testing/flush-schedule.ts';
export { TestInputTopic, TestOutputTopic, type TestRecord } from './testing/test-topics.ts';
export { type TestDriverOptions, TopologyTestDriver } from './testing/topology-test-driver.ts';
export type { SinkTopic, StreamPartitioner, TimestampExtractor, TopicOf } from './topology/node.ts';
export type {
  ConnectedStores,
  GlobalStoreOptions,
  InputType,
  ProcessorOptions,
  ReadOptions,
  SinkOptions,
  SourceOptions,
  StoreList,
  TypedSource,
} from './topology/options.ts';
export type {
  Awaitable,
  Processor,
  ProcessorContext,
  ProcessorSupplier,
  RecordOrigin,
  Schedule,
} from './topology/processor.ts';
export { Topology } from './topology/topology.ts';
export type { RestoreProgress } from './worker/thread-context.ts';
