// Tests several requests in flight for one partition.
import { Client, type KafkaError, type Producer, type RecordMetadata } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { afterEach, expect, test, vi } from 'vitest';
import { KafkaConnection } from '../../../services/client/src/kafka/connection.ts';
import { createTopic, numbers, type Stage, valuesOf } from '../../conformance/on-kafka/stage.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { withSdk } from './sdk-stage.ts';

type Fault = 'reject' | 'time-out' | 'lose-request' | 'lose-response' | 'stall';

const partitions = [{ topic: 't', partition: 0 }];
const values = numbers(40);
const records = values.map((value) => ({ topic: 't', value }));
const oneRecordEach = { batchSize: 0, retryBackoffMs: 5 };

/** Applies faults to Produce requests by their number, and counts the requests in flight. */
function disturb(stage: Stage, faultOf: (number: number) => Fault | undefined): { inFlightMax: number } {
  const { call } = KafkaConnection.prototype;
  const seen = { inFlightMax: 0, inFlight: 0, count: 0 };
  vi.spyOn(KafkaConnection.prototype, 'call').mockImplementation(async function (this: KafkaConnection, ...sent) {
    if (sent[0].name !== 'Produce') return call.apply(this, sent);
    const fault = faultOf(seen.count++);
    seen.inFlightMax = Math.max(seen.inFlightMax, ++seen.inFlight);
    try {
      if (fault === 'reject') return failed(errorCodes.NOT_ENOUGH_REPLICAS);
      if (fault === 'lose-request') this.close();
      const response = await call.apply(this, sent);
      if (fault === 'stall') await stage.pause(4_000);
      if (fault !== 'lose-response') return fault === 'time-out' ? failed(errorCodes.REQUEST_TIMED_OUT) : response;
      this.close();
      return await call.apply(this, sent);
    } finally {
      seen.inFlight--;
    }
  });
  return seen;
}

function failed(errorCode: number): never {
  return { topics: [{ name: 't', partitions: [{ index: 0, errorCode, recordErrors: [] }] }] } as never;
}

function sendAll(producer: Producer): Promise<(RecordMetadata | KafkaError)[]> {
  return Promise.all(records.map((record) => producer.send(record).catch((error: KafkaError) => error)));
}

afterEach(() => void vi.restoreAllMocks());

test.each([
  [{}, 5],
  [{ maxInFlightRequestsPerConnection: 2 }, 2],
  [{ enableIdempotence: false }, 1],
])('with %o, a partition has up to %i requests in flight', (settings, inFlightMax) =>
  withSdk('kafka', async (stage) => {
    await createTopic(stage, 't', 1);
    const seen = disturb(stage, (number) => (number === 9 ? 'reject' : undefined));
    await stage.client.producer({ ...oneRecordEach, ...settings }).sendMany(records);
    expect(seen.inFlightMax).toBe(inFlightMax);
    expect(await valuesOf(stage, partitions)).toEqual(values);
  }),
);

test('row 40: no request follows the first one of an epoch', () =>
  withSdk('kafka', async (stage) => {
    await createTopic(stage, 't', 1);
    await stage.pause(1_000);
    const seen = disturb(stage, (number) => (number === 0 ? 'stall' : undefined));
    const sending = stage.client.producer(oneRecordEach).sendMany(records);
    await stage.pause(1_000);
    expect(seen.inFlightMax).toBe(1);
    await sending;
  }));

test.each(['reject', 'time-out', 'lose-request', 'lose-response'] as const)(
  'C4, C5: records are written once and in order after the fault %s',
  (fault) =>
    withSdk('kafka', async (stage) => {
      await createTopic(stage, 't', 1);
      disturb(stage, (number) => (number % 11 === 7 ? fault : undefined));
      const producer = stage.client.producer(oneRecordEach);
      expect((await producer.sendMany(records)).map(({ offset }) => String(offset))).toEqual(values);
      expect(producer.bufferAvailableBytes).toBe(33_554_432);
      const transactional = stage.client.producer({ ...oneRecordEach, transactionalId: 'shop' });
      const aborted = await transactional.transaction();
      void aborted.sendMany(records).catch(() => {});
      while (transactional.counters.requests < 4) await stage.pause(0.1);
      await aborted.abort();
      await transactional.transaction((transaction) => transaction.sendMany(records));
      await stage.pause(1_000);
      expect(await valuesOf(stage, partitions, { isolationLevel: 'read_committed' })).toEqual([...values, ...values]);
    }),
);

test('batches that expire in flight are indefinite, and the producer continues in a new epoch', () =>
  withSdk('kafka', async (stage) => {
    await createTopic(stage, 't', 1);
    const producer = stage.client.producer({ ...oneRecordEach, requestTimeoutMs: 1_000, deliveryTimeoutMs: 1_010 });
    await stage.pause(1_000);
    await producer.send({ topic: 't', value: 'first' });
    disturb(stage, (number) => (({ 5: 'reject', 6: 'stall' }) as Record<number, Fault>)[number]);
    const results = await sendAll(producer);
    expect(results[6]).toMatchObject({ outcome: 'indefinite' });
    await producer.sendMany(records);
    expect(await valuesOf(stage, partitions)).toEqual(['first', ...numbers(5), ...values]);
  }));

test('a record that is too large fails alone while later requests are in flight', () =>
  withSdk('kafka', async (stage) => {
    const configs = { 'max.message.bytes': '1000' };
    await stage.client.admin().createTopics([{ name: 't', partitions: 1, configs }]);
    const list = records.toSpliced(10, 0, { topic: 't', value: 'x'.repeat(2_000) });
    const sending = stage.client.producer(oneRecordEach).sendMany(list);
    await expect(sending).rejects.toMatchObject({ outcome: 'definite', failures: [{ index: 10 }] });
    expect(await valuesOf(stage, partitions)).toEqual(values);
  }));

test.each([1, 2, 3])(
  'C4, C5: with gRPC, small batches follow slow requests and survive their leader (seed %i)',
  async (seed) => {
    const cluster = await SimulatedCluster.start({ seed, coordinators: 1 });
    const client = new Client({ bootstrapServers: 'b1:9092,b2:9092', runtime: cluster.client.runtime, logger: false });
    const stage = { client, pause: (ms: number) => new Promise<void>((resolve) => cluster.sim.at(ms, resolve)) };
    await cluster.createTopic('t', 1, 3);
    const producer = client.producer();
    await cluster.sim.complete(producer.send({ topic: 't', value: 'first' }));
    for (const { disk } of cluster.brokerIds.map((id) => cluster.node(`b${id}`)))
      disk.times = { ...disk.times, sync: { minMs: 80, meanMs: 90 } };
    const sending: Promise<RecordMetadata>[] = [];
    for (const record of records) {
      sending.push(producer.send(record));
      await cluster.sim.runFor(25);
      if (sending.length !== 20 + seed) continue;
      expect(producer.counters.requests).toBeGreaterThan(8);
      cluster.crashBroker(cluster.leaderOf('t', 0) as number);
    }
    const results = await cluster.sim.complete(Promise.all(sending));
    expect(results.map(({ offset }) => String(offset - 1n))).toEqual(values);
    expect(await cluster.sim.complete(valuesOf(stage, partitions))).toEqual(['first', ...values]);
  },
);

test('row 39: the leader is killed with several requests in flight', async () => {
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 3, coordinators: 1 });
  const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`);
  const client = new Client({ bootstrapServers, protocol: 'kafka', runtime: cluster.client.runtime, logger: false });
  const stage = { client, pause: (ms: number) => new Promise<void>((resolve) => cluster.sim.at(ms, resolve)) };
  const work = async (): Promise<void> => {
    await createTopic(stage, 't', 1);
    const seen = disturb(stage, () => undefined);
    const producer = client.producer(oneRecordEach);
    const sending = producer.sendMany(records);
    while (producer.counters.requests < 15) await stage.pause(0.1);
    expect(seen.inFlightMax).toBe(5);
    cluster.crashBroker(cluster.leaderOf('t', 0) as number);
    expect((await sending).map(({ offset }) => String(offset))).toEqual(values);
    expect(await valuesOf(stage, partitions)).toEqual(values);
  };
  await cluster.sim.complete(work());
});
