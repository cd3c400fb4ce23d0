// The test of a multi-process cluster in `npm test`.
import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { TestCluster } from './test-cluster.ts';

const cluster = new TestCluster({});
const topic = 'failover';

test('C1, C4, C5: after kill -9 of the leader, every record is read once and in order', async () => {
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
  const configs = { 'min.insync.replicas': 2 };
  await client
    .admin()
    .createTopics([{ name: topic, partitions: 1, replicationFactor: 3, configs }])
    .orThrow();
  await using producer = client.producer({ acks: 'all', batchSize: 256 });
  const values = Array.from({ length: 2_000 }, (_, i) => `${i}`);
  const send = (some: readonly string[]) => producer.sendMany(some.map((value) => ({ topic, value })));
  const leader = async () => (await producer.partitionsFor(topic))[0]?.leaderId;

  await send(values.slice(0, 500));
  const killed = await leader();
  const pid = cluster.local.supervisor.statuses.find(({ name }) => name === `broker-${killed}`)?.pid;
  // The leader is killed while the second part is in flight.
  const [first, rest] = [send(values.slice(500, 501)), send(values.slice(501, 1_500))];
  await first;
  process.kill(pid as number, 'SIGKILL');
  await rest;
  await send(values.slice(1_500));
  await expect.poll(leader).not.toBe(killed);

  await using consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([{ topic, partition: 0 }]);
  const read: string[] = [];
  for await (const { value } of consumer) {
    read.push(`${value}`);
    if (read.at(-1) === values.at(-1)) break;
  }
  expect(read).toEqual(values);
});
