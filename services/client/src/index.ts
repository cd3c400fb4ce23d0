/**
 * Producer, consumer and admin client for Naru. Start with `Client`.
 *
 * @module @naru/client
 */
export * from './admin/acl-results.ts';
export { Admin } from './admin/admin.ts';
export * from './admin/admin-options.ts';
export * from './admin/admin-results.ts';
export type * from './admin/backup-results.ts';
export type * from './admin/condition-results.ts';
export type { ApiVersionRange, FeatureMetadata, FeatureUpdate } from './admin/feature-admin.ts';
export type { GroupLoss } from './admin/group-losses.ts';
export * from './admin/group-results.ts';
export * from './admin/log-results.ts';
export { type MayFail, type Outcomes, type OutcomesWithErrors, orThrow } from './admin/outcomes.ts';
export * from './admin/placement-results.ts';
export * from './admin/quota-results.ts';
export * from './admin/rebalance/rebalance-results.ts';
export { Rebalancer } from './admin/rebalance/rebalancer.ts';
export type * from './admin/schedule-results.ts';
export * from './admin/transaction-results.ts';
export * from './admin/user-results.ts';
export { Client, type ClientOptions, type ConsumerOptions, type ProducerOptions } from './client.ts';
export type { CloseOptions } from './closing.ts';
export type { PartitionInfo, TopicInfo } from './cluster/metadata.ts';
export type { CommittedOffset, OffsetToCommit } from './committed-offset.ts';
export type {
  CommonConfigInput,
  ConsumerConfigInput,
  ProducerConfigInput,
  WorkerConfigInput,
} from './config.ts';
export { Consumer } from './consumer/consumer.ts';
export type {
  BatchesOptions,
  CommitCallback,
  CommitOptions,
  ConsumerCloseOptions,
  LoopOptions,
  OffsetAtTime,
  PartitionLag,
  PartitionOffset,
  PollOptions,
  ReadingOptions,
} from './consumer/consumer-options.ts';
export type { DecodeLimits, DecodingPollOptions } from './consumer/decode-limits.ts';
export type {
  DeserializationCounters,
  DeserializationErrorHandler,
  DeserializationPolicy,
} from './consumer/deserialization.ts';
export type * from './consumer/groups/application-member.ts';
export type {
  Assignor,
  GroupAssignment,
  GroupAssignor,
  GroupMember,
  MemberAssignment,
  OwnState,
  PartitionCounts,
  RebalanceProtocol,
  ReceivedAssignment,
} from './consumer/groups/assignors/assignor.ts';
export type { ConsumerHealth, MemberIdentity, RebalanceListener } from './consumer/groups/group-host.ts';
export type {
  DeadLetterFunction,
  ExactlyOnceOptions,
  HandlerContext,
  RecordHandler,
  RetryOptions,
  RunOptions,
  TransactionalContext,
  TransactionalHandler,
} from './consumer/run-options.ts';
export {
  type ConsumedHeader,
  type ConsumerBatch,
  type ConsumerRecord,
  type PolledBatch,
  RecordDeserializationError,
} from './consumer-record.ts';
export type {
  AcknowledgeMessage,
  AppendMessage,
  AssignmentMessage,
  BatchEndMessage,
  CommitMessage,
  DiagnosedBatch,
  DiagnosticsChannels,
  ReceiveMessage,
  SendMessage,
  StallMessage,
  UndecodableMessage,
} from './diagnostics/channels.ts';
export * from './errors.ts';
export { readClientProperties } from './files/client-properties.ts';
export type { ClientLogger } from './logger.ts';
export type { OauthBearerProvider } from './oauth-option.ts';
export { PostponeError } from './postpone-error.ts';
export { murmur2, partitionForKey } from './producer/murmur2.ts';
export type { PartitionFunction, PartitionRequest } from './producer/partitioner.ts';
export { Producer } from './producer/producer.ts';
export type { ProducerHealth, SendOptions } from './producer/producer-options.ts';
export type { SendCallback } from './producer/send-callback.ts';
export type { GroupOfOffsets } from './producer/transactions/group-of-offsets.ts';
export { Transaction } from './producer/transactions/transaction.ts';
export type {
  HeadersInput,
  HeaderValue,
  ProducerRecord,
  RecordMetadata,
} from './producer-record.ts';
export type { OauthBearerOption, SaslOption } from './sasl-option.ts';
export type { ScheduleCallOptions, ScheduleOptions, ScheduleResult } from './schedules/schedule-options.ts';
export type {
  AsyncDeserializer,
  DeserializeContext,
  Deserializer,
  Serde,
  SerializeContext,
  Serializer,
} from './serialization/serde.ts';
export * as serdes from './serialization/serdes.ts';
export type { StandardSchema } from './serialization/standard-schema.ts';
export type { SslFiles, SslOption } from './ssl-option.ts';
export type { TopicPartition } from './topic-partition.ts';
export { Worker, type WorkerHealth } from './worker/worker.ts';
export type { JobOutcome, OutageOptions, RateLimitOptions, WorkerOptions } from './worker/worker-options.ts';
