import type { KafkaErrorName } from '@naru/kafka-protocol';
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
  /** Whether the client may not write. The records are refused then. */
  isForbidden(): boolean;
  refuseWith(error: KafkaErrorName): void;
  appendTo(partition: Partition, guard: VerificationGuard | undefined): void;
}

/**
 * Appends that begin a transaction in their partition. They wait for the coordinator of the transaction, which must
 * know the partition before its log has records: otherwise no marker would ever end them (KIP-890, row 43).
 */
export class TransactionStarts {
  readonly #links: Pick<TransactionLinks, 'join'>;
  /** One question for all appends that wait for the same answer. They continue in the order of their arrival. */
  readonly #answers = new Map<VerificationGuard, Promise<KafkaErrorName | undefined>>();

  constructor(links: Pick<TransactionLinks, 'join'>) {
    this.#links = links;
  }

  /** Returns false when the records can be appended at once. */
  mustWait(partition: Partition, append: TransactionalAppend): boolean {
    const guard = partition.prepareVerification(append.records);
    if (guard !== undefined) this.#append(partition, append, guard);
    return guard !== undefined;
  }

  #append(partition: Partition, append: TransactionalAppend, guard: VerificationGuard): void {
    let answer = this.#answers.get(guard);
    if (answer === undefined) {
      answer = this.#ask(partition, append).finally(() => this.#answers.delete(guard));
      this.#answers.set(guard, answer);
    }
    void answer.then((error) => {
      if (error !== undefined) {
        append.refuseWith(error);
        return;
      }
      // The right to write may have been removed meanwhile.
      if (append.isForbidden()) return;
      // The coordinator has waited for the end of the transaction before, whose marker makes the guard worthless.
      const current = partition.prepareVerification(append.records);
      if (current !== undefined && current !== guard) this.#append(partition, append, current);
      else append.appendTo(partition, current);
    });
  }

  #ask(
    { topic, topicId, index, log }: Partition,
    { records, transaction }: TransactionalAppend,
  ): Promise<KafkaErrorName | undefined> {
    const producerId = readInt64(records, batchLayout.producerId);
    const producerEpoch = readInt16(records, batchLayout.producerEpoch);
    const request = { ...transaction, producerId, producerEpoch, topics: [{ topic, topicId, partitions: [index] }] };
    return this.#links.join(request, log.producers.coordinatorEpochOf(producerId));
  }
}
