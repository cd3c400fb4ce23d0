import type { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';

/** In the `Prepare…` states the outcome is decided. In the `Complete…` states all partitions have the marker. */
export type TransactionState =
  | 'Empty'
  | 'Ongoing'
  | 'PrepareCommit'
  | 'PrepareAbort'
  | 'CompleteCommit'
  | 'CompleteAbort';

/** Selects the transactions to list. All filters must match. */
export interface TransactionFilter {
  readonly states?: readonly TransactionState[] | undefined;
  readonly producerIds?: readonly number[] | undefined;
  /** Selects transactions that have been open for longer than this number of milliseconds. */
  readonly durationMs?: number | undefined;
  /** Selects transactional ids that fully match this regular expression, in RE2 syntax. */
  readonly pattern?: string | undefined;
}

/** A transactional id with its latest transaction. */
export interface TransactionListing {
  readonly transactionalId: string;
  /** Id of the broker that coordinates the transaction. */
  readonly coordinator: number;
  readonly producerId: number;
  readonly state: TransactionState;
}

/** The state of a transactional id. If `error` is set, only `transactionalId` is meaningful. */
export interface TransactionDescription extends TransactionListing {
  /** `ApiError` with the code TRANSACTIONAL_ID_NOT_FOUND if the id is unknown. */
  readonly error: KafkaError | undefined;
  readonly producerEpoch: number;
  /** `transaction.timeout.ms` of the producer. */
  readonly timeoutMs: number;
  /** When the open transaction began; undefined when none is open. */
  readonly startedAt: Date | undefined;
  /** When the open or the last transaction began. */
  readonly lastStartedAt?: Date;
  /** The id and epoch in the records of the transaction whose outcome `state` is, if they identify it. @internal */
  readonly decided?: { readonly id: number; readonly epoch: number };
  /** The partitions of the open transaction. */
  readonly partitions: readonly TopicPartition[];
}

/** The state that a broker keeps for a producer that writes to a partition. */
export interface ActiveProducer {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** -1 if the producer has written nothing in this epoch. */
  readonly lastSequence: number;
  readonly lastActiveAt: Date;
  /** The epoch of the coordinator that ended the producer's last transaction in this partition. */
  readonly coordinatorEpoch: number | undefined;
  /** The first offset of the producer's open transaction. */
  readonly transactionStart: bigint | undefined;
}

export interface PartitionProducers extends TopicPartition {
  readonly error: KafkaError | undefined;
  readonly producers: readonly ActiveProducer[];
}

/** A transaction in one partition, as `describeProducers` shows it. */
export interface TransactionToAbort extends TopicPartition {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** Default: 0, for a producer that has never ended a transaction in this partition. */
  readonly coordinatorEpoch?: number | undefined;
}
