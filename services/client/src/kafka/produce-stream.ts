import { apis, type Decoded, errorCodes } from '@naru/kafka-protocol';
import { readBatchHeader } from '@naru/record';
import type { broker } from '@naru/rpc';
import { UnsupportedVersionError } from '../errors.ts';
import { namesById, nested, versionsFor } from './by-topic.ts';
import type { ClientState } from './client-state.ts';
import type { KafkaConnection } from './connection.ts';
import type { ConnectionPool } from './connection-pool.ts';
import type { Throttle } from './throttles.ts';
import { TranslatedStream } from './translated-stream.ts';

/** The number of unsent requests at which the producer must wait. */
const queuedMax = 8;
/** With later versions, the leader assumes that the producer uses `transaction.version=2`. */
const withoutRegistration = { max: 11 };
const withZstd = { min: 7, feature: "zstd compression (choose another 'compression.type')" };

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

  get throttle(): Throttle | undefined {
    return this.pool.throttles.of(apis.produce);
  }

  send(request: broker.ProduceRequest): boolean {
    this.#enqueue(async (connection) => {
      await this.#send(connection, request).catch((error: unknown) => {
        if (!(error instanceof UnsupportedVersionError) || request.acks === 0) throw error;
        this.#reject(request, errorCodes.UNSUPPORTED_VERSION, error.message);
      });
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
    const { producerId, producerEpoch, compression } = readBatchHeader(
      (partitions[0] as broker.PartitionRecords).records,
      0,
    );
    if (registry !== undefined) {
      const errorCode = await registry.addPartitions(this.pool, { id: producerId, epoch: producerEpoch }, partitions);
      const isUnreachable = errorCode === errorCodes.COORDINATOR_NOT_AVAILABLE;
      const errorMessage = isUnreachable ? 'the transaction coordinator is not available' : '';
      if (errorCode !== errorCodes.NONE) return this.#reject(request, errorCode, errorMessage);
    }
    const topics = nested(partitions, ({ partition, records }) => ({ index: partition, records }));
    const body = { transactionalId: transactionalId || null, acks, timeoutMs, topics };
    const versions = {
      ...(compression === 'zstd' ? withZstd : { min: 3, feature: 'the record format of Kafka 0.11 and later' }),
      ...(registry === undefined ? versionsFor(topics) : withoutRegistration),
    };
    connection.requiredVersion(apis.produce, versions);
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

  /** Responds to a request that was not sent. */
  #reject({ correlationId, partitions }: broker.ProduceRequest, errorCode: number, errorMessage: string): void {
    const unknown = { baseOffset: -1, logAppendTimeMs: -1, logStartOffset: -1, leaderId: -1, leaderEpoch: -1 };
    const result = { errorCode, errorMessage, ...unknown, batchBaseOffsets: [], appended: false };
    const results = partitions.map(({ topic, partition }) => ({ topic, partition, ...result }));
    this.events?.onMessage({ correlationId, partitions: results });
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
