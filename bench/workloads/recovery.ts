import { resolve } from 'node:path';
import { Client } from '@naru/client';
import { type LocalCluster, startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic, partitionsOf } from '../../tests/harness/topics.ts';
import { atMost, type Figure } from '../report.ts';
import { until } from '../systems.ts';
import { type Cost, costOf, cpuSecondsOf } from '../usage.ts';
import type { LoadOptions } from './load.ts';

const topic = 'wide';

/** The second recovery also finds the leader epochs that no checkpoint has written yet. */
const crashes = ['crash of all nodes', 'second crash directly afterwards'];
const steps = ['creation and a first record', ...crashes];

/**
 * Measures the time until every partition has acknowledged a record: from the creation of their topic, and from the
 * start of all six nodes after they were killed.
 */
export async function benchRecovery({ scale, baseline }: LoadOptions): Promise<Figure[]> {
  const partitions = Math.ceil(2_000 * scale);
  const own = await measure(startLocalCluster, partitions);
  const harness = baseline && (await import(resolve(baseline, 'tests/harness/local-cluster.ts')));
  const other = harness ? await measure(harness.startLocalCluster, partitions) : [];
  return own.flatMap((cost, i) => {
    const row = (name: string, key: keyof Cost): Figure => ({
      name: `${partitions.toLocaleString('en-US')} partitions, ${steps[i]}: ${name}`,
      value: cost[key],
      unit: 's',
      limit: other[i] && { name: 'baseline', value: other[i][key] },
    });
    const aim = other[i] && atMost(0.6, 'limit');
    return [
      { ...row('until all accept writes', 'seconds'), aim: i > 0 ? aim : undefined },
      { ...row('CPU', 'cpuSeconds'), aim: i > 0 ? undefined : aim },
    ];
  });
}

async function measure(start: typeof startLocalCluster, partitions: number): Promise<Cost[]> {
  await using cluster = await start();
  const { supervisor } = cluster;
  const pids = (): number[] => supervisor.statuses.flatMap(({ pid }) => pid ?? []);
  const killAll = (): Promise<void> => {
    for (const pid of pids()) process.kill(pid, 'SIGKILL');
    return until('all nodes have exited', async () => pids().length === 0);
  };
  const configs = { 'min.insync.replicas': '2' };
  const create = async (client: Client): Promise<void> => {
    await createTopic(client, { name: topic, partitions, replicationFactor: 3, configs });
    await writeEverywhere(client, partitions);
  };
  const costs = [await costOf(pids(), () => withClient(cluster, create))];
  for (const _ of crashes) {
    await withClient(cluster, async (client) => {
      await until('all replicas are in sync', async () =>
        (await partitionsOf(client, topic)).every(({ isr }) => isr.length === 3),
      );
      // Every log then has records in the journal, which is the most work for a recovery.
      for (let i = 0; i < 2; i++) await writeEverywhere(client, partitions);
    });
    await killAll();
    const startedAtMs = performance.now();
    await Promise.all(supervisor.statuses.map(({ name }) => supervisor.restart(name)));
    await withClient(cluster, (client) => writeEverywhere(client, partitions));
    costs.push({ seconds: (performance.now() - startedAtMs) / 1_000, cpuSeconds: cpuSecondsOf(pids()) });
  }
  await killAll();
  return costs;
}

async function withClient(
  { bootstrapServers }: LocalCluster,
  work: (client: Client) => Promise<unknown>,
): Promise<void> {
  await using client = new Client({ bootstrapServers, logger: false });
  await work(client);
}

async function writeEverywhere(client: Client, partitions: number): Promise<void> {
  await using producer = client.producer();
  await producer.sendMany(
    Array.from({ length: partitions }, (_, partition) => ({ topic, partition, value: 'record' })),
  );
}
