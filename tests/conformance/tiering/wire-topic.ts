import { apis, kafkaError } from '@naru/kafka-protocol';
import { BatchBuilder, batchesOf } from '@naru/record';
import { type Connections, until } from '../transactions/error-codes/wire-producer.ts';

export type Settings = Readonly<Record<string, string | number | boolean | null>>;

const topicResource = 2;

function nameOf(result: { readonly errorCode: number } | undefined): string {
  return kafkaError(result?.errorCode ?? -1).name;
}

/** Single requests for the first partition of a topic, with their results as text. */
export class WireTopic {
  readonly brokerId: number;
  readonly #connections: Connections;
  readonly #name: string;

  constructor(connections: Connections, name: string, brokerId = 1) {
    this.brokerId = brokerId;
    this.#connections = connections;
    this.#name = name;
  }

  async create(settings: Settings): Promise<string> {
    const configs = Object.entries(settings).map(([name, value]) => ({ name, value: String(value) }));
    const topics = [{ name: this.#name, numPartitions: 1, replicationFactor: 1, assignments: [], configs }];
    const result = nameOf((await this.#connections.call(this.brokerId, apis.createTopics, 7, { topics })).topics[0]);
    if (result === 'NONE') await this.untilOffset(-1, 0);
    return result;
  }

  /** `null` removes a setting. */
  async alter(settings: Settings): Promise<string> {
    const configs = Object.entries(settings).map(([name, value]) =>
      value === null ? { name, configOperation: 1, value } : { name, configOperation: 0, value: String(value) },
    );
    const request = {
      resources: [{ resourceType: topicResource, resourceName: this.#name, configs }],
      validateOnly: false,
    };
    return nameOf((await this.#connections.call(this.brokerId, apis.incrementalAlterConfigs, 1, request)).responses[0]);
  }

  /** Appends one batch. */
  async produce(timestampsMs: readonly number[]): Promise<string> {
    const builder = new BatchBuilder({});
    for (const timestampMs of timestampsMs) builder.append(null, Buffer.from('value'), timestampMs);
    const topics = [{ name: this.#name, partitions: [{ index: 0, records: Buffer.from(builder.close()) }] }];
    const response = await this.#connections.call(this.brokerId, apis.produce, 9, {
      acks: -1,
      timeoutMs: 30_000,
      topics,
    });
    const result = response.topics[0]?.partitions[0];
    return `${nameOf(result)} offset ${result?.baseOffset} start ${result?.logStartOffset}`;
  }

  async offset(timestamp: number): Promise<string> {
    const topics = [{ name: this.#name, partitions: [{ partitionIndex: 0, timestamp }] }];
    const request = { replicaId: -1, topics, timeoutMs: 30_000 };
    const result = (await this.#connections.call(this.brokerId, apis.listOffsets, 11, request)).topics[0]
      ?.partitions[0];
    return `${nameOf(result)} offset ${result?.offset} time ${result?.timestamp} epoch ${result?.leaderEpoch}`;
  }

  async untilOffset(timestamp: number, offset: number): Promise<void> {
    const isReached = async () => (await this.offset(timestamp)).startsWith(`NONE offset ${offset} `) || undefined;
    await until(this.#connections.brokers, `offset ${offset} for ${timestamp}`, isReached);
  }

  /** Fetches one batch. */
  async fetch(fetchOffset: number, lastFetchedEpoch = -1, version = 12): Promise<string> {
    const topics = [
      { topic: this.#name, partitions: [{ partition: 0, fetchOffset, lastFetchedEpoch, partitionMaxBytes: 1 }] },
    ];
    const request = { maxWaitMs: 0, minBytes: 1, topics };
    const result = (await this.#connections.call(this.brokerId, apis.fetch, version, request)).topics[0]?.partitions[0];
    if (result?.errorCode !== 0) return nameOf(result);
    if ((result.divergingEpoch?.endOffset ?? -1) >= 0) return `diverges at ${result.divergingEpoch?.endOffset}`;
    const batches = [...batchesOf(result.records ?? new Uint8Array())].map(
      ({ header }) => `${header.baseOffset}-${header.lastOffset}`,
    );
    return `[${batches}] start ${result.logStartOffset} end ${result.highWatermark}`;
  }

  async endOfEpoch(leaderEpoch: number): Promise<string> {
    const topics = [{ topic: this.#name, partitions: [{ partition: 0, leaderEpoch }] }];
    const response = await this.#connections.call(this.brokerId, apis.offsetForLeaderEpoch, 4, { topics });
    const result = response.topics[0]?.partitions[0];
    return `${nameOf(result)} epoch ${result?.leaderEpoch} end ${result?.endOffset}`;
  }

  async deleteBefore(offset: number): Promise<string> {
    const request = { topics: [{ name: this.#name, partitions: [{ partitionIndex: 0, offset }] }], timeoutMs: 30_000 };
    const result = (await this.#connections.call(this.brokerId, apis.deleteRecords, 2, request)).topics[0]
      ?.partitions[0];
    return `${nameOf(result)} start ${result?.lowWatermark}`;
  }
}
