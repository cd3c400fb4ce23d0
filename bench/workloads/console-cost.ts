import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@naru/client';
import { ApiClient } from '../../tests/console/api-client.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { atMost, type Figure } from '../report.ts';
import { costOf } from '../usage.ts';

const partitions = 10;
const groups = 50;
/** The intervals at which the page refreshes a view and at which the broker takes a sample by default. */
const [refreshSeconds, sampleSeconds] = [5, 10];
const fastSampleMs = 100;
/** The broker reuses the sizes of its logs for this long. */
const sizesSeconds = 10;
const refreshes = 30;

/** The requests of one refresh. */
const views = {
  cluster: ['session', 'overview', 'nodes', 'history', 'timeline'],
  topics: ['session', 'topics?sizes=true'],
  topic: ['session', 'topics/topic-0', 'topics/topic-0/extents', 'topics/topic-0/history', 'topics/topic-0/groups'],
  groups: ['session', 'groups?lag=true'],
};

/**
 * Measures what an open console costs a secured broker with 10,000 partitions. One event loop limits the throughput of a
 * broker, so the share of a core that the console uses is the most that it can take from that throughput. Comparing
 * two loads instead could not resolve 2 %.
 */
export async function benchConsoleCost(scale: number): Promise<Figure[]> {
  const brokerSettings = { 'console.history.interval.ms': String(fastSampleMs) };
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1, isSecure: true, brokerSettings });
  const pids = [cluster.supervisor.statuses.find(({ name }) => name === 'broker-1')?.pid as number];
  const read = (name: string): string => readFileSync(join(cluster.dataDirectory, 'security', name), 'utf8');
  const [ca, password] = [read('ca.pem'), read('password')];
  const sasl = { mechanism: 'scram-sha-512', username: 'admin', password } as const;
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers, ssl: { ca }, sasl });
  const topics = Math.ceil(1_000 * scale);
  await populate(client, topics);
  const url = `https://localhost:${9404 + cluster.layout.portOffset}`;
  const idle = await costOf(pids, () => sleep(5_000));
  const idleShare = idle.cpuSeconds / idle.seconds;
  const cpuSecondsFor = async (work: () => Promise<unknown>): Promise<number> => {
    await work();
    const { cpuSeconds, seconds } = await costOf(pids, async () => {
      for (let i = 0; i < refreshes; i++) await work();
    });
    return (cpuSeconds - idleShare * seconds) / refreshes;
  };
  const figures: Figure[] = [
    {
      name: `console: history of ${topics * partitions} idle partitions, of a core`,
      value: ((idleShare * fastSampleMs) / 1_000 / sampleSeconds) * 100,
      unit: '%',
      aim: atMost(0.1),
    },
  ];
  const api = await new ApiClient(url, { ca }).signIn({ user: 'admin', password });
  // Rapid refreshes find the sizes cached, so their cost is added. It counts twice, because the broker is also the client.
  const sizesShare = (2 * (await cpuSecondsFor(() => client.admin().describeLogDirs([1])))) / sizesSeconds;
  for (const [view, paths] of Object.entries(views)) {
    const share = (await cpuSecondsFor(() => Promise.all(paths.map((path) => api.get(path))))) / refreshSeconds;
    const name = `console: open view '${view}', of a broker's time`;
    figures.push({ name, value: (share + sizesShare) * 100, unit: '%', aim: atMost(2) });
  }
  return figures;
}

async function populate(client: Client, count: number): Promise<void> {
  const [admin, patiently] = [client.admin(), { timeoutMs: 120_000 }];
  const topics = Array.from({ length: count }, (_, i) => ({ name: `topic-${i}`, partitions }));
  for (let from = 0; from < count; from += 200)
    await admin.createTopics(topics.slice(from, from + 200), patiently).orThrow();
  const partitionsOf = (topic: string) => Array.from({ length: partitions }, (_, partition) => ({ topic, partition }));
  for (let i = 0; i < groups; i++) {
    const offsets = partitionsOf(`topic-${i % count}`).map((place) => ({ ...place, offset: 0n }));
    await admin.alterGroupOffsets(`group-${i}`, offsets, patiently).orThrow();
  }
  // The broker is idle only when it has created all logs.
  const all = topics.flatMap(({ name }) => partitionsOf(name));
  await admin.listOffsets(
    all.map((place) => ({ ...place, spec: 'latest' as const })),
    patiently,
  );
  await sleep(3_000);
}
