import { apis, errorCodes, kafkaError } from '@naru/kafka-protocol';
import type { broker, transactions } from '@naru/rpc';
import type { Timers } from '@naru/runtime';
import type { KafkaConnection } from './connection.ts';
import { afterMarkers } from './quick-retries.ts';
import { TransactionRegistry } from './transaction-registry.ts';

/** The commit or abort of a transaction, from its first attempt until the next producer epoch is known. */
interface Ending {
  readonly producer: broker.Producer;
  readonly committed: boolean;
  attemptsCount: number;
  isDecided: boolean;
}

type Ended = transactions.EndTransactionResponse;

/**
 * Begins and ends the transactions of one transactional id, in the protocol that its coordinator supports.
 *
 * The SDK expects that no request of one transaction affects the next transaction. With `transaction.version=2`, each
 * transaction has its own epoch. Before that version, this class requests a new epoch in two cases: after an abort,
 * which leaves gaps in the sequence numbers, and after a retried commit, whose first attempt may still be in flight
 * (KAFKA-17754).
 */
export class TransactionEpochs {
  /** Undefined with `transaction.version=2`, where the leaders register their partitions. */
  registry: TransactionRegistry | undefined;
  readonly #transactionalId: string;
  readonly #timers: Timers;
  #timeoutMs = 0;
  #ending: Ending | undefined;

  constructor(transactionalId: string, timers: Timers) {
    this.#transactionalId = transactionalId;
    this.#timers = timers;
  }

  async init(coordinator: KafkaConnection, request: broker.InitProducerIdRequest): Promise<Ended> {
    this.#timeoutMs = request.transactionTimeoutMs;
    // Kafka fences a producer that requests a new epoch during its own transaction, so that transaction is ended
    // instead.
    if (this.#ending !== undefined) return this.end(coordinator, this.#ending.producer, this.#ending.committed);
    const response = await this.#nextEpoch(coordinator, request.current);
    if (response.next === undefined) return response;
    this.registry?.close();
    const isVersion2 = coordinator.featureLevel('transaction.version') >= 2;
    this.registry = isVersion2 ? undefined : new TransactionRegistry(this.#transactionalId);
    this.registry?.begin(response.next);
    return response;
  }

  async end(coordinator: KafkaConnection, producer: broker.Producer, committed: boolean): Promise<Ended> {
    this.#ending ??= { producer, committed, attemptsCount: 0, isDecided: false };
    const ending = this.#ending;
    ending.attemptsCount++;
    await this.registry?.seal();
    const response = await (this.registry === undefined
      ? this.#decide(coordinator, ending)
      : this.#endInVersion1(coordinator, ending));
    if (response.next === undefined) return response;
    this.#ending = undefined;
    this.registry?.begin(response.next);
    return response;
  }

  async #endInVersion1(coordinator: KafkaConnection, ending: Ending): Promise<Ended> {
    const { producer, committed } = ending;
    const unchanged = { errorCode: errorCodes.NONE, errorMessage: '', next: producer };
    if (!ending.isDecided) {
      const response = await this.#decide(coordinator, ending);
      // No registration has reached the coordinator, so there is nothing to abort.
      const wasEmpty = !committed && response.errorCode === errorCodes.INVALID_TXN_STATE;
      if (response.errorCode !== errorCodes.NONE && !wasEmpty) return response;
      ending.isDecided = true;
    }
    if (committed && ending.attemptsCount === 1) return unchanged;
    const response = await this.#nextEpoch(coordinator, producer);
    const isRejected = response.next === undefined && !kafkaError(response.errorCode).retriable;
    // The commit has succeeded. The next transaction will encounter the same error.
    return committed && isRejected ? unchanged : response;
  }

  #decide(coordinator: KafkaConnection, { producer, committed }: Ending): Promise<Ended> {
    const request = {
      transactionalId: this.#transactionalId,
      producerId: producer.id,
      producerEpoch: producer.epoch,
      committed,
    };
    const versions = this.registry === undefined ? { min: 5 } : { max: 4 };
    return afterMarkers(this.#timers, () => coordinator.call(apis.endTxn, request, versions)).then(endedOf);
  }

  #nextEpoch(coordinator: KafkaConnection, current: broker.Producer | undefined): Promise<Ended> {
    const request = {
      transactionalId: this.#transactionalId,
      transactionTimeoutMs: this.#timeoutMs,
      producerId: current?.id ?? -1,
      producerEpoch: current?.epoch ?? -1,
    };
    const versions = { min: 3, feature: 'transactions that can continue after an abort (KIP-360)' };
    return afterMarkers(this.#timers, () => coordinator.call(apis.initProducerId, request, versions)).then(endedOf);
  }
}

function endedOf({ errorCode, producerId, producerEpoch }: Omit<broker.InitProducerIdResponse, 'errorMessage'>): Ended {
  const next = errorCode === errorCodes.NONE ? { id: producerId, epoch: producerEpoch } : undefined;
  return { errorCode, errorMessage: '', next };
}
