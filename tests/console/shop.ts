import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '@naru/client';

/** The partitions and the mean records per second of each topic. */
const topics: Readonly<Record<string, readonly [partitions: number, rate: number]>> = {
  orders: [6, 220],
  'orders.dead-letter': [1, 0],
  'payments.authorized': [3, 120],
  'clickstream.page-views': [6, 900],
  'inventory.stock-levels': [3, 60],
  'shipments.tracking-events': [3, 40],
  customers: [3, 10],
};

/** The topic of each group, and the records per second that it can process. */
const groups = {
  billing: ['orders', 2_000],
  'fraud-detection': ['orders', 150],
  recommendations: ['clickstream.page-views', 5_000],
} as const;

const stepMs = 250;

/** Creates the topics of a web shop, and produces and consumes until the result is disposed. */
export async function runShop(client: Client): Promise<AsyncDisposable> {
  const wanted = Object.entries(topics).map(([name, [partitions]]) => ({ name, partitions, replicationFactor: 3 }));
  await client.admin().createTopics(wanted).orThrow();
  const stop = new AbortController();
  const consumers = Object.entries(groups).map(async ([groupId, [topic, rate]]) => {
    await using consumer = client.consumer({ groupId, autoOffsetReset: 'earliest', maxPollRecords: rate / 2 });
    consumer.subscribe([topic]);
    while (!stop.signal.aborted) {
      const { length } = await consumer.poll(500);
      await Promise.all([consumer.commitSync(), sleep(Math.max(stepMs, (length / rate) * 1_000))]);
    }
  });
  const running = Promise.all([produce(client, stop.signal), ...consumers]);
  return {
    [Symbol.asyncDispose]: async () => {
      stop.abort();
      await running;
    },
  };
}

async function produce(client: Client, signal: AbortSignal): Promise<void> {
  await using producer = client.producer();
  let id = 0;
  for (let step = 0; !signal.aborted; step++) {
    const records = Object.entries(topics).flatMap(([topic, [, rate]], i) => {
      const length =
        ((rate * stepMs) / 1_000) * (1 + 0.4 * Math.sin(step / 50 + i) + 0.15 * Math.sin(step / 13 + i * i));
      return Array.from({ length }, () => {
        const key = `customer-${++id % 977}`;
        const items = [{ sku: `SKU-${id % 313}`, quantity: 1 + (id % 3), cents: 499 + (id % 40) * 100 }];
        return { topic, key, value: JSON.stringify({ id, customer: key, currency: 'EUR', items }) };
      });
    });
    await Promise.all([producer.sendMany(records), sleep(stepMs)]);
  }
}
