import { Client } from '@naru/client';
import { apis, type Decoded, encodeRequest } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

/** Bytes per second, for producers and consumers alike. */
const quota = 50_000;
const startSeconds = 5;
const seconds = 60;
const recordBytes = 5_000;
/** More records than the consumers can fetch within the quota. */
const storedRecords = (1.2 * quota * (startSeconds + seconds)) / recordBytes;

let cluster: SimulatedCluster;
let client: Client;

beforeAll(async () => {
  const brokerConfig = { 'quota.window.num': 2 };
  cluster = await SimulatedCluster.start({ seed: 11, brokers: 1, coordinators: 1, brokerConfig });
  client = clientOf('admin');
  for (const topic of ['written', 'read']) {
    await cluster.createTopic(topic, 1, 1);
    await cluster.untilLed(topic, 0);
  }
  const producer = client.producer({ 'batch.size': 1 });
  const sent = Array.from({ length: storedRecords }, () => producer.send({ topic: 'read', value: value() }));
  await cluster.sim.complete(Promise.all(sent));
  const set = { producer_byte_rate: quota, consumer_byte_rate: quota };
  await cluster.sim.complete(
    client
      .admin()
      .alterClientQuotas([{ entity: { clientId: null }, set }])
      .orThrow(),
  );
});

afterAll(() => expect(cluster.failures).toEqual([]));

function clientOf(id: string): Client {
  return new Client({ 'bootstrap.servers': 'b1:9092', 'client.id': id, runtime: cluster.client.runtime });
}

const value = (): Buffer => Buffer.alloc(recordBytes);

/**
 * Runs a client and returns the mean of `bytes` per second, measured after the client has used up its burst allowance.
 */
async function rateOf(bytes: () => number): Promise<number> {
  await cluster.sim.runFor(startSeconds * 1_000);
  const before = bytes();
  await cluster.sim.runFor(seconds * 1_000);
  return (bytes() - before) / seconds;
}

function expectQuota(rate: number): void {
  expect(rate / quota).toBeGreaterThan(0.95);
  expect(rate / quota).toBeLessThan(1.05);
}

const writtenBytes = (): number => {
  const found = cluster.broker(1).replicas.find('written', '', 0);
  return found.kind === 'partition' ? found.partition.log.logEndOffset * recordBytes : 0;
};

test('a producer of the SDK settles at producer_byte_rate', async () => {
  const producer = clientOf('sdk-producer').producer({ 'batch.size': 1 });
  let isOver = false;
  const sending = (async () => {
    while (!isOver) await producer.send({ topic: 'written', value: value() });
  })();
  expectQuota(await rateOf(writtenBytes));
  isOver = true;
  await cluster.sim.complete(sending);
});

test('a producer above its quota writes in small steps, however much it has gathered', async () => {
  const producer = clientOf('sdk-greedy').producer({ 'batch.size': recordBytes });
  let isOver = false;
  const sendNext = (): void => {
    if (!isOver) producer.send({ topic: 'written', value: value() }, sendNext);
  };
  for (let i = 0; i < 60; i++) sendNext();
  await cluster.sim.runFor(2 * startSeconds * 1_000);
  const steps: number[] = [];
  for (let before = writtenBytes(); steps.length < 50; before = writtenBytes()) {
    await cluster.sim.runFor(200);
    steps.push((writtenBytes() - before) / recordBytes);
  }
  // The quota allows two records in this time. One more may have been in flight.
  expect(Math.max(...steps)).toBeLessThanOrEqual(3);
  expect(Math.min(...steps)).toBeGreaterThanOrEqual(1);
  isOver = true;
  await cluster.sim.complete(producer.close());
});

test('a consumer of the SDK settles at consumer_byte_rate', async () => {
  const consumer = clientOf('sdk-consumer').consumer({ 'auto.offset.reset': 'earliest' });
  consumer.assign([{ topic: 'read', partition: 0 }]);
  let [bytes, isOver] = [0, false];
  const reading = (async () => {
    while (!isOver) bytes += (await consumer.poll(100)).length * recordBytes;
  })();
  expectQuota(await rateOf(() => bytes));
  isOver = true;
  await cluster.sim.complete(reading);
});

/** A Kafka protocol client that ignores the throttle time and sends its next request immediately. */
class HastyClient {
  bytes = 0;
  toldMs = 0;
  readonly #peer: KafkaPeer;

  constructor(peer: KafkaPeer) {
    this.#peer = peer;
  }

  /** `ask` sends a request, and `take` receives its response. */
  async work(ask: (peer: KafkaPeer) => number, take: (peer: KafkaPeer, id: number) => number): Promise<void> {
    const { sim } = cluster;
    let id = ask(this.#peer);
    const endMs = sim.nowMs + (startSeconds + seconds) * 1_000;
    let startToldMs = 0;
    let startBytes = 0;
    const isOver = (): boolean => {
      if (this.#peer.frames.length === 0) return sim.nowMs >= endMs;
      this.toldMs += take(this.#peer, id);
      this.#peer.frames.length = 0;
      id = ask(this.#peer);
      if (sim.nowMs < endMs - seconds * 1_000) [startToldMs, startBytes] = [this.toldMs, this.bytes];
      return false;
    };
    await sim.runUntil(isOver, 2_000 * (startSeconds + seconds));
    expectQuota((this.bytes - startBytes) / seconds);
    // The throttle times that the broker reported account for nearly all of the elapsed time.
    expect((this.toldMs - startToldMs) / (seconds * 1_000)).toBeGreaterThan(0.95);
    expect((this.toldMs - startToldMs) / (seconds * 1_000)).toBeLessThan(1.05);
  }
}

async function hastyClient(): Promise<HastyClient> {
  const { network } = cluster.client.runtime;
  return new HastyClient(await cluster.sim.complete(KafkaPeer.connect(network, cluster.addressOf(1))));
}

test('Kafka: a producer settles at producer_byte_rate, and throttle_time_ms adds up', async () => {
  const hasty = await hastyClient();
  const builder = new BatchBuilder({ compression: 'none' });
  builder.append(null, value(), 1_000);
  const records = Buffer.from(builder.close());
  const topics = [{ name: 'written', topicId: '', partitions: [{ index: 0, records }] }];
  const request = { acks: 1, timeoutMs: 1_000, topics };
  const frameBytes = Buffer.concat(encodeRequest(apis.produce, 8, 1, 'test', request)).length - 4;
  await hasty.work(
    (peer) => {
      hasty.bytes += frameBytes;
      return peer.send(apis.produce, 8, request);
    },
    (peer, id) => {
      const response = peer.response(apis.produce, 8, id) as Decoded<typeof apis.produce.response.fields>;
      return response.throttleTimeMs;
    },
  );
});

test('Kafka: a consumer settles at consumer_byte_rate, and throttle_time_ms adds up', async () => {
  const hasty = await hastyClient();
  let fetchOffset = 0;
  await hasty.work(
    (peer) => {
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 20_000 }];
      return peer.send(apis.fetch, 11, {
        maxWaitMs: 0,
        minBytes: 1,
        topics: [{ topic: 'read', topicId: '', partitions }],
      });
    },
    (peer, id) => {
      const [frame] = peer.frames as [Uint8Array];
      const response = peer.response(apis.fetch, 11, id) as Decoded<typeof apis.fetch.response.fields>;
      const records = response.topics[0]?.partitions[0]?.records?.length ?? 0;
      if (records > 0) hasty.bytes += frame.length;
      fetchOffset += Math.floor(records / recordBytes);
      return response.throttleTimeMs;
    },
  );
});
