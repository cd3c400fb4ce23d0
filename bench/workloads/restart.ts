import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Supervisor } from '@naru/cli';
import { Client } from '@naru/client';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { type Figure, quantile } from '../report.ts';

const topic = 'kept';
const partitions = 30;
const restarts = 5;

/** Stops all six nodes, and measures the time from their start until every partition has acknowledged a record. */
export async function benchRestart(): Promise<Figure[]> {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'naru-'));
  try {
    const { layout, bootstrapServers } = await prepare(dataDirectory);
    const seconds = new Float64Array(restarts);
    for (let i = 0; i < restarts; i++) {
      const startedAtMs = performance.now();
      const supervisor = await Supervisor.start({ dataDirectory, layout });
      try {
        await writeEverywhere(bootstrapServers);
        seconds[i] = (performance.now() - startedAtMs) / 1000;
      } finally {
        await supervisor.stop();
      }
    }
    const name = `restart of all nodes to a record on each of ${partitions} partitions (median)`;
    return [{ name, value: quantile(seconds.sort(), 0.5), unit: 's' }];
  } finally {
    rmSync(dataDirectory, { recursive: true, force: true });
  }
}

async function prepare(dataDirectory: string): ReturnType<typeof startLocalCluster> {
  await using cluster = await startLocalCluster({ dataDirectory });
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  await createTopic(client, { name: topic, partitions, replicationFactor: 3, configs: { 'min.insync.replicas': '2' } });
  await writeEverywhere(cluster.bootstrapServers);
  return cluster;
}

async function writeEverywhere(bootstrapServers: string): Promise<void> {
  await using client = new Client({ 'bootstrap.servers': bootstrapServers });
  await using producer = client.producer({ acks: 'all', 'linger.ms': 0 });
  await producer.sendMany(
    Array.from({ length: partitions }, (_, partition) => ({ topic, partition, value: 'record' })),
  );
}
