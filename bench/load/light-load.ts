import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { kafkaError } from '@naru/kafka-protocol';
import { batchLayout, crc32c, encodeBatch } from '@naru/record';
import { type broker, brokerMethods } from '@naru/rpc';
import { partsOf } from '../../services/client/src/admin/admin-parts.ts';
import { toAnyBroker } from '../../services/client/src/cluster/broker-calls.ts';
import { errorFromCode } from '../../services/client/src/errors-from-wire.ts';
import type { System } from '../systems.ts';
import { emptySample, type Load, recordBytes, type Sample, type Workload } from './workloads.ts';

const requestsInFlight = 5;
const timeoutMs = 30_000;

/** Sends the batch with this number to all partitions of one leader, and resolves with the first error code or 0. */
type Send = (index: number) => Promise<number>;

/**
 * Idempotent producers that leave the cores to the servers. A request in Kafka's protocol has the same batch for every
 * partition of its leader, so it costs one checksum and no copies.
 */
export class LightLoad implements Load {
  readonly pid = process.pid;
  #sample = emptySample();
  #failure: unknown;
  #stop: (() => Promise<void>) | undefined;

  async start({ clientSettings }: System, topic: string, workload: Workload): Promise<void> {
    const client = new Client({ ...clientSettings, protocol: 'kafka', logger: false });
    const running: Promise<void>[] = [];
    let [isRunning, total] = [true, 0];
    this.#failure = undefined;
    this.#stop = async () => {
      await using _ = client;
      isRunning = false;
      await Promise.all(running);
      await this.sample();
      // With acks=1, the high watermarks may still be behind.
      if (workload.settings.acks === '1') return;
      const stored = (await client.admin().fetchTopicOffsets(topic)).reduce((sum, { high }) => sum + Number(high), 0);
      if (stored !== total) throw new Error(`${total} records were acknowledged, but ${stored} are stored`);
    };
    const producers = await Array.fromAsync({ length: workload.producers }, () => connect(client, topic, workload));
    for (const { send, recordsCount } of producers.flat()) {
      let next = 1;
      total += recordsCount;
      const repeat = async (): Promise<void> => {
        while (isRunning) {
          const errorCode = await send(next++);
          if (errorCode !== 0) throw new Error(`a batch was refused with ${kafkaError(errorCode).name}`);
          total += recordsCount;
          this.#sample.acknowledged += recordsCount;
        }
      };
      const fail = (error: unknown): void => {
        this.#failure ??= error;
      };
      for (let i = 0; i < requestsInFlight; i++) running.push(repeat().catch(fail));
    }
  }

  async sample(): Promise<Sample> {
    if (this.#failure !== undefined) throw this.#failure;
    const sample = this.#sample;
    this.#sample = emptySample();
    return sample;
  }

  async stop(): Promise<void> {
    await this.#stop?.();
  }
}

/** Connects one producer to every leader, and writes its first batches. The SDK provides TLS and the login. */
async function connect(
  client: Client,
  topic: string,
  { batchRecords, settings }: Workload,
): Promise<{ send: Send; recordsCount: number }[]> {
  const { cluster } = partsOf(client.admin());
  const deadlineMs = cluster.nowMs() + timeoutMs;
  const { partitions } = await cluster.metadata.topic(topic, deadlineMs);
  const { producerId, producerEpoch } = await cluster.calls.send(
    toAnyBroker,
    brokerMethods.initProducerId,
    { transactionalId: '', transactionTimeoutMs: timeoutMs, current: undefined },
    { deadlineMs, check: ({ errorCode }) => (errorCode === 0 ? undefined : errorFromCode(errorCode, '')) },
  );
  const acks = settings.acks === '1' ? 1 : -1;
  const records = Array.from({ length: batchRecords }, () => ({
    key: null,
    value: randomBytes(recordBytes),
    timestampMs: Date.now(),
  }));
  return Array.fromAsync(
    Map.groupBy(partitions, ({ leaderId }) => leaderId),
    async ([leaderId, led]) => {
      const channel = await cluster.connections.linkTo(cluster.metadata.image.brokers.get(leaderId)!).connect();
      const stream = channel.open(brokerMethods.produce);
      const waiting: PromiseWithResolvers<number>[] = [];
      stream.handle({
        onMessage: (response: broker.ProduceResponse) =>
          waiting.shift()?.resolve(response.partitions.find(({ errorCode }) => errorCode !== 0)?.errorCode ?? 0),
        onClose: (error) => {
          for (const { reject } of waiting.splice(0)) reject(error ?? new Error('the broker closed the connection'));
        },
      });
      const encoded = encodeBatch({ records, producerId, producerEpoch, baseSequence: 0 });
      // Responses arrive in order, so a copy is reused only after its request has completed.
      const copies = Array.from({ length: requestsInFlight }, () => Buffer.from(encoded));
      const send: Send = (index) => {
        const batch = copies[index % requestsInFlight] as Buffer;
        batch.writeInt32BE(index * batchRecords, batchLayout.baseSequence);
        batch.writeUInt32BE(crc32c(batch.subarray(batchLayout.attributes)), batchLayout.crc);
        const sent = led.map(({ partition }) => ({ topic, topicId: '', partition, records: batch }));
        const response = Promise.withResolvers<number>();
        waiting.push(response);
        stream.send({ correlationId: index, acks, timeoutMs, partitions: sent, transactionalId: '' });
        return response.promise;
      };
      // A new partition may not be ready. Its neighbours recognize the repeated batch.
      while ((await send(0)) !== 0 && cluster.nowMs() < deadlineMs) await delay(100);
      return { send, recordsCount: led.length * batchRecords };
    },
  );
}
