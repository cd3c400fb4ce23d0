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
  readonly error: KafkaError | undefined;
  readonly replicas: readonly LogDirReplica[];
  /** Size of the disk in bytes; undefined when the broker does not know it. */
  readonly totalBytes?: number | undefined;
  /** Free space in bytes; undefined when the broker does not know it. */
  readonly usableBytes?: number | undefined;
}

/** A replica in a log directory. */
export interface LogDirReplica extends TopicPartition {
  /** Size of the log in bytes. */
  readonly sizeBytes: number;
  /** The number of records by which the replica's log end offset lags the high watermark. */
  readonly offsetLag: number;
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
