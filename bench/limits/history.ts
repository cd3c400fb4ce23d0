/**
 * Measures tiered partitions with a long history, in the bucket of the aged cluster:
 * `node bench/limits/history.ts rounds|stored|format-1|readers [PARTITIONS]`. It needs Linux, and `readers` needs kcat.
 */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BucketRequest } from '../../tests/harness/aged/bucket.ts';
import { DeployedCluster } from '../../tests/harness/aged/cluster.ts';
import { History, recordBytes, roundsPerDay } from '../../tests/harness/aged/history.ts';
import { batchOf, produce } from '../../tests/harness/aged/requests.ts';
import { installHistory, month, runRound, topic, waitForOffset } from '../../tests/harness/aged/tiered.ts';
import { patienceMs, retry } from '../../tests/harness/aged/wire.ts';
import { wholeNumber } from '../../tests/harness/command-line.ts';
import { mebibyte, range } from '../../tests/harness/expensive-requests.ts';
import { run } from '../../tests/harness/processes.ts';
import type { Command, Reading } from '../aged/probe.ts';
import { atMost, type Figure, formatTable } from '../report.ts';
import { costOf } from '../usage.ts';
import { runWorkload } from '../worker.ts';

const benchmarks: Readonly<Record<string, (partitions?: number) => Promise<Figure[]>>> = {
  rounds,
  stored,
  'format-1': format1,
  readers,
};
const [name = '', count] = process.argv.slice(2);
const benchmark = benchmarks[name];
if (benchmark === undefined) throw new Error('usage: history.ts rounds|stored|format-1|readers [PARTITIONS]');
const roundBytes = month.recordsPerRound * recordBytes;
/** One cycle of the pages, and two of the sweep. */
const measuredRounds = month.pageEntries;
console.log(formatTable(await benchmark(count === undefined ? undefined : wholeNumber('partitions', count, 1))));

async function rounds(partitions = 16): Promise<Figure[]> {
  // Both clusters run at once, so that a drift of the machine affects both.
  const [short, long] = await withCluster((young) =>
    withCluster((old) => Promise.all([measureRounds(young, partitions, 3), measureRounds(old, partitions, 30)])),
  );
  return long.map((figure, i) => ({ ...figure, limit: { name: '3 days', value: short[i]?.value ?? Number.NaN } }));
}

/** In each round, a point expires, and every partition saves and offloads one object and loses its oldest. */
async function measureRounds(cluster: DeployedCluster, partitions: number, days: number): Promise<Figure[]> {
  const shape = { ...month, partitions, rounds: days * roundsPerDay };
  const batch = batchOf(range(month.recordsPerRound).map(() => 'x'.repeat(recordBytes)));
  // A batch of the history has up to 77 bytes besides its value.
  const configs = { 'retention.bytes': shape.rounds * (roundBytes + 77 * month.recordsPerRound) - roundBytes / 2 };
  const { endOffset, plan } = await installHistory(cluster, shape, { configs });
  const requests: BucketRequest[] = [];
  cluster.bucket.onRequest = (request) => requests.push(request);
  let cpuSeconds = 0;
  for (let round = 0; round <= measuredRounds; round++) {
    const end = endOffset + (round + 1) * month.recordsPerRound;
    await retry(() => produce(cluster.wire, topic, batch));
    const cost = await costOf(cluster.pidsOf(cluster.brokers), async () => {
      await runRound(cluster);
      await waitForOffset(cluster, 'earliest-local', end);
      await waitForOffset(cluster, 'earliest', end - shape.rounds * month.recordsPerRound);
      // Expiry and the check of the store continue after the round.
      for (let seen = 0; seen < requests.length; await sleep(300)) seen = requests.length;
    });
    // The first round is a warm-up.
    if (round > 0) cpuSeconds += cost.cpuSeconds;
    else requests.length = 0;
  }
  cluster.bucket.onRequest = undefined;
  assert(
    requests.some(({ method, key }) => method === 'DELETE' && key.endsWith('.data')),
    'no records have expired',
  );
  const share = 1 / (measuredRounds * partitions);
  const isRecords = ({ key, bytes }: BucketRequest): boolean => key.endsWith('.data') && bytes >= recordBytes;
  const bytesOf = (some: readonly BucketRequest[]): number => share * sum(some.map(({ bytes }) => bytes));
  const isOld = (key: string): boolean => Number(/\/(\d+)-\w+\.data$/.exec(key)?.[1]) <= plan.lastRound;
  const kindOf = ({ method, key }: BucketRequest): string =>
    `${method} ${isOld(key) ? 'old ' : ''}${/points|\w+$/.exec(key)?.[0] ?? 'objects'}`;
  for (const [kind, own] of [...Map.groupBy(requests, kindOf)].sort(([a], [b]) => a.localeCompare(b)))
    console.error(
      `${days} days, ${kind}: ${(share * own.length).toFixed(3)} requests, ${Math.round(bytesOf(own))} bytes`,
    );
  const per = 'per partition and round';
  return [
    { name: `metadata ${per}`, value: bytesOf(requests.filter((each) => !isRecords(each))) / 1_000, unit: 'kB' },
    { name: `requests ${per}`, value: share * requests.length, unit: 'requests' },
    { name: `CPU time ${per}`, value: share * 1_000 * cpuSeconds, unit: 'ms' },
    { name: 'heap of a broker', value: (await largest(cluster, 'heap')) / mebibyte, unit: 'MiB' },
  ].map((figure) => ({ ...figure, aim: atMost(1.25, 'limit') }));
}

/** The size of a point comes from a cluster, and the rest from a replay of the rounds of one partition. */
function stored(partitions = 100): Promise<Figure[]> {
  return withCluster(async (cluster) => {
    const { plan } = await installHistory(cluster, { ...month, partitions });
    let pointBytes = Number.NaN;
    cluster.bucket.onRequest = ({ method, key, bytes }) => {
      if (method === 'PUT' && key.includes('/points/')) pointBytes = bytes;
    };
    await runRound(cluster);
    const points = 7 * roundsPerDay;
    const history = await History.of({ ...plan, points, lastRound: plan.lastRound + points });
    const pages = [...history.shared].filter(([key]) => key.endsWith('.page'));
    const parts = {
      manifests: sum(history.manifestsOf(0).map(({ size }) => size)),
      pages: sum(pages.map(([, { size }]) => size)),
      footers: history.footerBytes,
      points: (points * pointBytes) / partitions,
    };
    const value = (100 * sum(Object.values(parts))) / (month.rounds * roundBytes);
    return [
      ...Object.entries(parts).map(([part, bytes]) => ({
        name: `${part} per partition`,
        value: bytes / 1e6,
        unit: 'MB',
      })),
      { name: 'metadata in the store', value, unit: '% of the retained records', aim: atMost(5) },
    ];
  });
}

/**
 * The brokers apply retention with manifests of format 1. The round that converts them takes minutes, so the run ends
 * after the 16 partitions that it saves at a time.
 */
function format1(partitions = 300): Promise<Figure[]> {
  process.env.NARU_PROBE_RECOVERY = '1';
  return withCluster(async (cluster) => {
    const shape = { ...month, partitions, points: 1, pageEntries: undefined };
    await largest(cluster, 'begin');
    await installHistory(cluster, shape, { configs: { 'retention.ms': 30 * 86_400_000 } });
    await waitForOffset(cluster, 'earliest', 1);
    const before = (await largest(cluster, 'heap')) / mebibyte;
    const written: string[] = [];
    const converted = Promise.withResolvers<string>();
    let left = Math.min(partitions, 16);
    cluster.bucket.onRequest = ({ method, key }) => {
      if (method !== 'PUT') return;
      written.push(key);
      if (key.endsWith('.manifest') && --left === 0) converted.resolve(key);
    };
    runRound(cluster).catch(converted.reject);
    const folder = dirname(await converted.promise);
    const uploads = written.filter((key) => dirname(key) === folder).length;
    return [
      { name: 'heap of a broker with format 1', value: before, unit: 'MiB' },
      { name: 'longest block', value: await largest(cluster, 'end'), unit: 'ms', aim: atMost(50) },
      { name: 'uploads that convert one manifest', value: uploads, unit: 'requests' },
      {
        name: 'peak heap of a broker',
        value: (await largest(cluster, 'peak')) / mebibyte,
        unit: 'MiB',
        aim: atMost(400),
      },
    ];
  });
}

/** One broker has all partitions, with 3 MB each. It restarts before each client, so that its cache is empty. */
async function readers(partitions = 100): Promise<Figure[]> {
  const figures: Figure[] = [];
  const records = 50 * partitions;
  const clients = {
    SDK: (servers: string) => runWorkload(servers, { kind: 'consume', topic, records, settings: {} }),
    async kcat(servers: string) {
      const { stdout, stderr } = await run('kcat', ['-b', servers, '-C', '-e', '-t', topic, '-f', '.'], {
        timeoutMs: patienceMs,
      });
      assert.equal(stdout.length, records, stderr);
    },
  };
  for (const recordsPerRound of [5, 50]) {
    await withCluster(async (cluster) => {
      const { bucket, brokers, bootstrapServers } = cluster;
      const shape = { ...month, partitions, points: 1, recordsPerRound, rounds: 50 / recordsPerRound };
      await installHistory(cluster, shape, { assignments: range(partitions).map(() => [1]) });
      bucket.latencyMs = 50;
      for (const [client, read] of Object.entries(clients)) {
        await cluster.stop('SIGTERM', brokers.slice(0, 1));
        await cluster.start(brokers.slice(0, 1));
        let downloaded = 0;
        bucket.onRequest = ({ method, bytes }) => {
          if (method === 'GET') downloaded += bytes;
        };
        const { seconds } = await costOf([], () => read(bootstrapServers));
        figures.push({
          name: `downloads for ${client}, objects of ${(recordsPerRound * recordBytes) / 1_000} kB`,
          value: downloaded / 1e6,
          unit: 'MB',
          limit: { name: 'read', value: (records * recordBytes) / 1e6 },
          aim: atMost(1.25, 'limit'),
          note: `${seconds.toFixed(0)} s`,
        });
      }
    });
  }
  return figures;
}

async function withCluster<Result>(work: (cluster: DeployedCluster) => Promise<Result>): Promise<Result> {
  await using cluster = await DeployedCluster.prepare({
    nodeOptions: `--expose-gc --import=${import.meta.resolve('../aged/probe.ts')}`,
    settings: { 'log.retention.check.interval.ms': 1_000 },
  });
  cluster.isScraped = false;
  return await cluster.survive(() => cluster.start().then(() => work(cluster)));
}

/** The largest reading of the brokers' probes. */
async function largest({ brokers }: DeployedCluster, command: Command): Promise<number> {
  const readings = brokers.map(async ({ directory }) => {
    const socket = connect(join(directory, 'probe.sock'));
    socket.write(JSON.stringify([command]));
    return ((await json(socket)) as Reading).value;
  });
  return Math.max(...(await Promise.all(readings)));
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
