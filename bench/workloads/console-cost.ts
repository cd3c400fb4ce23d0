import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { setDefaultCACertificates } from 'node:tls';
import { Client } from '@naru/client';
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
 * Measures what an open console costs a secured broker with 10,000 partitions. One event loop limits a
 * broker, so the share of a core that the console uses is the most that it can take from the throughput. Comparing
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
  setDefaultCACertificates([ca]);
  const get = await signIn(`${url}/console/api/`, password);
  // Rapid refreshes find the sizes cached, so their cost is added: twice, as the broker is also the client.
  const sizesShare = (2 * (await cpuSecondsFor(() => client.admin().describeLogDirs([1])))) / sizesSeconds;
  for (const [view, paths] of Object.entries(views)) {
    const share = (await cpuSecondsFor(() => Promise.all(paths.map(get)))) / refreshSeconds;
    const name = `console: open view '${view}', of a broker's time`;
    figures.push({ name, value: (share + sizesShare) * 100, unit: '%', aim: atMost(2) });
  }
  return figures;
}

/** Returns a function that reads a route in the new session. */
async function signIn(api: string, password: string): Promise<(path: string) => Promise<void>> {
  const body = JSON.stringify({ user: 'admin', password });
  const session = await fetch(`${api}session`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  });
  const headers = { cookie: session.headers.getSetCookie().join() };
  return async (path) => {
    const response = await fetch(api + path, { headers });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path}: ${text}`);
  };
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
