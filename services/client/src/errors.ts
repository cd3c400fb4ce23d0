import { errorCodes, type KafkaErrorName, kafkaError } from '@naru/kafka-protocol';
import { jsonOf } from './json.ts';
import type { RecordMetadata } from './producer-record.ts';

/**
 * The outcome of a failed write (row 55). `definite` means that the record is not in the log and never will be.
 * `indefinite` means that the record may be in the log, so sending it again may write it twice.
 */
export type Outcome = 'definite' | 'indefinite';

/** The location of an error, and overrides of the defaults of its class. */
export interface ErrorOptions {
  readonly code?: number | undefined;
  readonly outcome?: Outcome | undefined;
  readonly topic?: string | undefined;
  readonly partition?: number | undefined;
  /** Broker id, or the address when the id is not known yet. */
  readonly broker?: number | string | undefined;
  readonly cause?: unknown;
}

interface Traits {
  readonly code: number;
  readonly retriable: boolean;
  readonly fatal: boolean;
  readonly abortable: boolean;
  readonly outcome: Outcome;
}

function traits(
  name: KafkaErrorName,
  extra: { fatal?: boolean; abortable?: boolean; retriable?: boolean } = {},
): Traits {
  const info = kafkaError(errorCodes[name]);
  return {
    code: info.code,
    retriable: extra.retriable ?? info.retriable,
    fatal: extra.fatal ?? false,
    abortable: extra.abortable ?? false,
    outcome: info.outcome,
  };
}

/** Base class of all errors of the SDK. */
export class KafkaError extends Error {
  static readonly traits: Traits = traits('UNKNOWN_SERVER_ERROR');

  /** Kafka's error code; -1 where Kafka has none. */
  readonly code: number;
  /** The same call may succeed later. */
  readonly retriable: boolean;
  /** The producer or consumer is no longer usable and should be closed. */
  readonly fatal: boolean;
  /** The transaction must be aborted and can then be retried. */
  readonly abortable: boolean;
  /** Whether the record of a failed write may be in the log. */
  readonly outcome: Outcome;
  readonly topic: string | undefined;
  readonly partition: number | undefined;
  /** Broker id, or the address when the id is not known. */
  readonly broker: number | string | undefined;
  /** If items of an admin call failed: the outcomes of all its items, in the order of the request. */
  declare readonly outcomes?: readonly { readonly error?: KafkaError | undefined }[];

  constructor(message: string, options: ErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    const defaults = new.target.traits;
    this.name = new.target.name;
    this.code = options.code ?? defaults.code;
    this.retriable = defaults.retriable;
    this.fatal = defaults.fatal;
    this.abortable = defaults.abortable;
    this.outcome = options.outcome ?? defaults.outcome;
    this.topic = options.topic;
    this.partition = options.partition;
    this.broker = options.broker;
  }
}

/**
 * For `JSON.stringify`, which omits an error's message and does not support `bigint`. It is not part of the type, so
 * that objects with the same members remain assignable.
 */
Object.defineProperty(KafkaError.prototype, 'toJSON', {
  value(this: KafkaError): object {
    const plain = (name: string, value: unknown): unknown =>
      name === 'outcomes' ? JSON.parse(JSON.stringify(value, (_, field) => jsonOf(field))) : jsonOf(value);
    const fields = Object.entries(this).map(([name, value]) => [name, plain(name, value)]);
    return { name: this.name, message: this.message, ...Object.fromEntries(fields) };
  },
});

/** The type of the SDK's error classes. */
export type KafkaErrorClass = typeof KafkaError;

/** An error code of the broker that has no class of its own. `kafkaName` is its name in Kafka's table. */
export class ApiError extends KafkaError {
  readonly kafkaName: KafkaErrorName;

  constructor(message: string, options: ErrorOptions = {}) {
    super(message, options);
    this.kafkaName = kafkaError(this.code).name;
  }
}

// ---- errors of the client itself

/** A rebalance cannot be planned, started or changed. Nothing has changed, and the message gives the reason. */
export class RebalanceRefusedError extends KafkaError {
  static override readonly traits = traits('INVALID_REPLICA_ASSIGNMENT');
}
/** A configuration key or value is invalid. The message describes the valid input. */
export class ConfigError extends KafkaError {
  static override readonly traits = traits('INVALID_CONFIG');
}
/**
 * The call is not allowed in the current state, for example because the client is closed, another poll is waiting, or a
 * partition is not assigned.
 */
export class IllegalStateError extends KafkaError {
  static override readonly traits: Traits = { ...traits('INVALID_REQUEST'), code: -1 };
}
/** `wakeup()` has interrupted a poll. */
export class WakeupError extends KafkaError {
  static override readonly traits: Traits = { ...traits('INVALID_REQUEST'), code: -1, retriable: true };
}
/**
 * Some records of a `sendMany` failed. `produced` contains the metadata of each successful record at its index, and
 * undefined for each failed record.
 */
export class SendManyError extends KafkaError {
  readonly produced: readonly (RecordMetadata | undefined)[];
  readonly failures: readonly { readonly index: number; readonly error: KafkaError }[];

  constructor(message: string, options: ErrorOptions & Pick<SendManyError, 'produced' | 'failures'>) {
    super(message, options);
    this.produced = options.produced;
    this.failures = options.failures;
  }
}
/** A key, value or header cannot be serialized. Nothing was sent. */
export class SerializationError extends KafkaError {
  static override readonly traits = traits('INVALID_RECORD');
}
/** The partition has no position, and `auto.offset.reset` is `none`. */
export class NoOffsetForPartitionError extends KafkaError {
  static override readonly traits: Traits = { ...traits('OFFSET_OUT_OF_RANGE'), code: -1 };
}
/**
 * The log was truncated by an unclean election or a lost disk, and no longer contains records that were read before
 * (KIP-320). Thrown only with `auto.offset.reset=none`; otherwise the consumer continues at `divergentOffset`.
 */
export class LogTruncationError extends KafkaError {
  static override readonly traits: Traits = { ...traits('OFFSET_OUT_OF_RANGE'), code: -1 };
  declare readonly topic: string;
  declare readonly partition: number;
  /** The consumer's position before the truncation was detected. */
  readonly offset: bigint;
  /**
   * The first offset at which the log differs from the records that were read. Seek to this offset to continue without
   * missing records.
   */
  readonly divergentOffset: bigint;

  constructor(message: string, options: ErrorOptions & Pick<LogTruncationError, 'offset' | 'divergentOffset'>) {
    super(message, options);
    this.offset = options.offset;
    this.divergentOffset = options.divergentOffset;
  }
}

// ---- retriable

/** A transient error. The SDK has retried for as long as its settings allow. */
export class RetriableError extends ApiError {
  static override readonly traits: Traits = { ...traits('REQUEST_TIMED_OUT'), outcome: 'definite' };
}
/** The time limit of a setting or call has expired. `outcome` indicates whether a record may have been written. */
export class TimeoutError extends RetriableError {
  static override readonly traits = traits('REQUEST_TIMED_OUT');
}
/** `buffer.memory` was full for `max.block.ms`. The record was not sent. */
export class BufferExhaustedError extends TimeoutError {
  static override readonly traits: Traits = { ...traits('REQUEST_TIMED_OUT'), outcome: 'definite' };
}
/**
 * The broker has reached its limit of concurrent requests (`queued.max.request.bytes`) and has rejected this request.
 */
export class BrokerBusyError extends RetriableError {
  static override readonly traits: Traits = { ...traits('REQUEST_TIMED_OUT'), outcome: 'definite' };
}
/** The connection was lost before the response arrived. */
export class DisconnectError extends RetriableError {
  static override readonly traits = traits('NETWORK_EXCEPTION');
}
/** The broker is not, or is no longer, the controller. */
export class NotControllerError extends RetriableError {
  static override readonly traits = traits('NOT_CONTROLLER');
}
/** The broker is not, or is no longer, the coordinator of the group. */
export class NotCoordinatorError extends RetriableError {
  static override readonly traits = traits('NOT_COORDINATOR');
}
/** The group currently has no coordinator, because its partition of `__consumer_offsets` has no leader. */
export class CoordinatorNotAvailableError extends RetriableError {
  static override readonly traits = traits('COORDINATOR_NOT_AVAILABLE');
}
/** The coordinator has just taken over the group and is still loading its state. */
export class CoordinatorLoadInProgressError extends RetriableError {
  static override readonly traits = traits('COORDINATOR_LOAD_IN_PROGRESS');
}
/** The ISR has fewer than `min.insync.replicas` members. Nothing was written. */
export class NotEnoughReplicasError extends RetriableError {
  static override readonly traits = traits('NOT_ENOUGH_REPLICAS');
}
/** The ISR shrank below `min.insync.replicas` after the leader had appended the record, which may be in the log. */
export class NotEnoughReplicasAfterAppendError extends RetriableError {
  static override readonly traits = traits('NOT_ENOUGH_REPLICAS_AFTER_APPEND');
}
/** A batch has a wrong checksum or cannot be decoded. */
export class CorruptRecordError extends RetriableError {
  static override readonly traits = traits('CORRUPT_MESSAGE');
}
/** An earlier transaction with the same id is still being completed. */
export class ConcurrentTransactionsError extends RetriableError {
  static override readonly traits = traits('CONCURRENT_TRANSACTIONS');
}
/** A new leader does not know its high watermark yet. */
export class OffsetNotAvailableError extends RetriableError {
  static override readonly traits = traits('OFFSET_NOT_AVAILABLE');
}
/** The client's leader epoch is newer than the broker's, because the broker has not yet learned of an election. */
export class UnknownLeaderEpochError extends RetriableError {
  static override readonly traits = traits('UNKNOWN_LEADER_EPOCH');
}
/** The offset belongs to a transaction that is not complete. */
export class UnstableOffsetCommitError extends RetriableError {
  static override readonly traits = traits('UNSTABLE_OFFSET_COMMIT');
}
/** The client has exceeded its quota. */
export class ThrottlingQuotaExceededError extends RetriableError {
  static override readonly traits = traits('THROTTLING_QUOTA_EXCEEDED');
}

/** The metadata was stale. The call can be retried after a refresh. */
export class InvalidMetadataError extends RetriableError {
  static override readonly traits: Traits = traits('LEADER_NOT_AVAILABLE');
}
/** The broker is not, or is no longer, the leader of the partition. */
export class NotLeaderOrFollowerError extends InvalidMetadataError {
  static override readonly traits = traits('NOT_LEADER_OR_FOLLOWER');
}
/** The partition has no leader at the moment. */
export class LeaderNotAvailableError extends InvalidMetadataError {
  static override readonly traits = traits('LEADER_NOT_AVAILABLE');
}
/** The topic or partition does not exist, or the broker has not yet learned of it. */
export class UnknownTopicOrPartitionError extends InvalidMetadataError {
  static override readonly traits = traits('UNKNOWN_TOPIC_OR_PARTITION');
}
/** The broker does not know the topic id, because the topic was deleted. */
export class UnknownTopicIdError extends InvalidMetadataError {
  static override readonly traits = traits('UNKNOWN_TOPIC_ID');
}
/** The topic was deleted and re-created after the metadata was fetched. */
export class InconsistentTopicIdError extends InvalidMetadataError {
  static override readonly traits = traits('INCONSISTENT_TOPIC_ID');
}
/** The client's leader epoch is older than the broker's, because the client has not yet learned of an election. */
export class FencedLeaderEpochError extends InvalidMetadataError {
  static override readonly traits = traits('FENCED_LEADER_EPOCH');
}
/** The broker has no available replica of the partition. */
export class ReplicaNotAvailableError extends InvalidMetadataError {
  static override readonly traits = traits('REPLICA_NOT_AVAILABLE');
}
/** No broker could be reached. The message lists each address with its error. */
export class NetworkError extends InvalidMetadataError {
  static override readonly traits = traits('NETWORK_EXCEPTION');
}
/** The broker cannot access the disk that holds the partition. */
export class KafkaStorageError extends InvalidMetadataError {
  static override readonly traits = traits('KAFKA_STORAGE_ERROR');
}
/** The leader does not have the listener that the client used. */
export class ListenerNotFoundError extends InvalidMetadataError {
  static override readonly traits = traits('LISTENER_NOT_FOUND');
}
/** The partition already has the requested leader. */
export class ElectionNotNeededError extends InvalidMetadataError {
  static override readonly traits = traits('ELECTION_NOT_NEEDED');
}
/** The partition's first replica is not alive or not in the ISR. */
export class PreferredLeaderNotAvailableError extends InvalidMetadataError {
  static override readonly traits = traits('PREFERRED_LEADER_NOT_AVAILABLE');
}
/** No replica can become leader without losing records. */
export class EligibleLeadersNotAvailableError extends InvalidMetadataError {
  static override readonly traits = traits('ELIGIBLE_LEADERS_NOT_AVAILABLE');
}

// ---- producer identity and transactions

/** Another producer with the same `transactional.id` has taken over. Close this producer. */
export class ProducerFencedError extends ApiError {
  static override readonly traits = traits('PRODUCER_FENCED', { fatal: true });
}
/** The producer's epoch is outdated, because another producer uses its id. Close this producer. */
export class InvalidProducerEpochError extends ApiError {
  static override readonly traits = traits('INVALID_PRODUCER_EPOCH', { fatal: true });
}
/** Acknowledged records are missing from the log. The producer fails permanently, so that the loss is not hidden. */
export class OutOfOrderSequenceError extends ApiError {
  static override readonly traits = traits('OUT_OF_ORDER_SEQUENCE_NUMBER', { fatal: true });
}
/** The log no longer contains any records of this producer, and the outcome of this record is unknown. */
export class UnknownProducerIdError extends OutOfOrderSequenceError {
  static override readonly traits = traits('UNKNOWN_PRODUCER_ID', { fatal: true });
}
/** Client and broker have no common version of this call, or the broker does not support it. */
export class UnsupportedVersionError extends ApiError {
  static override readonly traits = traits('UNSUPPORTED_VERSION', { fatal: true });
}
/** The state of the transaction does not allow the call. */
export class InvalidTransactionStateError extends ApiError {
  static override readonly traits = traits('INVALID_TXN_STATE', { abortable: true });
}
/**
 * The transaction cannot be committed, because a record or an offset was not written. `cause` holds the reason. Abort
 * the transaction and begin a new one.
 */
export class TransactionAbortableError extends ApiError {
  static override readonly traits = traits('TRANSACTION_ABORTABLE', { abortable: true });
}
/** The transaction was aborted. No consumer with `read_committed` will see this record. */
export class TransactionAbortedError extends KafkaError {
  static override readonly traits: Traits = { ...traits('INVALID_TXN_STATE'), code: -1, outcome: 'definite' };
}
/**
 * The coordinator did not respond in time, so it is unknown whether the transaction was committed. The transaction is
 * still atomic. Call `commitTransaction` again to learn the outcome. The next transaction begins only when the outcome
 * is known.
 */
export class UnknownTransactionEndError extends KafkaError {
  static override readonly traits: Traits = { ...traits('REQUEST_TIMED_OUT'), retriable: false, outcome: 'indefinite' };
}
/** The brokers have permanently rejected this producer's transactions. Close the producer and create a new one. */
export class FatalTransactionError extends ApiError {
  static override readonly traits = traits('INVALID_TXN_STATE', { fatal: true });
}

// ---- groups

/** The group is rebalancing. Poll, then try again. */
export class RebalanceInProgressError extends ApiError {
  static override readonly traits = traits('REBALANCE_IN_PROGRESS');
}
/** The group has rebalanced since the request was sent. The member rejoins. */
export class IllegalGenerationError extends ApiError {
  static override readonly traits = traits('ILLEGAL_GENERATION');
}
/** The coordinator does not know, or no longer knows, the member. The member rejoins. */
export class UnknownMemberIdError extends ApiError {
  static override readonly traits = traits('UNKNOWN_MEMBER_ID');
}
/** The coordinator has assigned a member id, with which the member rejoins. */
export class MemberIdRequiredError extends ApiError {
  static override readonly traits = traits('MEMBER_ID_REQUIRED');
}
/**
 * The group has assigned the partitions to other members. The offsets were not committed, so the new owners will
 * reprocess the records since the last commit. The next poll rejoins the group.
 */
export class CommitFailedError extends KafkaError {
  static override readonly traits: Traits = { ...traits('UNKNOWN_MEMBER_ID'), outcome: 'definite' };
}
/** The members have no common assignor. */
export class InconsistentGroupProtocolError extends ApiError {
  static override readonly traits = traits('INCONSISTENT_GROUP_PROTOCOL');
}
/** The group id is invalid. */
export class InvalidGroupIdError extends ApiError {
  static override readonly traits = traits('INVALID_GROUP_ID');
}
/** `session.timeout.ms` is outside of the range that the brokers allow. */
export class InvalidSessionTimeoutError extends ApiError {
  static override readonly traits = traits('INVALID_SESSION_TIMEOUT');
}
/** The metadata of a committed offset is longer than the brokers allow. */
export class OffsetMetadataTooLargeError extends ApiError {
  static override readonly traits = traits('OFFSET_METADATA_TOO_LARGE');
}
/** Another member took over this `group.instance.id`. Close this consumer. */
export class FencedInstanceIdError extends ApiError {
  static override readonly traits = traits('FENCED_INSTANCE_ID', { fatal: true });
}

/** The group has removed this member (KIP-848). Its partitions belong to other members, and the member rejoins. */
export class FencedMemberEpochError extends ApiError {
  static override readonly traits = traits('FENCED_MEMBER_EPOCH');
}
/** The member's epoch has changed since the request was sent. */
export class StaleMemberEpochError extends ApiError {
  static override readonly traits = traits('STALE_MEMBER_EPOCH');
}
/** Another member uses this `group.instance.id` and has not left the group. */
export class UnreleasedInstanceIdError extends ApiError {
  static override readonly traits = traits('UNRELEASED_INSTANCE_ID');
}
/** The brokers do not support this `group.remote.assignor`. */
export class UnsupportedAssignorError extends ApiError {
  static override readonly traits = traits('UNSUPPORTED_ASSIGNOR');
}
/** The brokers do not support the regular expression of the subscription. */
export class InvalidRegularExpressionError extends ApiError {
  static override readonly traits = traits('INVALID_REGULAR_EXPRESSION');
}

// ---- jobs

/** The handler of a worker or of `run` throws this error to fail its record without further attempts. */
export class UnrecoverableError extends KafkaError {}
/** A job has lost its lock, so its result no longer counts and another worker may run it. */
export class LockLostError extends KafkaError {
  static override readonly traits = traits('INVALID_RECORD_STATE');
}
/** A handler has run for longer than `jobTimeoutMs`. The attempt has failed. */
export class JobTimeoutError extends TimeoutError {}
/** The error in the dead letter of a job whose last delivery ended with a crash or a lost lock. */
export class DeliveryLimitError extends KafkaError {}

// ---- data and administration

/** The record is larger than `max.request.size`, `buffer.memory` or the topic's `max.message.bytes`. */
export class RecordTooLargeError extends ApiError {
  static override readonly traits = traits('MESSAGE_TOO_LARGE');
}
/** The batch is larger than a segment of the topic. */
export class RecordBatchTooLargeError extends ApiError {
  static override readonly traits = traits('RECORD_LIST_TOO_LARGE');
}
/** The broker does not accept the codec. */
export class UnsupportedCompressionTypeError extends ApiError {
  static override readonly traits = traits('UNSUPPORTED_COMPRESSION_TYPE');
}
/** The broker has rejected the record because of its timestamp, or because it has no key and the topic is compacted. */
export class InvalidRecordError extends ApiError {
  static override readonly traits = traits('INVALID_RECORD');
}
/** The offset is outside the range of the log. Call `seek` to continue. */
export class OffsetOutOfRangeError extends ApiError {
  static override readonly traits = traits('OFFSET_OUT_OF_RANGE');
}
/** The topic name is invalid or reserved for an internal topic. */
export class InvalidTopicError extends ApiError {
  static override readonly traits = traits('INVALID_TOPIC_EXCEPTION');
}
/** The replication factor is below 1 or larger than the number of brokers. */
export class InvalidReplicationFactorError extends ApiError {
  static override readonly traits = traits('INVALID_REPLICATION_FACTOR');
}
/** The number of partitions is below 1, or not larger than the current number. */
export class InvalidPartitionsError extends ApiError {
  static override readonly traits = traits('INVALID_PARTITIONS');
}
/** The replica assignment contains unknown or duplicate brokers, or too few. */
export class InvalidReplicaAssignmentError extends ApiError {
  static override readonly traits = traits('INVALID_REPLICA_ASSIGNMENT');
}
/** The broker has rejected a setting, which the message names. */
export class InvalidConfigError extends ApiError {
  static override readonly traits = traits('INVALID_CONFIG');
}
/** A topic with this name already exists. */
export class TopicExistsError extends ApiError {
  static override readonly traits = traits('TOPIC_ALREADY_EXISTS');
}
/** The brokers' policy forbids the request. The message gives the reason. */
export class PolicyViolationError extends ApiError {
  static override readonly traits = traits('POLICY_VIOLATION');
}

// ---- authentication and authorization

/** The broker has rejected the client's credentials. */
export class AuthenticationError extends ApiError {
  static override readonly traits = traits('SASL_AUTHENTICATION_FAILED', { fatal: true });
}
/** The client is not authorized for this request. */
export class AuthorizationError extends ApiError {
  static override readonly traits = traits('CLUSTER_AUTHORIZATION_FAILED');
}
/** The client is not authorized for this request on the topic. */
export class TopicAuthorizationError extends AuthorizationError {
  static override readonly traits = traits('TOPIC_AUTHORIZATION_FAILED');
}
/** The client is not authorized for this request on the group. */
export class GroupAuthorizationError extends AuthorizationError {
  static override readonly traits = traits('GROUP_AUTHORIZATION_FAILED');
}
/** The client is not authorized for this request on the cluster. */
export class ClusterAuthorizationError extends AuthorizationError {
  static override readonly traits = traits('CLUSTER_AUTHORIZATION_FAILED');
}
/** The client is not authorized to use this `transactional.id`. */
export class TransactionalIdAuthorizationError extends AuthorizationError {
  static override readonly traits = traits('TRANSACTIONAL_ID_AUTHORIZATION_FAILED', { fatal: true });
}
