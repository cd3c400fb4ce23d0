import { zeroUuid } from '@naru/kafka-protocol';

/** A producer id with its epoch. Brokers accept records only from the newest epoch of an id. */
export interface Producer {
  readonly id: number;
  readonly epoch: number;
}

/** Partitions of one topic that belong to a transaction. */
export interface TransactionTopic {
  readonly name: string;
  /** `zeroUuid` in records that Kafka has written. */
  readonly id: string;
  readonly partitions: readonly number[];
}

/**
 * - ongoing: partitions are registered, and records may be in their logs.
 * - prepare-commit, prepare-abort: the outcome is decided, and the markers are being written.
 * - complete-commit, complete-abort: all markers are written.
 */
export type TransactionStatus =
  | 'empty'
  | 'ongoing'
  | 'prepare-commit'
  | 'prepare-abort'
  | 'complete-commit'
  | 'complete-abort';

/**
 * Kafka's two transaction protocols. In protocol 2, each transaction has its own epoch, so that no delayed request or
 * record can reach the next transaction (KIP-890).
 */
export type TransactionProtocol = 1 | 2;

/** The state of a transactional id, according to its last replicated record. */
export interface Transaction {
  /**
   * The epoch never decreases for a producer id, and exceeds `epochMax` by at most one. In the prepare states, this is
   * the producer id and epoch that the markers carry. `clientOf` returns the pair that the client must use.
   */
  readonly producer: Producer;
  /**
   * The client's id and epoch before its own request or a timeout raised the epoch. A request that carries this pair is
   * treated as a retry. Undefined while `ongoing`, and after a new producer has fenced the client.
   */
  readonly previous: Producer | undefined;
  /** Set only in the prepare states, when the epochs are exhausted. Replaces `producer.id` on completion. */
  readonly nextProducerId: number | undefined;
  /** The producer's `transaction.timeout.ms`. Always positive, and changed only by InitProducerId. */
  readonly timeoutMs: number;
  /** A prepared transaction can only complete with the outcome that was decided. */
  readonly status: TransactionStatus;
  /**
   * Every partition that may hold records of the transaction. The set only grows while `ongoing`, is fixed in the
   * prepare states, and is empty in all other states.
   */
  readonly topics: readonly TransactionTopic[];
  /** Wall-clock time at which the latest transaction began, or -1 if none has begun since InitProducerId. */
  readonly startedMs: number;
  /** Wall-clock time of the last state change. The transactional id expires relative to this time. */
  readonly updatedMs: number;
  /** The protocol of the last request that added partitions or ended a transaction. Initially 1. */
  readonly protocol: TransactionProtocol;
  /**
   * The previous transaction, while its partitions may still lack their markers. Set only while `ongoing`, and always
   * in a prepare state with the same `producer`. Until it is cleared, this transaction can neither append nor end.
   */
  readonly ending?: Transaction | undefined;
}

/**
 * The highest epoch that a client may receive. The next epoch is reserved for the coordinator, which needs it to abort
 * the transaction of a producer that has failed.
 */
export const epochMax = 32_766;

/** The client's producer id and epoch, either now or after the current transaction completes. */
export function clientOf({ producer, nextProducerId }: Transaction): Producer {
  return nextProducerId === undefined ? producer : { id: nextProducerId, epoch: 0 };
}

export function isSame(a: Producer, b: Producer | undefined): boolean {
  return a.id === b?.id && a.epoch === b.epoch;
}

export function isPrepared({ status }: Transaction): boolean {
  return status === 'prepare-commit' || status === 'prepare-abort';
}

/**
 * True while partitions may lack the markers of this transaction or of the previous transaction. No outcome can be
 * decided until the markers are written.
 */
export function isEnding(transaction: Transaction): boolean {
  return isPrepared(transaction) || transaction.ending !== undefined;
}

/** Returns undefined when `topics` has all of `added`. */
export function withTopics(
  topics: readonly TransactionTopic[],
  added: readonly TransactionTopic[],
): readonly TransactionTopic[] | undefined {
  const all = new Map(topics.map((topic) => [keyOf(topic), topic]));
  let hasChanged = false;
  for (const topic of added) {
    const known = all.get(keyOf(topic));
    const partitions = new Set([...(known?.partitions ?? []), ...topic.partitions]);
    if (partitions.size === (known?.partitions.length ?? 0)) continue;
    all.set(keyOf(topic), { ...topic, partitions: [...partitions] });
    hasChanged = true;
  }
  return hasChanged ? [...all.values()] : undefined;
}

/** A topic that was deleted and recreated during a transaction is a different topic. */
function keyOf({ name, id }: TransactionTopic): string {
  return id === zeroUuid ? name : id;
}
