import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { RedisServer } from '../../tests/connect/stores/servers.ts';
import { npmPackages } from '../../tests/harness/installed.ts';
import { Meter, type Reading } from './meter.ts';
import { payload } from './sdk-jobs.ts';

export interface DelayedJob {
  readonly dueMs: number;
  readonly text: string;
}

/** A server's queues of jobs that run later. */
export interface DelayedQueues {
  readonly pid: number;
  add(queue: string, jobs: readonly DelayedJob[]): Promise<unknown>;
  listen(queue: string, concurrency: number, handle: (job: DelayedJob) => void): { close(): Promise<void> };
}

export interface BullMq extends AsyncDisposable {
  readonly versions: string;
  readonly delayed: DelayedQueues;
  /** Fills a new queue, and measures a worker in this process until Redis has confirmed the last job. */
  work(jobs: number, concurrency: number): Promise<Reading>;
}

/** Starts Redis with `appendfsync always`. Throws `Unavailable` if Redis or BullMQ cannot be installed. */
export async function startBullMq(): Promise<BullMq> {
  const require = createRequire(`${await npmPackages('bullmq', ['bullmq', 'ioredis'])}/`);
  const { Queue, Worker } = require('bullmq');
  const redis = await RedisServer.start();
  // Snapshots and rewrites of the file would take a core from the measurement.
  await redis.client.config('SET', 'save', '');
  await redis.client.config('SET', 'auto-aof-rewrite-percentage', '0');
  const redisVersion = /redis_version:(\S+)/.exec(await redis.client.info('server'))?.[1];
  const { host, port, password } = redis.client.options;
  const connection = { host, port, password };
  return {
    versions: `BullMQ ${require('bullmq/package.json').version} on Redis ${redisVersion}`,
    delayed: {
      pid: redis.pid as number,
      async add(name, jobs) {
        const [queue, timestamp] = [new Queue(name, { connection }), Date.now()];
        const optionsOf = ({ dueMs }: DelayedJob) => ({ timestamp, delay: dueMs - timestamp, removeOnComplete: true });
        await queue
          .addBulk(jobs.map((data) => ({ name: 'job', data, opts: optionsOf(data) })))
          .finally(() => queue.close());
      },
      listen: (name, concurrency, handle) =>
        new Worker(name, async ({ data }: { data: DelayedJob }) => handle(data), { connection, concurrency }),
    },
    async work(jobs, concurrency) {
      await using stack = new AsyncDisposableStack();
      const queue = stack.adopt(new Queue(randomUUID().slice(0, 8), { connection }), (each) => each.close());
      const job = { name: 'job', data: payload, opts: { removeOnComplete: true } };
      for (let left = jobs; left > 0; left -= 1_000) await queue.addBulk(Array(Math.min(left, 1_000)).fill(job));
      const meter = new Meter([redis.pid as number]);
      const worker = new Worker(queue.name, async () => meter.start(), { connection, concurrency });
      stack.defer(() => worker.close());
      let completed = 0;
      return await new Promise((resolve, reject) => {
        worker.on('completed', () => ++completed === jobs && resolve(meter.read(jobs)));
        worker.on('error', reject);
      });
    },
    [Symbol.asyncDispose]: () => redis[Symbol.asyncDispose](),
  };
}
