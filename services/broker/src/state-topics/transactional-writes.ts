import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { Partition } from '../replication/partition.ts';

/** The transaction in which a coordinator writes records for its client. */
export interface TransactionOfWrite {
  readonly producer: { readonly id: number; readonly epoch: number };
  /**
   * Asks the transaction coordinator whether this partition belongs to the transaction, before the first records are
   * written. Resolves with undefined if it does.
   */
  readonly join: (partition: Partition) => Promise<KafkaErrorName | undefined>;
}

/** The origin of a record in an internal topic. */
export interface Origin {
  readonly offset: number;
  /** The record belongs to the open transaction of this producer, and has no effect until its marker. */
  readonly producerId: number | undefined;
  /** When a replayed record was written. Absent for the writes of this leader, which have just been replicated. */
  readonly timestampMs?: number;
}

/** The end of a transaction in the log. */
export interface Marker {
  readonly producerId: number;
  readonly outcome: 'commit' | 'abort';
}
