import { errorCodes, type KafkaErrorName, kafkaError } from '@naru/kafka-protocol';
import { peerMethods, RpcError, type replication } from '@naru/rpc';
import { type Clock, sleep, type Timers } from '@naru/runtime';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { noLeader, type PartitionState } from '../../metadata/partition-state.ts';
import type { LeaderConfirmation } from '../../replication/leader-confirmation.ts';
import type { Partition } from '../../replication/partition.ts';
import type { PeerChannels } from '../../replication/peer-channels.ts';
import { partitionOf } from '../../state-topics/key-partition.ts';
import { transactionsTopic } from '../coordinator/transactions-topic.ts';

export interface TransactionLinksOptions {
  readonly brokerId: number;
  readonly publisher: MetadataPublisher;
  readonly peers: PeerChannels;
  readonly leaders: LeaderConfirmation;
  /** Handles the request locally if this broker coordinates the transaction. */
  readonly joinHere: (request: replication.JoinTransactionRequest) => Promise<replication.JoinTransactionResponse>;
  readonly timers: Timers;
  readonly clock: Clock;
}

const callTimeoutMs = 2_000;
const retryMs = 20;
/** After this time, the client retries the produce request. */
const waitMsMax = 1_500;

/** Transient errors: the coordinator is moving, loading, or completing the previous transaction. */
const transientErrors: ReadonlySet<KafkaErrorName> = new Set([
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR',
  'CONCURRENT_TRANSACTIONS',
  'NETWORK_EXCEPTION',
  'UNKNOWN_TOPIC_OR_PARTITION',
]);

/** Sends requests to transaction coordinators on behalf of the partitions that this broker leads. */
export class TransactionLinks {
  readonly #options: TransactionLinksOptions;

  constructor(options: TransactionLinksOptions) {
    this.#options = options;
  }

  /**
   * Returns undefined if the first records of a transaction may be appended, because its coordinator will write a
   * marker to the partition.
   */
  async join(request: replication.JoinTransactionRequest, partition: Partition): Promise<KafkaErrorName | undefined> {
    const { clock, timers, leaders } = this.#options;
    const epochMin = partition.log.producers.coordinatorEpochOf(request.producerId);
    const untilMs = clock.monotonicMs() + waitMsMax;
    for (;;) {
      const error = await this.#ask(request, epochMin);
      // The marker of the previous transaction may have gone to a successor that this leader does not know yet.
      const lacksMarker = !error && partition.log.producers.isOpenBefore(request.producerId, request.producerEpoch);
      if (lacksMarker && !(await leaders.confirm(partition))) return 'NOT_ENOUGH_REPLICAS';
      // A fenced producer aborts its transaction after this error, and stops at the next request to the coordinator.
      if (error === 'PRODUCER_FENCED') return 'INVALID_PRODUCER_EPOCH';
      if (error === undefined || !transientErrors.has(error)) return error;
      // Every client retries a produce request after this error, whereas some clients give up after the other errors.
      if (clock.monotonicMs() >= untilMs) return 'NOT_ENOUGH_REPLICAS';
      await sleep(timers, retryMs);
    }
  }

  #stateOf(transactionalId: string): PartitionState | undefined {
    const partitions = this.#options.publisher.image.topics.get(transactionsTopic)?.partitions ?? [];
    return partitions[partitionOf(transactionalId, Math.max(1, partitions.length))]?.state;
  }

  async #ask(request: replication.JoinTransactionRequest, epochMin: number): Promise<KafkaErrorName | undefined> {
    const { brokerId, peers, joinHere } = this.#options;
    const state = this.#stateOf(request.transactionalId);
    if (state === undefined || state.leader === noLeader) return 'COORDINATOR_NOT_AVAILABLE';
    // The metadata is stale. The coordinator that it names may confirm a transaction that its successor has ended.
    if (state.leaderEpoch < epochMin) return 'NOT_COORDINATOR';
    const hasRole = (): boolean => this.#stateOf(request.transactionalId)?.leader === state.leader;
    try {
      const { errorCode } =
        state.leader === brokerId
          ? await joinHere(request)
          : await peers.call(state.leader, peerMethods.joinTransaction, request, callTimeoutMs, hasRole);
      return errorCode === errorCodes.NONE ? undefined : kafkaError(errorCode).name;
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      return 'NETWORK_EXCEPTION';
    }
  }
}
