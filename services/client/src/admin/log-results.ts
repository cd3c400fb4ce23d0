import type { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';

/** A partition and the offset below which its records are deleted. */
export interface RecordsToDelete extends TopicPartition {
  /** All records below this offset are deleted. The value -1 deletes all committed records. */
  readonly beforeOffset: bigint | number;
}

/** The result of deleting records from one partition. */
export interface DeletedRecords extends TopicPartition {
  /** Undefined when the records were deleted. */
  readonly error: KafkaError | undefined;
  /** The first offset of the partition on every live replica. */
  readonly lowWatermark: bigint | undefined;
}

/** A log directory of a broker, and the replicas in it. */
export interface LogDirDescription {
  readonly path: string;
  /** Set if the directory is offline. */
  readonly error: KafkaError | undefined;
  readonly replicas: readonly LogDirReplica[];
  /** Size of the disk in bytes; undefined when the broker does not know it. */
  readonly totalBytes?: number | undefined;
  /** Free space in bytes; undefined when the broker does not know it. */
  readonly usableBytes?: number | undefined;
  /** True if the broker lists the directory in `cordoned.log.dirs`. */
  readonly isCordoned?: boolean | undefined;
}

/** A replica in a log directory. */
export interface LogDirReplica extends TopicPartition {
  /** Size of the log in bytes. */
  readonly sizeBytes: number;
  /** The number of records by which the replica's log end offset lags the high watermark. */
  readonly offsetLag: number;
  /** True for the unfinished copy of a replica that is moving to this directory. */
  readonly isFuture?: boolean | undefined;
}

/** A replica, and the log directory of its broker to which it moves. */
export interface ReplicaLogDir extends TopicPartition {
  /** The broker that has the replica. */
  readonly brokerId: number;
  /** An entry of the broker's `log.dirs`. The current directory of the replica cancels its move. */
  readonly path: string;
}

/** The result of a request to move one replica. */
export interface ReplicaLogDirResult extends TopicPartition {
  /** The broker that was asked. */
  readonly brokerId: number;
  /** Undefined if the move has started, or the replica is already in the directory. */
  readonly error: KafkaError | undefined;
}

/** The replica and the range that `readReplica` reads. */
export interface ReplicaRead extends TopicPartition {
  /** The broker whose replica is read: the leader or a follower. */
  readonly brokerId: number;
  /** An offset below the replica's log start offset is treated as the log start offset. */
  readonly offset: bigint | number;
  /** Limit of the batches in bytes; default and maximum: 1 MiB. The first batch is returned even if it is larger. */
  readonly maxBytes?: number | undefined;
}

/** Committed batches, as stored on the disk of one replica. */
export interface ReplicaBatches {
  /** The first offset of this replica. */
  readonly logStartOffset: bigint;
  /** The high watermark known to this replica. No batch beyond it is returned. */
  readonly highWatermark: bigint;
  /** Compaction may have removed records that other replicas still have. */
  readonly isCompacted: boolean;
  /** Complete record batches in Kafka's format v2, starting with the batch that contains the offset. */
  readonly batches: Uint8Array;
  /** The offset at which the next read continues. After a corrupt batch, this is the end of the segment. */
  readonly nextOffset: bigint;
  /** The reason why the batch at the offset cannot be read; undefined if the batch is readable. */
  readonly corruption: string | undefined;
}
