import { errorCodes, type KafkaErrorName, kafkaError } from '@naru/kafka-protocol';
import { batchLayout, readInt16, readInt64 } from '@naru/record';
import type { VerificationGuard } from '../../log/transactions/verifications.ts';
import type { Partition } from '../../replication/partition.ts';
import type { TransactionLinks } from '../../transactions/partitions/transaction-links.ts';

/** The transaction of a produce request. */
export interface ProducedTransaction {
  readonly transactionalId: string;
  /** The client has registered the partitions itself. */
  readonly isRegistered: boolean;
}

export interface TransactionalAppend {
  readonly records: Uint8Array;
  readonly transaction: ProducedTransaction;
  /** Set before `resume` to the guard that the coordinator has confirmed. */
  verifiedGuard: VerificationGuard | undefined;
  resume(): void;
  fail(error: KafkaErrorName): void;
}

/**
 * Delays appends that begin a transaction in their partition until the transaction coordinator knows the partition.
 * Otherwise the log could contain records that no marker ever ends (KIP-890, row 43).
 */
export class TransactionVerifier {
  readonly #links: Pick<TransactionLinks, 'join'>;
  /** Appends with the same guard share one request to the coordinator, and resume in the order of their arrival. */
  readonly #inFlight = new Map<VerificationGuard, Promise<KafkaErrorName | undefined>>();

  constructor(links: Pick<TransactionLinks, 'join'>) {
    this.#links = links;
  }

  add(partition: Partition, append: TransactionalAppend, guard: VerificationGuard): void {
    let verification = this.#inFlight.get(guard);
    if (verification === undefined) {
      verification = this.#verify(partition, append, guard).finally(() => this.#inFlight.delete(guard));
      this.#inFlight.set(guard, verification);
    }
    void verification.then((error) => {
      if (error !== undefined) {
        append.fail(error);
        return;
      }
      append.verifiedGuard = guard;
      append.resume();
    });
  }

  async #verify(
    partition: Partition,
    { records, transaction }: TransactionalAppend,
    guard: VerificationGuard,
  ): Promise<KafkaErrorName | undefined> {
    const { topic, topicId, index, log } = partition;
    const producerId = readInt64(records, batchLayout.producerId);
    const producerEpoch = readInt16(records, batchLayout.producerEpoch);
    const request = { ...transaction, producerId, producerEpoch, topics: [{ topic, topicId, partitions: [index] }] };
    const error = await this.#links.join(request, partition);
    if (error && !kafkaError(errorCodes[error]).retriable)
      log.producers.verificationRefused({ id: producerId, epoch: producerEpoch }, guard);
    return error;
  }
}
