// Workers with `orderBy: 'key'`.
import { setTimeout as delay } from 'node:timers/promises';
import { PostponeError } from '@naru/client';
import { SeededRandom } from '@naru/runtime/simulated';
import { mediansOf, type Reading } from '../queues/meter.ts';
import { type KeyOf, type Work, work } from '../queues/sdk-jobs.ts';
import { atLeast, type Figure } from '../report.ts';
import { startNaru } from '../systems.ts';
import type { LoadOptions } from './load.ts';
import { benchBacklogMemory, benchBesideBaseline, benchBesideBullMq, createQueue } from './workers.ts';

function randomKeys(count: number): () => string {
  const random = new SeededRandom('keys');
  return () => `customer-${random.nextInt(count)}`;
}

export async function benchOrderedJobs(options: LoadOptions): Promise<Figure[]> {
  if (options.baseline !== undefined) return benchBesideBaseline(options, options.baseline, randomKeys(1_000));
  const replicated = await benchDistributions(options);
  const [rate] = await benchBesideBullMq(options, randomKeys(10_000));
  const memory = await benchBacklogMemory(options, randomKeys(10_000));
  return [...replicated, ...(rate ? [{ ...rate, name: 'Empty jobs on 10,000 keys, on one node' }] : []), ...memory];
}

/** Each topic has one partition with three replicas. */
async function benchDistributions({ scale, runs, overrides }: LoadOptions): Promise<Figure[]> {
  await using system = await startNaru({ settings: overrides });
  const jobs = Math.ceil(100_000 * scale);
  // All topics have the same sequence, because the most frequent key determines the end of a run.
  const keys = Array.from({ length: jobs }, randomKeys(1_000));
  const keyOf: KeyOf = (i) => keys[i] as string;
  await createQueue(system, jobs, 3, 'random', keyOf);
  await createQueue(system, 3 * jobs, 3, 'burst', (i) => (i < 2 * jobs ? 'blocked' : keyOf(i - 2 * jobs)));
  await createQueue(system, 3 * jobs, 3, 'mixed', (i) => (i % 3 < 2 ? 'blocked' : keyOf((i - 2) / 3)));
  await createQueue(system, jobs, 3, 'runs', (i) => `${Math.floor(i / 100)}`);
  await createQueue(system, jobs, 3, 'one', () => 'one');
  const block: Work['handle'] = (offset) => (offset === 0n ? Promise.reject(new PostponeError(3_600_000)) : undefined);
  const run = (topic: string, own?: Partial<Work>) => (): Promise<Reading> =>
    work(system, { topic, jobs, concurrency: 100, orderBy: 'key', handle: () => {}, ...own });
  const timed = { jobs: Math.ceil(3_200 * scale), concurrency: 32 };
  await run('burst', { handle: block })();
  const rates = await mediansOf(runs, {
    timed: run('random', { ...timed, handle: () => delay(50) }),
    timedBurst: run('burst', { ...timed, handle: (offset, context) => block(offset, context) ?? delay(50) }),
    random: run('random'),
    burst: run('burst', { handle: block }),
    mixed: run('mixed', { handle: block }),
    runs: run('runs', { jobs: Math.ceil(jobs / 5) }),
    one: run('one', { jobs: Math.ceil(jobs / 200) }),
  });
  const figure = (name: string, { rate }: Reading, rest?: Partial<Figure>): Figure => ({
    name,
    value: rate,
    unit: 'jobs/s',
    ...rest,
  });
  const [limit, aim] = [{ name: 'random keys', value: rates.random.rate }, atLeast(0.9, 'limit')];
  return [
    figure('Jobs of 50 ms on 1,000 keys, 32 handlers', rates.timed, { limit: { name: 'ideal', value: 640 }, aim }),
    figure('The same behind 200,000 jobs of a blocked key', rates.timedBurst, {
      limit: { name: 'no burst', value: rates.timed.rate },
      aim,
    }),
    figure('Empty jobs on 1,000 keys behind that burst', rates.burst, { limit, aim }),
    figure('The same between the jobs of the blocked key', rates.mixed, { limit }),
    figure('Empty jobs on 1,000 keys, written one key after another', rates.runs, { limit }),
    figure('Empty jobs of one key', rates.one),
  ];
}
