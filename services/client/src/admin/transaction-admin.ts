import { type broker, brokerMethods, transactionMethods, type transactions } from '@naru/rpc';
import type { Cluster } from '../cluster/cluster.ts';
import { KafkaError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkPartitions, isCount, isListOf, isObject, isPartition, isText, mustBe } from '../usage.ts';
import { askAllCoordinators } from './all-coordinators.ts';
import {
  askCoordinators,
  askCoordinatorsOrThrow,
  type Coordinated,
  type ErrorFields,
  keyTypes,
} from './at-coordinators.ts';
import { askLeaders } from './at-leaders.ts';
import type { TimeLimit } from './call-runner.ts';
import { toError } from './conversions.ts';
import type {
  ActiveProducer,
  PartitionProducers,
  TransactionDescription,
  TransactionFilter,
  TransactionListing,
  TransactionState,
  TransactionToAbort,
} from './transaction-results.ts';

/** Brokers require a transaction timeout. The value has no effect, because no transaction is started. */
const timeoutOfFencingMs = 1_000;

/** Admin calls for transactions. Each call is retried until the deadline. */
export class TransactionAdmin {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async list(filter: TransactionFilter, limit: TimeLimit): Promise<TransactionListing[]> {
    const deadlineMs = limit.deadlineMs();
    const { states = [], producerIds = [], durationMs = -1, pattern = '' } = filter;
    const isValid = isListOf(isText, states) && isListOf(isCount, producerIds) && isText(pattern);
    mustBe(isValid, "listTransactions takes filters: listTransactions({ states: ['Ongoing'], durationMs: 60_000 })");
    const request = { states: [...states], producerIds: [...producerIds], durationMs, pattern };
    const listed = askAllCoordinators(
      this.#cluster,
      '__transaction_state',
      deadlineMs,
      async (coordinator, hasMoved) => {
        const method = transactionMethods.listTransactions;
        const response = await this.#cluster.calls.sendOnce(coordinator, method, request, deadlineMs, hasMoved);
        throwErrorOf(response, { broker: coordinator });
        return response.transactions.map(({ state, ...one }) => {
          return { ...one, coordinator, state: state as TransactionState };
        });
      },
    );
    const all = (await listed).flat();
    return all.sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1));
  }

  async describe(transactionalIds: readonly string[], limit: TimeLimit): Promise<TransactionDescription[]> {
    mustBe(isListOf(isText, transactionalIds), "describeTransactions takes ids: describeTransactions(['shop-1'])");
    const deadlineMs = limit.deadlineMs();
    const method = transactionMethods.describeTransactions;
    const results = await askCoordinators(this.#cluster, transactionalIds, {
      keyType: keyTypes.transaction,
      deadlineMs,
      ask: async (id, ids, hasMoved) =>
        (await this.#cluster.calls.sendOnce(id, method, { transactionalIds: ids }, deadlineMs, hasMoved)).transactions,
    });
    return transactionalIds.map((transactionalId) => {
      const result = results.get(transactionalId) as Coordinated<transactions.DescribedTransaction> | KafkaError;
      if (result instanceof KafkaError) return { ...nothingOf, transactionalId, error: result };
      const { response, coordinator } = result;
      const error = toError(response.errorCode, response.errorMessage);
      return error ? { ...nothingOf, transactionalId, error } : toDescription(response, coordinator.nodeId);
    });
  }

  /** Without a broker id, the requests go to the leaders. */
  async describeProducers(
    partitions: readonly TopicPartition[],
    options: { readonly brokerId?: number | undefined },
    limit: TimeLimit,
  ): Promise<PartitionProducers[]> {
    checkPartitions('describeProducers', partitions);
    const deadlineMs = limit.deadlineMs();
    const places = partitions.map(({ topic, partition }) => ({ topic, partition }));
    const method = brokerMethods.describeProducers;
    const results = await askLeaders(this.#cluster, places, {
      name: 'DescribeProducers',
      deadlineMs,
      brokerId: options.brokerId,
      ask: async (id, own, hasMoved) =>
        (await this.#cluster.calls.sendOnce(id, method, { partitions: own }, deadlineMs, hasMoved)).partitions,
    });
    return results.map((result, i) => {
      const place = places[i] as TopicPartition;
      if (result instanceof KafkaError) return { ...place, error: result, producers: [] };
      return { ...place, error: undefined, producers: result.producers.map(toProducer) };
    });
  }

  async writeMarker(transaction: TransactionToAbort, committed: boolean, limit: TimeLimit): Promise<void> {
    checkAbort(transaction);
    const { topic, partition, producerId, producerEpoch, coordinatorEpoch = 0 } = transaction;
    const deadlineMs = limit.deadlineMs();
    const producer = { id: producerId, epoch: producerEpoch };
    const marker = { topic, partition, producer, coordinatorEpoch, committed, raisesEpoch: false };
    const method = transactionMethods.writeMarkers;
    const [result] = await askLeaders(this.#cluster, [marker], {
      name: 'WriteMarkers',
      deadlineMs,
      ask: async (id, markers, hasMoved) =>
        (await this.#cluster.calls.sendOnce(id, method, { markers }, deadlineMs, hasMoved)).results,
    });
    if (result instanceof KafkaError) throw result;
  }

  /** A new epoch for the transactional id fences its producers and aborts their transaction. */
  async fence(transactionalId: string, limit: TimeLimit): Promise<void> {
    const usage = "forceTerminateTransaction takes a transactional id: forceTerminateTransaction('shop-1')";
    mustBe(isText(transactionalId) && transactionalId !== '', usage);
    const deadlineMs = limit.deadlineMs();
    const request = { transactionalId, transactionTimeoutMs: timeoutOfFencingMs, current: undefined };
    const method = brokerMethods.initProducerId;
    await askCoordinatorsOrThrow(this.#cluster, [transactionalId], {
      keyType: keyTypes.transaction,
      deadlineMs,
      ask: async (id, _, hasMoved) => {
        const response = await this.#cluster.calls.sendOnce(id, method, request, deadlineMs, hasMoved);
        throwErrorOf(response);
        return [response];
      },
    });
  }
}

function checkAbort(transaction: unknown): void {
  const isValid =
    isPartition(transaction) &&
    isObject(transaction) &&
    isCount(transaction.producerId) &&
    isCount(transaction.producerEpoch) &&
    (transaction.coordinatorEpoch === undefined || isCount(transaction.coordinatorEpoch));
  const form = "{ topic: 'orders', partition: 0, producerId: 7, producerEpoch: 0, coordinatorEpoch: 0 }";
  mustBe(isValid, `abortTransaction takes a transaction in one partition: abortTransaction(${form})`);
}

function throwErrorOf({ errorCode, errorMessage }: ErrorFields, where: { readonly broker?: number } = {}): void {
  if (errorCode !== 0) throw errorFromCode(errorCode, errorMessage, where);
}

const nothingOf = {
  coordinator: -1,
  state: 'Empty',
  producerId: -1,
  producerEpoch: -1,
  timeoutMs: 0,
  startedAt: undefined,
  partitions: [],
} as const;

function toDescription(found: transactions.DescribedTransaction, coordinator: number): TransactionDescription {
  const { transactionalId, state, timeoutMs, startedMs, producer, topics } = found;
  return {
    transactionalId,
    error: undefined,
    coordinator,
    state: state as TransactionState,
    producerId: producer?.id ?? -1,
    producerEpoch: producer?.epoch ?? -1,
    timeoutMs,
    startedAt: startedMs < 0 ? undefined : new Date(startedMs),
    ...(found.lastStartedMs > 0 && { lastStartedAt: new Date(found.lastStartedMs) }),
    ...(found.decided && { decided: found.decided }),
    partitions: topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition }))),
  };
}

function toProducer(producer: broker.ActiveProducer): ActiveProducer {
  const { producerId, producerEpoch, lastSequence, lastTimestamp } = producer;
  const { coordinatorEpoch = -1, transactionStartOffset: start = -1 } = producer;
  return {
    producerId,
    producerEpoch,
    lastSequence,
    lastActiveAt: new Date(lastTimestamp),
    coordinatorEpoch: coordinatorEpoch < 0 ? undefined : coordinatorEpoch,
    transactionStart: start < 0 ? undefined : BigInt(start),
  };
}
