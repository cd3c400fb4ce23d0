import type { KafkaErrorName } from '@naru/kafka-protocol';

/** The transaction in which a coordinator writes records for its client. */
export interface TransactionOfWrite {
  readonly producer: { readonly id: number; readonly epoch: number };
  /**
   * Asks the coordinator of the transaction whether this partition belongs to it. Called before the first records of
   * the transaction. Undefined: it does.
   */
  readonly join: (coordinatorEpochMin: number) => Promise<KafkaErrorName | undefined>;
}

/** Where a record of an internal topic comes from. */
export interface Origin {
  readonly offset: number;
  /** The record belongs to the open transaction of this producer, and has no effect until its marker. */
  readonly producerId: number | undefined;
}

/** The end of a transaction in the log. */
export interface Marker {
  readonly producerId: number;
  readonly outcome: 'commit' | 'abort';
}
