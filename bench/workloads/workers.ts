// The SDK's worker: beside BullMQ, with slow and failing jobs, and with a long backlog.
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { ifAvailable, Unavailable } from '../../tests/harness/installed.ts';
import { Server } from '../../tests/harness/server.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { startBullMq } from '../queues/bullmq.ts';
import { mediansOf, type Reading } from '../queues/meter.ts';
import { addJobs, type KeyOf, type Work, work } from '../queues/sdk-jobs.ts';
import { atLeast, atMost, type Figure, formatNumber } from '../report.ts';
import { type System, startNaru } from '../systems.ts';
import { memoryTolerance, peakMebibytesOf } from '../usage.ts';
import type { LoadOptions } from './load.ts';

export type Target = Pick<System, 'bootstrapServers' | 'pids'>;

const topic = 'jobs';
const concurrency = 100;
const ordered = { orderBy: 'key' } as const;
const heldMs = 20_000;
export const serverVariables = { KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:0' };

export async function targetOf(server: Server): Promise<Target> {
  return { bootstrapServers: await server.ready(), pids: [server.program.child.pid as number] };
}

export async function createQueue(
  { bootstrapServers }: Target,
  jobs: number,
  replicationFactor: number,
  name = topic,
  keyOf?: KeyOf,
): Promise<void> {
  await using client = new Client({ bootstrapServers, logger: false });
  await createTopic(client, { name, partitions: 1, replicationFactor });
  await addJobs(client, name, jobs, 1, keyOf);
}

/** Empty jobs on one node. Both systems confirm a job after a sync. */
export async function benchBesideBullMq({ scale, runs }: LoadOptions, keyOf?: KeyOf): Promise<Figure[]> {
  const started = await ifAvailable(startBullMq);
  if (started instanceof Unavailable) {
    console.error(`Skipped BullMQ: ${started.message}`);
    return [];
  }
  await using bullMq = started;
  await using server = new Server(serverVariables);
  const [target, jobs] = [await targetOf(server), Math.ceil(20_000 * scale)];
  await createQueue(target, jobs, 1, topic, keyOf);
  const measurements = {
    own: () => work(target, { topic, jobs, concurrency, ...(keyOf && ordered) }),
    other: () => bullMq.work(jobs, concurrency),
  };
  await mediansOf(1, measurements);
  const { own, other } = await mediansOf(runs, measurements);
  return compared(own, other, 'BullMQ', { aim: atLeast(keyOf ? 3 : 2, 'limit'), note: bullMq.versions });
}

function compared(own: Reading, other: Reading, otherName: string, ofRate: Pick<Figure, 'aim' | 'note'>): Figure[] {
  const figure = (name: string, unit: string, key: keyof Reading): Figure => ({
    name,
    unit,
    value: own[key],
    limit: { name: otherName, value: other[key] },
  });
  return [
    { ...figure('Empty jobs, concurrency 100', 'jobs/s', 'rate'), ...ofRate },
    figure('CPU of the server per job', 'µs', 'cpu'),
    figure('CPU of the worker per job', 'µs', 'clientCpu'),
  ];
}

/** Each checkout runs its own worker on its own cluster. */
export async function benchBesideBaseline(options: LoadOptions, checkout: string, keyOf?: KeyOf): Promise<Figure[]> {
  const { scale, runs, overrides } = options;
  const sdk = await import(resolve(checkout, 'services/client/src/index.ts'));
  await using system = await startNaru({ settings: overrides });
  await using baseline = await startNaru({ checkout });
  const jobs = Math.ceil(100_000 * scale);
  for (const target of [system, baseline]) await createQueue(target, jobs, 3, topic, keyOf);
  const measurements = {
    own: () => work(system, { topic, jobs, concurrency, ...(keyOf && ordered) }),
    other: () => work(baseline, { topic, jobs, concurrency, sdk, ...(keyOf && ordered) }),
  };
  await mediansOf(2, measurements);
  const { own, other } = await mediansOf(runs, measurements);
  return compared(own, other, 'baseline', { aim: atLeast(0.95, 'limit') });
}

/** One partition with three replicas. */
export async function benchWorkers(options: LoadOptions): Promise<Figure[]> {
  const { scale, runs, overrides, baseline } = options;
  if (baseline !== undefined) return benchBesideBaseline(options, baseline);
  await using system = await startNaru({ settings: overrides });
  const hundreds = Math.ceil(1_000 * scale);
  await createQueue(system, 100 * hundreds, 3);
  const disturb: Work['handle'] = (offset, context) => {
    if (offset % 100n === 50n && context.attempt === 1) throw new Error('the job fails once');
    return offset === 0n ? delay(heldMs, undefined, { signal: context.signal }) : undefined;
  };
  const others = { topic, jobs: 99 * hundreds - 1, concurrency, backoffMs: heldMs };
  const measurements = {
    calm: () => work(system, { ...others, handle: () => {} }),
    disturbed: () => work(system, { ...others, handle: disturb }),
    crowd: () =>
      work(system, { topic, jobs: 32 * Math.ceil(100 * scale), workers: 32, concurrency: 1, handle: () => delay(50) }),
  };
  await mediansOf(1, measurements);
  const { calm, disturbed, crowd } = await mediansOf(runs, measurements);
  const figure = (name: string, { rate, cpu, clientCpu }: Reading, limit?: Figure['limit']): Figure => {
    const note = `CPU per job: servers ${formatNumber(cpu)} µs, workers ${formatNumber(clientCpu)} µs`;
    return { name, value: rate, unit: 'jobs/s', limit, aim: limit && atLeast(0.9, 'limit'), note };
  };
  return [
    figure('Empty jobs, concurrency 100', calm),
    figure('The same while one job is held and 1 % wait for a retry', disturbed, {
      name: 'undisturbed',
      value: calm.rate,
    }),
    figure('Jobs of 50 ms, 32 workers', crowd, { name: 'ideal', value: 640 }),
  ];
}

/** The same work at the start of two backlogs. */
export async function benchBacklogMemory({ scale }: LoadOptions, keyOf?: KeyOf): Promise<Figure[]> {
  const figures: Figure[] = [];
  const jobs = Math.ceil(500_000 * scale);
  for (const backlog of [2 * jobs, 20 * jobs]) {
    await using server = new Server(serverVariables);
    await createQueue(await targetOf(server), backlog, 1, topic, keyOf);
    // The memory that the writes have needed must not count.
    await server.program.stop();
    const pid = server.start().child.pid as number;
    await work(await targetOf(server), { topic, jobs, concurrency: 1_000, ...(keyOf && ordered) });
    const name = `Backlog of ${formatNumber(backlog)} jobs: peak memory of the server`;
    const limit = figures[0] && { name: 'a tenth of the jobs', value: figures[0].value };
    const value = peakMebibytesOf(pid);
    figures.push({ name, value, unit: 'MiB', limit, aim: limit && atMost(memoryTolerance, 'limit') });
  }
  return figures;
}
