import { apis, type Decoded, errorCodes } from '@naru/kafka-protocol';
import { readBatchHeader } from '@naru/record';
import type { broker } from '@naru/rpc';
import { namesById, nested, versionsFor } from './by-topic.ts';
import type { ClientState } from './client-state.ts';
import type { KafkaConnection } from './connection.ts';
import type { ConnectionPool } from './connection-pool.ts';
import { TranslatedStream } from './translated-stream.ts';

/** The number of unsent requests at which the producer must wait. */
const queuedMax = 8;
/** With later versions, the leader assumes that the producer uses `transaction.version=2`. */
const withoutRegistration = { max: 11 };

type Appended = Decoded<typeof apis.produce.response.fields>['topics'][number]['partitions'][number];

/** Sends Produce requests in order on a dedicated connection. Kafka accepts one batch per partition in each request. */
export class ProduceStream extends TranslatedStream<broker.ProduceRequest, broker.ProduceResponse> {
  readonly #state: ClientState;
  #connection: KafkaConnection | undefined;
  #lastStep: Promise<void> = Promise.resolve();
  #queuedCount = 0;

  constructor(pool: ConnectionPool, state: ClientState) {
    super(pool);
    this.#state = state;
  }

  send(request: broker.ProduceRequest): boolean {
    this.#enqueue(async (connection) => {
      await this.#send(connection, request);
      if (this.#queuedCount-- === queuedMax) this.events?.onDrain?.();
    });
    return ++this.#queuedCount < queuedMax;
  }

  override end(): void {
    this.#enqueue(async (connection) => {
      // Any response proves that the broker has handled the earlier requests, including requests with acks=0.
      await connection.call(apis.metadata, { topics: [] }, { min: 1 });
      this.close(undefined);
      connection.close();
    });
  }

  #enqueue(step: (connection: KafkaConnection) => Promise<void>): void {
    this.#lastStep = this.#lastStep
      .then(async () => {
        if (this.events !== undefined) await step(await this.#connected());
      })
      .catch((error: unknown) => this.fail(error));
  }

  async #connected(): Promise<KafkaConnection> {
    if (this.#connection === undefined) {
      this.#connection = await this.pool.take();
      void this.#connection.ended.then((reason) => this.events && this.fail(reason));
    }
    await this.pool.authenticateIfDue(this.#connection);
    return this.#connection;
  }

  /** Resolves when the request has been written, before its response arrives. */
  async #send(connection: KafkaConnection, request: broker.ProduceRequest): Promise<void> {
    const { correlationId, acks, timeoutMs, transactionalId, partitions } = request;
    const registry = transactionalId === '' ? undefined : this.#state.transactionsOf(transactionalId).registry;
    if (registry !== undefined) {
      const { producerId, producerEpoch } = readBatchHeader((partitions[0] as broker.PartitionRecords).records, 0);
      const errorCode = await registry.addPartitions(this.pool, { id: producerId, epoch: producerEpoch }, partitions);
      if (errorCode !== errorCodes.NONE) {
        this.events?.onMessage({ correlationId, partitions: partitions.map((one) => rejected(one, errorCode)) });
        return;
      }
    }
    const topics = nested(partitions, ({ partition, records }) => ({ index: partition, records }));
    const body = { transactionalId: transactionalId || null, acks, timeoutMs, topics };
    const versions = { min: 3, ...(registry === undefined ? versionsFor(topics) : withoutRegistration) };
    if (acks === 0) return connection.sendOnly(apis.produce, body, versions);
    const responded = connection.call(apis.produce, body, versions);
    registry?.delayEndFor(responded);
    responded.then(
      (response) => {
        const names = namesById(topics);
        const results = response.topics.flatMap((topic) =>
          topic.partitions.map((one) => resultOf(topic.name || (names.get(topic.topicId) ?? ''), one)),
        );
        this.events?.onMessage({ correlationId, partitions: results });
      },
      (error: unknown) => this.fail(error),
    );
  }
}

function resultOf(topic: string, response: Appended): broker.PartitionAppended {
  const { index, errorCode, errorMessage, baseOffset, logAppendTimeMs, logStartOffset, currentLeader } = response;
  return {
    topic,
    partition: index,
    errorCode,
    errorMessage: errorMessage ?? '',
    baseOffset,
    logAppendTimeMs,
    logStartOffset,
    leaderId: currentLeader?.leaderId ?? -1,
    leaderEpoch: currentLeader?.leaderEpoch ?? -1,
    batchBaseOffsets: [],
    badRecords: {
      records: response.recordErrors.map((one) => ({ index: one.batchIndex, message: one.message ?? '' })),
    },
    // A leader that is replaced while it waits for its followers sends the same error as a broker that was never the
    // leader.
    appended: errorCode === errorCodes.NOT_LEADER_OR_FOLLOWER,
  };
}

function rejected({ topic, partition }: broker.PartitionRecords, errorCode: number): broker.PartitionAppended {
  const unknown = { baseOffset: -1, logAppendTimeMs: -1, logStartOffset: -1, leaderId: -1, leaderEpoch: -1 };
  const isUnreachable = errorCode === errorCodes.COORDINATOR_NOT_AVAILABLE;
  const errorMessage = isUnreachable ? 'the transaction coordinator is not available' : '';
  return { topic, partition, errorCode, errorMessage, ...unknown, batchBaseOffsets: [], appended: false };
}
