import { apis, errorCodes } from '@naru/kafka-protocol';
import { type broker, RpcError } from '@naru/rpc';
import { partitionKey, type TopicPartition } from '../topic-partition.ts';
import { flattened, nested } from './by-topic.ts';
import type { KafkaConnection } from './connection.ts';
import type { ConnectionPool } from './connection-pool.ts';
import { coordinatorsOf, transactionKeyType } from './coordinator-lookup.ts';
import { afterMarkers } from './quick-retries.ts';

/** After this time the coordinator is looked up again. */
const limits = { timeoutMs: 5_000 };

type Registration = (coordinator: KafkaConnection) => Promise<{ readonly errorCode: number }>;

/**
 * Before `transaction.version=2`, a producer registers each partition and group with its coordinator before it writes
 * to them. The methods return Kafka's error code. `via` is any broker, and is used to look up the coordinator.
 */
export class TransactionRegistry {
  readonly #transactionalId: string;
  readonly #partitions = new Set<string>();
  readonly #groups = new Set<string>();
  readonly #inFlight = new Set<Promise<unknown>>();
  /** Undefined while the transaction is being ended. */
  #producer: broker.Producer | undefined;
  #coordinator: ConnectionPool | undefined;
  #lastRegistration: Promise<unknown> = Promise.resolve();

  constructor(transactionalId: string) {
    this.#transactionalId = transactionalId;
  }

  begin(producer: broker.Producer): void {
    this.#producer = producer;
    this.#partitions.clear();
    this.#groups.clear();
  }

  async addPartitions(
    via: ConnectionPool,
    producer: broker.Producer,
    partitions: readonly TopicPartition[],
  ): Promise<number> {
    const missing = partitions.filter(({ topic, partition }) => !this.#partitions.has(partitionKey(topic, partition)));
    if (missing.length === 0) return this.#check(producer);
    const request = { ...this.#claimOf(producer), topics: nested(missing, ({ partition }) => partition) };
    const errorCode = await this.#register(via, producer, async (coordinator) => {
      // Later versions are for brokers.
      const { topics } = await coordinator.call(apis.addPartitionsToTxn, request, { max: 3 });
      const rejected = flattened(topics).filter((one) => one.errorCode !== errorCodes.NONE);
      const cause = rejected.find((one) => one.errorCode !== errorCodes.OPERATION_NOT_ATTEMPTED);
      return cause ?? rejected[0] ?? { errorCode: errorCodes.NONE };
    });
    if (errorCode !== errorCodes.NONE) return errorCode;
    for (const { topic, partition } of missing) this.#partitions.add(partitionKey(topic, partition));
    return this.#check(producer);
  }

  async addGroup(via: ConnectionPool, producer: broker.Producer, groupId: string): Promise<number> {
    if (this.#groups.has(groupId)) return this.#check(producer);
    const request = { ...this.#claimOf(producer), groupId };
    const errorCode = await this.#register(via, producer, (coordinator) =>
      coordinator.call(apis.addOffsetsToTxn, request),
    );
    if (errorCode !== errorCodes.NONE) return errorCode;
    this.#groups.add(groupId);
    return this.#check(producer);
  }

  /** A write that arrives after the marker would begin a transaction that never ends (KIP-890). */
  delayEndFor(request: Promise<unknown>): void {
    const forget = (): boolean => this.#inFlight.delete(request);
    this.#inFlight.add(request);
    request.then(forget, forget);
  }

  /** Admits no more writes, and waits for the writes in flight. */
  async seal(): Promise<void> {
    this.#producer = undefined;
    do await Promise.allSettled(this.#inFlight);
    while (this.#inFlight.size > 0);
  }

  close(): void {
    this.#producer = undefined;
    this.#coordinator?.close();
  }

  #check({ id, epoch }: broker.Producer): number {
    const isCurrent = id === this.#producer?.id && epoch === this.#producer.epoch;
    return isCurrent ? errorCodes.NONE : errorCodes.TRANSACTION_ABORTABLE;
  }

  #claimOf({ id, epoch }: broker.Producer): { transactionalId: string; producerId: number; producerEpoch: number } {
    return { transactionalId: this.#transactionalId, producerId: id, producerEpoch: epoch };
  }

  /** Registrations are sent one at a time, because the coordinator rejects a change while it is writing another. */
  #register(via: ConnectionPool, producer: broker.Producer, registration: Registration): Promise<number> {
    const done = this.#lastRegistration.then(async () => {
      const errorCode = await this.#attempt(via, producer, registration).catch((error: unknown) => {
        if (error instanceof RpcError) return errorCodes.COORDINATOR_NOT_AVAILABLE;
        throw error;
      });
      const hasMoved = errorCode === errorCodes.NOT_COORDINATOR || errorCode === errorCodes.COORDINATOR_NOT_AVAILABLE;
      if (hasMoved) this.#coordinator?.close();
      return errorCode;
    });
    this.#lastRegistration = done.catch(() => {});
    this.delayEndFor(done);
    return done;
  }

  async #attempt(via: ConnectionPool, producer: broker.Producer, registration: Registration): Promise<number> {
    if (this.#coordinator === undefined || this.#coordinator.isClosed) {
      const lookup = { keyType: transactionKeyType, keys: [this.#transactionalId] };
      const [found] = await via.use(limits, (connection) => coordinatorsOf(connection, lookup));
      if (found?.errorCode !== errorCodes.NONE) return found?.errorCode ?? errorCodes.COORDINATOR_NOT_AVAILABLE;
      this.#coordinator = via.sibling(found);
    }
    const rejection = this.#check(producer);
    if (rejection !== errorCodes.NONE) return rejection;
    const { timers } = via.settings.runtime;
    const response = await this.#coordinator.use(limits, (connection) =>
      afterMarkers(timers, () => registration(connection)),
    );
    return response.errorCode;
  }
}
