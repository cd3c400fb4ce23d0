// Each way in which an application reads a consumer group, beside the SDK of another checkout.
import { resolve } from 'node:path';
import * as current from '@naru/client';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { Meter, mediansOf, type Reading } from '../queues/meter.ts';
import { atLeast, type Figure, formatNumber } from '../report.ts';
import type { LoadOptions } from './load.ts';

type Sdk = typeof current;
type Consumer = current.Consumer<string, unknown>;
type Way = (consumer: Consumer, handle: () => void) => Promise<unknown>;

const topic = 'orders';
const ways: Record<string, Way> = {
  poll: async (consumer, handle) => {
    while (!consumer.isClosing) for (const _ of await consumer.poll(1_000)) handle();
  },
  'for await': async (consumer, handle) => {
    for await (const _ of consumer) handle();
  },
  batches: async (consumer, handle) => {
    for await (const { records } of consumer.batches()) for (const _ of records) handle();
  },
  'for await with explicit acknowledgements': async (consumer, handle) => {
    for await (const record of consumer) if (consumer.acknowledge(record)) handle();
  },
  run: (consumer, handle) => consumer.run({}, handle),
  'run, 16 handlers': (consumer, handle) => consumer.run({ concurrency: 16 }, async () => handle()),
  'run, 16 handlers by key': (consumer, handle) =>
    consumer.run({ concurrency: 16, orderBy: 'key' }, async () => handle()),
  'run with retries': (consumer, handle) => consumer.run({ retry: { attempts: 3 } }, async () => handle()),
};

export async function benchReading({ scale, runs, baseline }: LoadOptions): Promise<Figure[]> {
  const other: Sdk | undefined = baseline && (await import(resolve(baseline, 'services/client/src/index.ts')));
  const brokerSettings = { 'group.initial.rebalance.delay.ms': '0' };
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1, brokerSettings });
  const { bootstrapServers } = cluster;
  const records = Math.ceil(500_000 * scale);
  await write(bootstrapServers, records);
  let groups = 0;
  const read = async (sdk: Sdk, name: string): Promise<Reading> => {
    await using client = new sdk.Client({ bootstrapServers });
    const consumer = client.consumer({
      ...{ groupId: `reader-${groups++}`, autoOffsetReset: 'earliest', key: sdk.serdes.string() },
      ...{ value: sdk.serdes.json(), acknowledgementMode: name.includes('explicit') ? 'explicit' : 'implicit' },
    });
    consumer.subscribe([topic]);
    const meter = new Meter([]);
    let [count, reading] = [0, undefined as Reading | undefined];
    await ways[name]?.(consumer, () => {
      if (count++ === 0) meter.start();
      if (count < records) return;
      reading = meter.read(records);
      void consumer.close();
    });
    return reading as Reading;
  };
  const figures: Figure[] = [];
  for (const name of Object.keys(ways)) {
    const sides: Record<string, () => Promise<Reading>> = {
      own: () => read(current, name),
      ...(other && { other: () => read(other, name) }),
    };
    await mediansOf(1, sides);
    const medians = await mediansOf<string, Reading>(runs, sides);
    const { rate, clientCpu } = medians.own as Reading;
    const limit = medians.other && { name: 'baseline', value: medians.other.rate };
    const note = `${formatNumber(clientCpu)} µs of CPU time each`;
    figures.push({ name, value: rate, unit: 'records/s', limit, aim: limit && atLeast(0.95, 'limit'), note });
  }
  return figures;
}

async function write(bootstrapServers: string, count: number): Promise<void> {
  await using client = new current.Client({ bootstrapServers });
  await createTopic(client, { name: topic, partitions: 12, replicationFactor: 1 });
  function* orders(): Generator<current.ProducerRecord> {
    for (let id = 0; id < count; id++) {
      const order = { id, customer: `customer-${id % 5_000}`, item: 'tea', quantity: id % 7, price: 4.5 };
      yield { topic, key: order.customer, value: JSON.stringify(order) };
    }
  }
  await client.producer().sendMany(orders());
}
