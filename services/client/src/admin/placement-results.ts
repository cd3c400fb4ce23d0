import type { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';

/** The result for one partition. */
export interface PartitionOutcome extends TopicPartition {
  /** Undefined when the call succeeded for this partition. */
  readonly error: KafkaError | undefined;
}

/** The brokers that will hold a partition. The first one is the preferred leader. */
export interface PartitionReassignmentTarget extends TopicPartition {
  /** Broker ids. Omit the list or pass null to cancel the reassignment in progress. */
  readonly replicas?: readonly number[] | null | undefined;
}

/** A reassignment in progress. */
export interface OngoingReassignment extends TopicPartition {
  /** The target replicas, and those that will be removed. */
  readonly replicas: readonly number[];
  readonly addingReplicas: readonly number[];
  readonly removingReplicas: readonly number[];
}

/**
 * `preferred` elects the first replica of a partition. `unclean` elects any live replica of a partition without a
 * leader, which may lose acknowledged records.
 */
export type ElectionType = 'preferred' | 'unclean';
