import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { bootstrapServers, type ClusterLayout, nodesOf } from '@naru/cli';
import { Client } from '@naru/client';
import { freePortOffset } from '../../tests/harness/ports.ts';
import { launcher, Program, run } from '../../tests/harness/processes.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { atMost, type Figure } from '../report.ts';

const idleMs = 10_000;

/**
 * Measures `npm start` with three brokers and three coordinators, one call of a tool, and the memory of idle nodes.
 * Times are compared with a start of Node that does nothing.
 */
export async function benchStart(): Promise<Figure[]> {
  const limit = { name: 'node -e 0', value: await medianOf(15, () => timeOf(process.execPath, ['-e', '0'])) };
  const startMs = (): Promise<number> => withCluster(async ({ readyMs }) => readyMs);
  // Later starts need a current bundle and its compiled code.
  await startMs();
  const laterMs = await medianOf(3, startMs);
  const figures = await withCluster(async ({ layout, directory }): Promise<Figure[]> => {
    const servers = bootstrapServers(layout);
    const recordMs = await timeFirstRecord(servers);
    const callMs = await medianOf(7, () =>
      timeOf(launcher('kafka-topics.sh'), ['--bootstrap-server', servers, '--list']),
    );
    await delay(idleMs);
    const resident = (kind: string): number =>
      Math.max(
        ...nodesOf(layout).flatMap((node) => (node.kind === kind ? residentMiB(join(directory, node.name)) : [])),
      );
    return [
      { name: 'start: from ready to the first acknowledged record', value: recordMs, unit: 'ms' },
      { name: 'kafka-topics.sh --list', value: callMs, unit: 'ms', limit, aim: atMost(6, 'limit') },
      { name: 'idle broker, resident (largest)', value: resident('broker'), unit: 'MiB', aim: atMost(90) },
      { name: 'idle coordinator, resident (largest)', value: resident('coordinator'), unit: 'MiB' },
    ];
  });
  return [
    { name: 'start: npm start to ready', value: laterMs, unit: 'ms', limit, aim: atMost(30, 'limit') },
    ...figures,
  ];
}

interface Started {
  readonly layout: ClusterLayout;
  readonly directory: string;
  readonly readyMs: number;
}

/** Runs the script of `npm start` in a new directory. The time does not include the start of npm itself. */
async function withCluster<T>(use: (cluster: Started) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'naru-'));
  const layout: ClusterLayout = { version: 1, brokers: 3, coordinators: 3, portOffset: await freePortOffset(3, 3) };
  const startedAtMs = performance.now();
  const argv = ['cluster', 'start', '--data-dir', directory, '--port-offset', `${layout.portOffset}`];
  const starter = new Program(launcher('naru'), argv);
  try {
    await starter.waitUntilReady('the cluster', () => starter.stdout !== '', 60_000, 5);
    return await use({ layout, directory, readyMs: performance.now() - startedAtMs });
  } finally {
    await starter.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

async function timeFirstRecord(servers: string): Promise<number> {
  const startedAtMs = performance.now();
  await using client = new Client({ 'bootstrap.servers': servers });
  await createTopic(client, { name: 'first', partitions: 1, replicationFactor: 3 });
  await using producer = client.producer({ acks: 'all', 'linger.ms': 0 });
  await producer.send({ topic: 'first', value: Buffer.from('first') });
  return performance.now() - startedAtMs;
}

async function timeOf(program: string, argv: readonly string[]): Promise<number> {
  const startedAtMs = performance.now();
  const { status, stderr } = await run(program, argv);
  if (status !== 0) throw new Error(`${program} failed: ${stderr}`);
  return performance.now() - startedAtMs;
}

async function medianOf(count: number, measure: () => Promise<number>): Promise<number> {
  const values: number[] = [];
  while (values.length < count) values.push(await measure());
  return values.sort((a, b) => a - b)[Math.floor(count / 2)] as number;
}

function residentMiB(nodeDirectory: string): number {
  const pid = readFileSync(join(nodeDirectory, 'node.pid'), 'utf8').trim();
  return Number(/VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;
}
