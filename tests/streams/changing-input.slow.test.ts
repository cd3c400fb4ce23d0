import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@naru/client';
import { Streams, StreamsBuilder, serdes, windows } from '@naru/streams';
import { expect, test } from 'vitest';
import { startLocalCluster } from '../harness/local-cluster.ts';
import { createTopic } from '../harness/topics.ts';

const text = { key: serdes.string(), value: serdes.string() };
const users = Array.from({ length: 12 }, (_, i) => ({ key: `user${i}`, value: `region${i % 3}` }));

function topology() {
  const builder = new StreamsBuilder();
  builder
    .stream(/clicks-.*/, text)
    .selectKey(({ value }) => value)
    .join(builder.table('users', text), (_, region) => region, text)
    .groupBy(({ value }) => value, text)
    .windowedBy(windows.tumbling({ size: 1_000, grace: 2_000 }))
    .count()
    .toStream()
    .map(({ key, value }) => ({ key: `${key.key} ${key.window.start}`, value: String(value) }))
    .to('counts', text);
  return builder.build();
}

test('a count after a join is exact on processes while its input changes', { timeout: 300_000 }, async () => {
  await using cluster = await startLocalCluster({ brokers: 3, coordinators: 1 });
  const { bootstrapServers } = cluster;
  await using client = new Client({ bootstrapServers, logger: false });
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-streams-'));
  await using apps = new AsyncDisposableStack();
  const create = (name: string) => createTopic(client, { name, partitions: 2, replicationFactor: 3 });
  for (const name of ['clicks-a', 'clicks-old', 'users', 'counts']) await create(name);
  await client.producer(text).sendMany(users.map((row) => ({ topic: 'users', ...row })));
  const options = { applicationId: 'app', bootstrapServers, processingGuarantee: 'exactly_once_v2' } as const;
  const start = (name: string) =>
    apps.use(new Streams(topology(), { ...options, stateDir: join(directory.path, name) })).start();
  await Promise.all(['a', 'b'].map(start));

  const expected: Record<string, number> = {};
  const write = async (topics: readonly string[], rounds: number): Promise<void> => {
    await using producer = client.producer(text);
    for (let round = 0; round < rounds; round++) {
      const timestamp = Date.now();
      for (const { value } of users) {
        const name = `${value} ${timestamp - (timestamp % 1_000)}`;
        expected[name] = (expected[name] ?? 0) + topics.length;
      }
      await producer.sendMany(
        topics.flatMap((topic) => users.map(({ key }) => ({ topic, key, value: key, timestamp }))),
      );
      await sleep(200);
    }
  };
  const both = ['clicks-a', 'clicks-b'];
  await write(['clicks-a'], 10);
  await client.admin().deleteTopics(['clicks-old']).orThrow();
  await create('clicks-b');
  await write(both, 30);
  await client
    .admin()
    .createPartitions([{ topic: 'clicks-a', count: 5 }])
    .orThrow();
  await write(both, 30);
  await client.producer({ ...text, transactionalId: 'foreign' }).transaction(async (transaction) => {
    await transaction.send({ topic: 'clicks-b', key: 'user0', value: 'no user' });
    await write(both, 30);
  });

  const found: Record<string, number> = {};
  const consumer = client.consumer({ ...text, autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  consumer.assign([0, 1].map((partition) => ({ topic: 'counts', partition })));
  const counts = async (): Promise<typeof found> => {
    for (const { key, value } of await consumer.poll(500)) found[String(key)] = Number(value);
    return found;
  };
  await expect.poll(counts, { timeout: 60_000 }).toEqual(expected);
});
