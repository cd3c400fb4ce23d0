// Scheduled records on one node, beside BullMQ's delayed jobs. Both systems confirm a write after a sync.
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, serdes } from '@naru/client';
import { Server } from '../../tests/harness/server.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { type DelayedJob, type DelayedQueues, startBullMq } from '../queues/bullmq.ts';
import { mediansOf } from '../queues/meter.ts';
import { addJobs, work } from '../queues/sdk-jobs.ts';
import { atLeast, atMost, type Figure, formatNumber } from '../report.ts';
import { residentMebibytesOf } from '../usage.ts';
import type { LoadOptions } from './load.ts';

const concurrency = 100;
/** With its time, a job has 1 KiB as JSON. */
const text = randomBytes(750).toString('base64').slice(0, 991);
const dayMs = 86_400_000;

async function startNode(stack: AsyncDisposableStack, otherJobs: number) {
  const server = stack.use(new Server({ KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:0' }));
  const [bootstrapServers, pid] = [await server.ready(), server.program.child.pid as number];
  const client = stack.use(new Client({ bootstrapServers, logger: false }));
  for (const name of ['waiting', 'burst', 'paced'])
    await createTopic(client, { name, partitions: 1, replicationFactor: 1 });
  await addJobs(client, 'waiting', otherJobs);
  const value = serdes.json<DelayedJob>();
  const producer = client.producer({ value });
  const queues: DelayedQueues = {
    pid,
    add: (topic, jobs) => Promise.all(jobs.map((job) => producer.schedule({ topic, value: job }, { at: job.dueMs }))),
    listen: (topic, concurrency, handle) =>
      client.worker({ groupId: topic, topics: [topic], concurrency, value }, async (record) =>
        handle(record.value as DelayedJob),
      ),
  };
  return {
    queues,
    workOthers: () => work({ bootstrapServers, pids: [pid] }, { topic: 'waiting', jobs: otherJobs, concurrency }),
  };
}

async function fill(queues: DelayedQueues, name: string, count: number, dueOf: (i: number) => number): Promise<void> {
  for (let first = 0; first < count; first += 2_000) {
    await queues.add(
      name,
      Array.from({ length: Math.min(2_000, count - first) }, (_, i) => ({ dueMs: dueOf(first + i), text })),
    );
  }
}

/** The sorted times from the due time of each job to its handler. */
async function delaysOf(
  queues: DelayedQueues,
  name: string,
  count: number,
  leadMs: number,
  gapMs: number,
): Promise<number[]> {
  const delays: number[] = [];
  const worker = queues.listen(name, concurrency, ({ dueMs }) => void delays.push(Date.now() - dueMs));
  try {
    const startMs = Date.now() + Math.ceil(leadMs);
    await fill(queues, name, count, (i) => startMs + i * gapMs);
    if (Date.now() > startMs) throw new Error('the first jobs were due before the last ones were stored');
    while (delays.length < count && Date.now() < startMs + 300_000) await delay(100);
    if (delays.length !== count) throw new Error(`${delays.length} of ${count} jobs have run`);
    return delays.sort((a, b) => a - b);
  } finally {
    await worker.close();
  }
}

async function measure(queues: DelayedQueues, waiting: number, paced: number) {
  const [startMs, emptyMebibytes, burst] = [Date.now(), residentMebibytesOf(queues.pid), Math.ceil(waiting / 10)];
  await fill(queues, 'waiting', waiting, () => startMs + Math.floor((1 + 364 * Math.random()) * dayMs));
  const fillMs = Date.now() - startMs;
  const p99 = (await delaysOf(queues, 'paced', paced, 5_000, 10))[Math.floor(0.99 * paced)] as number;
  const memory = residentMebibytesOf(queues.pid);
  const burstMs = (await delaysOf(queues, 'burst', burst, 4_000 + fillMs / 7, 0)).at(-1) as number;
  return {
    stored: (1_000 * waiting) / fillMs,
    memory,
    added: memory - emptyMebibytes,
    p99,
    burst: (1_000 * burst) / burstMs,
  };
}

export async function benchSchedules({ scale, runs }: LoadOptions): Promise<Figure[]> {
  const [waiting, paced, others] = [1_000_000, 2_000, 200_000].map((count) => Math.ceil(count * scale)) as [
    number,
    number,
    number,
  ];
  await using stack = new AsyncDisposableStack();
  const bullMq = stack.use(await startBullMq());
  const other = await measure(bullMq.delayed, waiting, paced);
  const full = await startNode(stack, others);
  const own = await measure(full.queues, waiting, paced);
  const nodes = { full: full.workOthers, empty: (await startNode(stack, others)).workOthers };
  await mediansOf(1, nodes);
  const rates = await mediansOf(runs, nodes);
  const figure = (name: string, unit: string, key: keyof typeof own, aim?: Figure['aim']): Figure => ({
    name,
    unit,
    value: own[key],
    limit: { name: 'BullMQ', value: other[key] },
    aim,
  });
  return [
    { ...figure(`Scheduling ${formatNumber(waiting)} records of 1 KiB`, 'records/s', 'stored'), note: bullMq.versions },
    figure('Resident memory of the server while they wait', 'MiB', 'memory', atMost(0.2, 'limit')),
    figure('The same without the memory that it had before', 'MiB', 'added'),
    figure('p99 of the delay at 100 due records a second', 'ms', 'p99', atMost(250)),
    figure(`${formatNumber(waiting / 10)} records that are due together`, 'jobs/s', 'burst', atLeast(5, 'limit')),
    {
      name: 'Other jobs of the same topic',
      unit: 'jobs/s',
      value: rates.full.rate,
      limit: { name: 'nothing scheduled', value: rates.empty.rate },
      aim: atLeast(0.95, 'limit'),
    },
  ];
}
