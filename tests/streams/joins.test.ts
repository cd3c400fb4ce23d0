import { Client } from '@naru/client';
import { startCluster } from '@naru/testing';
import { expect, test } from 'vitest';
import { Streams, StreamsBuilder, type Topology } from '../../services/streams/src/index.ts';
import { both, texts } from './topologies-common.ts';

function ordersWithCountries(): Topology {
  const builder = new StreamsBuilder();
  const countries = builder.globalTable('countries', { ...texts, store: 'countries' });
  const customers = builder.table('customers', { ...texts, store: 'customers' });
  builder
    .stream(/orders-.*/, texts)
    .repartition({ name: 'orders', partitions: 2 })
    .toTable({ store: 'orders' })
    .join(customers, (_, country) => country, { name: 'with-customer', foreignKey: ({ value }) => value })
    .toStream()
    .join(countries, both, { foreignKey: ({ value }) => value })
    .to('out', texts);
  return builder.build({ optimize: true, requireNames: true });
}

test('a pattern, a foreign key and a global table work across partitions and a restart', {
  timeout: 120_000,
}, async () => {
  await using cluster = await startCluster({ brokers: 1 });
  const connection = { bootstrapServers: cluster.bootstrapServers, logger: false } as const;
  await using client = new Client(connection);
  const topics = Object.entries({ 'orders-0': 1, 'orders-1': 2, customers: 3, countries: 2, out: 1 });
  await client
    .admin()
    .createTopics(topics.map(([name, partitions]) => ({ name, partitions, replicationFactor: 1 })))
    .orThrow();
  const producer = client.producer();
  const consumer = client.consumer({ ...texts, autoOffsetReset: 'earliest' });
  consumer.assign([{ topic: 'out', partition: 0 }]);
  const results: Record<string, string | null> = {};
  const readResults = async (): Promise<typeof results> => {
    for (const { key, value } of await consumer.poll(100)) results[key as string] = value;
    return results;
  };
  const ids = Array.from({ length: 12 }, (_, i) => i);
  await Promise.all(ids.map((i) => producer.send({ topic: `orders-${i % 2}`, key: `o${i}`, value: `c${i}` })));

  for (const [code, country] of Object.entries({ fr: 'France', it: 'Italy' })) {
    await producer.send({ topic: 'countries', key: code, value: country });
    await Promise.all(ids.map((i) => producer.send({ topic: 'customers', key: `c${i}`, value: code })));
    await using app = new Streams(ordersWithCountries(), {
      ...connection,
      applicationId: 'shop',
      commitInterval: 50,
      stateDir: false,
    });
    await app.start();
    const expected = Object.fromEntries(ids.map((i) => [`o${i}`, both(code, country)]));
    await expect.poll(readResults, { timeout: 45_000, interval: 10 }).toEqual(expected);
  }
});
