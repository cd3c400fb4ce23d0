import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic, partitionsOf } from '../../tests/harness/topics.ts';
import { waitUntil } from '../../tests/harness/wait.ts';
import type { Figure } from '../report.ts';

const topic = 'disks';
const bytesPerSecond = 16_000_000;

async function until(goal: string, condition: () => Promise<boolean>): Promise<void> {
  if (!(await waitUntil(condition, 30_000))) throw new Error(`timed out before ${goal}`);
}

/** Measures a throttled move between two data directories, and the failover after one of them has disappeared. */
export async function benchDisks({ partitions = 200, moveSeconds = 8 } = {}): Promise<Figure[]> {
  const brokerSettings = { 'replica.alter.log.dirs.io.max.bytes.per.second': `${bytesPerSecond}` };
  await using cluster = await startLocalCluster({ logDirs: 2, brokerSettings });
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
  const admin = client.admin();
  const assignments = Array.from({ length: partitions }, () => [1, 2, 3]);
  await createTopic(client, { name: topic, assignments, configs: { 'min.insync.replicas': 2 } });
  await using producer = client.producer({ acks: 'all', 'linger.ms': 0 });
  await Promise.all(assignments.map((_, partition) => producer.send({ topic, partition, value: 'before' })));

  const path = join(cluster.dataDirectory, 'broker-1', 'data-2');
  const inSecond = async (): Promise<number[]> => {
    const replicas = (await admin.describeLogDirs([1])).get(1)?.[1]?.replicas ?? [];
    return replicas.filter(({ isFuture }) => !isFuture).map(({ partition }) => partition);
  };
  const placed = await inSecond();
  const moved = assignments.findIndex((_, partition) => !placed.includes(partition));
  const value = Buffer.alloc(500_000);
  for (let bytes = 0; bytes < moveSeconds * bytesPerSecond; bytes += value.length)
    await producer.send({ topic, partition: moved, value });
  const startedMs = performance.now();
  await admin.alterReplicaLogDirs([{ topic, partition: moved, brokerId: 1, path }]).orThrow();
  await until('the replica has moved', async () => (await inSecond()).includes(moved));
  const rateShare = (1_000 * moveSeconds) / (performance.now() - startedMs);

  const affected = [...placed, moved];
  renameSync(path, `${path}.detached`);
  const failedMs = performance.now();
  await until(
    'the leaders have moved',
    async () => (await partitionsOf(client, topic)).filter(({ leader }) => leader === 2).length === affected.length,
  );
  await Promise.all(affected.map((partition) => producer.send({ topic, partition, value: 'after' })));
  return [
    {
      name: `lost data directory to acks from ${affected.length} new leaders`,
      value: (performance.now() - failedMs) / 1_000,
      unit: 's',
      aim: { value: 2, bound: 'at most' },
    },
    {
      name: 'deviation of a move between directories from its rate',
      value: 100 * Math.abs(rateShare - 1),
      unit: '%',
      aim: { value: 10, bound: 'at most' },
    },
  ];
}
