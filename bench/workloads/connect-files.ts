import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import type { Settings, WorkerProcess } from '../../tests/connect/harness/worker-process.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { naruWorker, startStandalone } from '../connect-workers.ts';
import { atLeast, atMost, type Figure } from '../report.ts';
import { costOf, memoryTolerance, residentMebibytesOf } from '../usage.ts';
import type { LoadOptions } from './load.ts';

const files = 10_000;
const linesPerWrite = 10_000;
/** One idle log costs less than the kernel's unit of CPU time. */
const idleLogs = 20;

interface Setup {
  readonly client: Client;
  readonly directory: string;
  readonly scale: number;
  /** Starts this checkout's worker and the baseline's. */
  start(resources: AsyncDisposableStack): Promise<WorkerProcess[]>;
}

/** Measures the file sources on this checkout's worker and on the baseline's. */
export async function benchConnectFiles({ scale, runs, baseline }: LoadOptions): Promise<Figure[]> {
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  const { bootstrapServers } = cluster;
  await using client = new Client({ bootstrapServers, logger: false });
  const directory = join(cluster.dataDirectory, 'files');
  mkdirSync(directory);
  for (let i = 0; i < files; i++) writeFileSync(join(directory, `rows-${i}.csv`), `id\n${i}\n`);
  const log = join(directory, 'app.log');
  writeFileSync(log, 'a line\n');
  const start = async (resources: AsyncDisposableStack): Promise<WorkerProcess[]> => {
    const workers = [];
    for (const command of baseline ? [naruWorker, [resolve(baseline, 'bin/connect-standalone.sh')]] : [naruWorker])
      workers.push(resources.use(await startStandalone(command, { 'bootstrap.servers': bootstrapServers })));
    return workers;
  };
  const setup: Setup = { client, directory, scale, start };
  const logs = Array.from({ length: idleLogs }, () => ({ 'connector.class': 'FileStreamSource', file: log }));
  const rows = [{ 'connector.class': 'DirectorySource', 'input.path': directory }];
  return [
    ...(await measureRate(setup, runs)),
    ...(await measureIdle(setup, `${idleLogs} file sources`, logs, idleLogs)),
    ...(await measureIdle(setup, 'directory source', rows, files)),
  ];
}

function beside([value, baseline]: readonly number[]): Pick<Figure, 'value' | 'limit'> {
  return { value: value!, limit: baseline === undefined ? undefined : { name: 'baseline', value: baseline } };
}

async function recordsOf(client: Client, topic: string): Promise<number> {
  await using admin = client.admin();
  return Number((await admin.listOffsets([{ topic, partition: 0, spec: 'latest' }]))[0]?.offset);
}

/** The workers take turns. Their first transfer only warms up the compilers. */
async function measureRate({ client, directory, scale, start }: Setup, runs: number): Promise<Figure[]> {
  const file = join(directory, 'large.log');
  const lines = Math.ceil(200 * scale) * linesPerWrite;
  for (let first = 0; first < lines; first += linesPerWrite)
    appendFileSync(
      file,
      Array.from({ length: linesPerWrite }, (_, i) => `${`${first + i}`.padEnd(99, ' text')}\n`).join(''),
    );
  await using resources = new AsyncDisposableStack();
  const workers = await start(resources);
  const costs = workers.map((): { seconds: number; cpuSeconds: number }[] => []);
  for (let run = 0; run <= runs; run++)
    for (const [index, worker] of workers.entries()) {
      const topic = `rate-${run}-${index}`;
      await createTopic(client, { name: topic, partitions: 1 });
      const cost = await costOf([worker.pid as number], async () => {
        await worker.putConnector(topic, { 'connector.class': 'FileStreamSource', file, topic });
        await worker.until('the transfer is complete', async () => (await recordsOf(client, topic)) >= lines);
      });
      if (run > 0) costs[index]!.push(cost);
      await worker.request('DELETE', `/connectors/${topic}`);
    }
  const medians = (key: 'seconds' | 'cpuSeconds'): number[] =>
    costs.map((all) => all.map((one) => one[key]).sort((a, b) => a - b)[all.length >> 1]!);
  const [rates, cpu] = [medians('seconds').map((s) => lines / s), medians('cpuSeconds').map((s) => (1e6 * s) / lines)];
  return [
    { name: 'Connect: file source', ...beside(rates), unit: 'records/s', aim: atLeast(0.95, 'limit') },
    { name: 'Connect: file source, CPU', ...beside(cpu), unit: 'µs/record' },
  ];
}

/** The workers are idle at the same time, after their connectors have written all records. */
async function measureIdle(
  setup: Setup,
  title: string,
  configs: readonly Settings[],
  records: number,
): Promise<Figure[]> {
  await using resources = new AsyncDisposableStack();
  const workers = await setup.start(resources);
  await Promise.all(
    workers.map(async (worker, index) => {
      const topic = `idle-${records}-${index}`;
      await createTopic(setup.client, { name: topic, partitions: 1 });
      for (const [i, config] of configs.entries()) await worker.putConnector(`${topic}-${i}`, { ...config, topic });
      await worker.until('the files are read', async () => (await recordsOf(setup.client, topic)) >= records);
    }),
  );
  // Offsets are committed, and files count as complete.
  await delay(15_000);
  const results = await Promise.all(
    workers.map(async ({ pid }) => {
      const samples: number[] = [];
      const { seconds, cpuSeconds } = await costOf([pid as number], async () => {
        while (samples.push(residentMebibytesOf(pid as number)) <= 40 * setup.scale) await delay(1_000);
      });
      return { cpu: (100 * cpuSeconds) / seconds, memory: samples.sort((a, b) => a - b)[samples.length >> 1]! };
    }),
  );
  const name = `Connect: idle ${title} among ${files} files`;
  const [cpu, memory] = [beside(results.map((one) => one.cpu)), beside(results.map((one) => one.memory))];
  return [
    { name: `${name}, CPU`, ...cpu, unit: '% of a core', aim: atMost(1, 'limit') },
    { name: `${name}, resident`, ...memory, unit: 'MiB', aim: atMost(memoryTolerance, 'limit') },
  ];
}
