import {
  type broker,
  brokerMethods,
  groupMethods,
  transactionMethods,
  type transactions,
  type UnaryMethod,
} from '@naru/rpc';
import type { Target } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { hasCoordinatorMoved } from '../cluster/coordinator-link.ts';
import { KafkaError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkPartitions, isCount, isListOf, isObject, isPartition, isText, mustBe } from '../usage.ts';
import { askAllCoordinators } from './all-coordinators.ts';
import type { TimeLimit } from './call-runner.ts';
import { retried } from './retried.ts';
import type {
  ActiveProducer,
  PartitionProducers,
  TransactionDescription,
  TransactionFilter,
  TransactionListing,
  TransactionState,
  TransactionToAbort,
} from './transaction-results.ts';

interface ErrorFields {
  readonly errorCode: number;
  readonly errorMessage: string;
}

const transactionKeyType = 1;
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
    const described = transactionalIds.map(async (transactionalId) => {
      const request = { transactionalIds: [transactionalId] };
      try {
        return await this.#atCoordinator(transactionalId, method, request, deadlineMs, (response, coordinator) => {
          const [found] = response.transactions as [transactions.DescribedTransaction];
          throwErrorOf(found);
          return toDescription(found, coordinator);
        });
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        return { ...nothingOf, transactionalId, error };
      }
    });
    return Promise.all(described);
  }

  /** Without a broker id, the requests go to the leaders. */
  async describeProducers(
    partitions: readonly TopicPartition[],
    options: { readonly brokerId?: number | undefined },
    limit: TimeLimit,
  ): Promise<PartitionProducers[]> {
    checkPartitions('describeProducers', partitions);
    const deadlineMs = limit.deadlineMs();
    const { brokerId } = options;
    const described = partitions.map(async ({ topic, partition }) => {
      try {
        const target = await this.#replicaOf({ topic, partition }, brokerId, deadlineMs);
        const request = { partitions: [{ topic, partition }] };
        const response = await this.#cluster.calls.send(target, brokerMethods.describeProducers, request, {
          deadlineMs,
          check: ({ partitions: [found] }) => {
            const error = toError(found?.errorCode ?? 0, '', { topic, partition });
            // A retry cannot reach a different replica if the caller has named the broker.
            return error?.retriable && brokerId === undefined ? error : undefined;
          },
        });
        const [found] = response.partitions;
        const error = toError(found?.errorCode ?? 0, '', { topic, partition });
        return { topic, partition, error, producers: (found?.producers ?? []).map(toProducer) };
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        return { topic, partition, error, producers: [] };
      }
    });
    return Promise.all(described);
  }

  async writeMarker(transaction: TransactionToAbort, committed: boolean, limit: TimeLimit): Promise<void> {
    checkAbort(transaction);
    const { topic, partition, producerId, producerEpoch, coordinatorEpoch = 0 } = transaction;
    const deadlineMs = limit.deadlineMs();
    const target = await this.#replicaOf({ topic, partition }, undefined, deadlineMs);
    const producer = { id: producerId, epoch: producerEpoch };
    const marker = { topic, partition, producer, coordinatorEpoch, committed, raisesEpoch: false };
    const errorOf = ({ results }: transactions.WriteMarkersResponse): KafkaError | undefined =>
      toError(results[0]?.errorCode ?? 0, results[0]?.errorMessage ?? '', { topic, partition });
    const check = (response: transactions.WriteMarkersResponse): KafkaError | undefined => {
      const error = errorOf(response);
      return error?.retriable ? error : undefined;
    };
    const request = { markers: [marker] };
    const response = await this.#cluster.calls.send(target, transactionMethods.writeMarkers, request, {
      deadlineMs,
      check,
    });
    const error = errorOf(response);
    if (error !== undefined) throw error;
  }

  /** A new epoch for the transactional id fences its producers and aborts their transaction. */
  async fence(transactionalId: string, limit: TimeLimit): Promise<void> {
    const usage = "forceTerminateTransaction takes a transactional id: forceTerminateTransaction('shop-1')";
    mustBe(isText(transactionalId) && transactionalId !== '', usage);
    const deadlineMs = limit.deadlineMs();
    const request = { transactionalId, transactionTimeoutMs: timeoutOfFencingMs, current: undefined };
    return this.#atCoordinator(transactionalId, brokerMethods.initProducerId, request, deadlineMs, (response) => {
      throwErrorOf(response);
    });
  }

  async #replicaOf(
    { topic, partition }: TopicPartition,
    brokerId: number | undefined,
    deadlineMs: number,
  ): Promise<Target> {
    await this.#cluster.metadata.topic(topic, deadlineMs, { partitionsMin: partition + 1 });
    return ({ brokers }) => brokers.get(brokerId ?? this.#cluster.metadata.partition(topic, partition)?.leaderId ?? -1);
  }

  #atCoordinator<Request, Response, Result>(
    transactionalId: string,
    method: UnaryMethod<Request, Response>,
    request: Request,
    deadlineMs: number,
    resultOf: (response: Response, coordinator: number) => Result,
  ): Promise<Result> {
    return retried(this.#cluster, deadlineMs, async () => {
      const lookup = { keyType: transactionKeyType, keys: [transactionalId] };
      const { coordinators } = await this.#cluster.connections.callAny(
        groupMethods.findCoordinator,
        lookup,
        deadlineMs,
      );
      const [coordinator] = coordinators;
      if (coordinator !== undefined) throwErrorOf(coordinator);
      const nodeId = coordinator?.nodeId ?? -1;
      const hasMoved = (): Promise<boolean> => hasCoordinatorMoved(this.#cluster, lookup, nodeId);
      return resultOf(await this.#cluster.calls.sendOnce(nodeId, method, request, deadlineMs, hasMoved), nodeId);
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

function toError(code: number, message: string, where: Partial<TopicPartition> = {}): KafkaError | undefined {
  return code === 0 ? undefined : errorFromCode(code, message, where);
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
