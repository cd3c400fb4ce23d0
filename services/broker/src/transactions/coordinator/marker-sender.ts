import { errorCodes, kafkaError, zeroUuid } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import { peerMethods, RpcError, type replication } from '@naru/rpc';
import { backoffMs, sleep, type Timers, type TurnEnd } from '@naru/runtime';
import { type MetadataImage, topicById } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { noLeader } from '../../metadata/partition-state.ts';
import type { PeerChannels } from '../../replication/peer-channels.ts';
import { Batcher } from './batcher.ts';
import type { PreparedTransaction } from './transaction-coordinator.ts';

export interface MarkerSenderOptions {
  readonly brokerId: number;
  readonly publisher: MetadataPublisher;
  readonly peers: PeerChannels;
  /** Writes the markers of partitions that this broker leads itself. */
  readonly writeHere: (
    request: replication.WriteTransactionMarkersRequest,
  ) => Promise<replication.WriteTransactionMarkersResponse>;
  readonly timers: Timers;
  readonly turnEnd: TurnEnd;
  readonly logger: Logger;
}

const retryMinMs = 10;
const retryMaxMs = 500;
const timeoutMs = 5_000;

interface Waiting {
  readonly marker: replication.TransactionMarker;
  readonly answer: (errorCode: number) => void;
}

/**
 * Sends the markers of decided transactions to the leaders of their partitions. Markers for the same broker share
 * requests.
 */
export class MarkerSender {
  readonly #options: MarkerSenderOptions;
  readonly #waiting = new Map<number, Batcher<Waiting>>();
  #number = 0;
  #leaderless = 0;

  constructor(options: MarkerSenderOptions) {
    this.#options = options;
  }

  /** Markers whose partition has no leader at the moment. */
  get leaderlessCount(): number {
    return this.#leaderless;
  }

  /** Resolves when the marker is replicated in every partition of the transaction. Rejects when `signal` aborts. */
  async write(prepared: PreparedTransaction, signal: AbortSignal): Promise<void> {
    const marker = this.#markerOf(prepared);
    await Promise.all(
      prepared.transaction.topics.flatMap(({ name, id, partitions }) =>
        partitions.map((partition) => this.#writeTo({ ...marker, topic: name, topicId: id, partition }, signal)),
      ),
    );
  }

  #markerOf({ transaction, coordinatorEpoch }: PreparedTransaction): replication.TransactionMarker {
    const { producer, status, protocol } = transaction;
    return {
      topic: '',
      topicId: '',
      partition: -1,
      leaderEpoch: -1,
      producerId: producer.id,
      producerEpoch: producer.epoch,
      committed: status === 'prepare-commit',
      coordinatorEpoch,
      number: ++this.#number,
      raisesEpoch: protocol === 2,
    };
  }

  /** Retries until the partition has the marker or no longer exists. */
  async #writeTo(marker: replication.TransactionMarker, signal: AbortSignal): Promise<void> {
    const { publisher, timers, logger } = this.#options;
    for (let retry = 0; ; retry++) {
      signal.throwIfAborted();
      const leader = leaderOf(publisher.image, marker);
      if (leader === 'deleted') return;
      if (leader.id !== noLeader) {
        const errorCode = await this.#ask(leader.id, { ...marker, leaderEpoch: leader.epoch });
        // If the producer has written with a later epoch, the partition must already have received the marker.
        if (errorCode === errorCodes.NONE || errorCode === errorCodes.INVALID_PRODUCER_EPOCH) return;
        const { topic, partition, producerId } = marker;
        logger.debug(
          { topic, partition, producerId, reason: kafkaError(errorCode).name },
          'could not write a transaction marker',
        );
      }
      const isLeaderless = Number(leader.id === noLeader);
      this.#leaderless += isLeaderless;
      try {
        await sleep(timers, backoffMs(retry, retryMinMs, retryMaxMs), signal);
      } finally {
        this.#leaderless -= isLeaderless;
      }
    }
  }

  #ask(brokerId: number, marker: replication.TransactionMarker): Promise<number> {
    return new Promise((answer) => {
      let waiting = this.#waiting.get(brokerId);
      if (waiting === undefined) {
        waiting = new Batcher(this.#options, (group, done) => void this.#send(brokerId, group).then(done));
        this.#waiting.set(brokerId, waiting);
      }
      waiting.add({ marker, answer });
    });
  }

  async #send(brokerId: number, waiting: readonly Waiting[]): Promise<void> {
    const request = { markers: waiting.map(({ marker }) => marker) };
    let codes: readonly number[] = [];
    try {
      const response =
        brokerId === this.#options.brokerId
          ? await this.#options.writeHere(request)
          : await this.#callLeader(brokerId, request);
      codes = response.errorCodes;
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
    }
    for (const [i, { answer }] of waiting.entries()) answer(codes[i] ?? errorCodes.NETWORK_EXCEPTION);
  }

  async #callLeader(
    brokerId: number,
    request: replication.WriteTransactionMarkersRequest,
  ): Promise<replication.WriteTransactionMarkersResponse> {
    const { peers, publisher } = this.#options;
    const leadsAny = (): boolean => request.markers.some((marker) => isLedBy(publisher.image, marker, brokerId));
    if (!leadsAny()) return { errorCodes: request.markers.map(() => errorCodes.NOT_LEADER_OR_FOLLOWER) };
    return peers.call(brokerId, peerMethods.writeTransactionMarkers, request, timeoutMs, leadsAny);
  }
}

function isLedBy(image: MetadataImage, marker: replication.TransactionMarker, brokerId: number): boolean {
  const leader = leaderOf(image, marker);
  return leader !== 'deleted' && leader.id === brokerId;
}

/**
 * A deleted topic needs no markers, even if a new topic has its name (row 18). The coordinator knew every topic when it
 * was added to the transaction, and metadata never regresses, so a missing topic was deleted. `id` is -1 if the
 * partition currently has no leader.
 */
function leaderOf(
  image: MetadataImage,
  { topic, topicId, partition }: replication.TransactionMarker,
): { readonly id: number; readonly epoch: number } | 'deleted' {
  const found = topicId === zeroUuid ? image.topics.get(topic) : topicById(image, topicId);
  if (found === undefined) return 'deleted';
  const state = found.partitions[partition]?.state;
  return { id: state?.leader ?? noLeader, epoch: state?.leaderEpoch ?? -1 };
}
