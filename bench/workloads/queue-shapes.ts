// What the order of keys costs in queues of awkward shapes, beside the same queues without order.
import { setTimeout as delay } from 'node:timers/promises';
import { Client, type ProducerOptions } from '@naru/client';
import { SeededRandom } from '@naru/runtime/simulated';
import { Server } from '../../tests/harness/server.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { benchManyQueues } from '../queues/many-queues.ts';
import { mediansOf } from '../queues/meter.ts';
import { addJobs, type Work, work } from '../queues/sdk-jobs.ts';
import { atMost, type Figure } from '../report.ts';
import { select } from '../select.ts';
import { costOf } from '../usage.ts';
import type { LoadOptions } from './load.ts';
import { serverVariables, type Target, targetOf } from './workers.ts';

const ordered = { orderBy: 'key' } as const;

export async function benchQueueShapes(
  options: LoadOptions & { readonly cases?: string | undefined },
): Promise<Figure[]> {
  const cases: Record<string, () => Promise<Figure[]>> = {
    layouts: () => onNewServer((target, client) => benchLayouts(options, target, client)),
    'two-keys': () => onNewServer((target, client) => benchWidth(options, target, client, 'two keys')),
    'one-key': () => onNewServer((target, client) => benchWidth(options, target, client, 'one key')),
    'many-queues': () => benchManyQueues(options.scale, undefined),
    'many-ordered-queues': () => benchManyQueues(options.scale, 'key'),
  };
  const figures: Figure[] = [];
  for (const name of select('case', options.cases, Object.keys(cases)))
    figures.push(...((await cases[name]?.()) ?? []));
  return figures;
}

/** Each run leaves a group with thousands of share partitions behind, which lengthen the server's collections. */
async function onNewServer(measure: (target: Target, client: Client) => Promise<Figure[]>): Promise<Figure[]> {
  await using server = new Server(serverVariables);
  const target = await targetOf(server);
  await using client = new Client({ bootstrapServers: target.bootstrapServers, logger: false });
  return await measure(target, client);
}

async function benchWidth(
  { scale, runs }: LoadOptions,
  target: Target,
  client: Client,
  keys: 'two keys' | 'one key',
): Promise<Figure[]> {
  const partitions = Math.ceil(2_000 * scale);
  const topic = 'wide';
  await createTopic(client, { name: 'other', partitions: 1, replicationFactor: 1 });
  await createTopic(client, { name: topic, partitions, replicationFactor: 1 });
  await addJobs(client, topic, 2 * partitions, partitions, keys === 'one key' ? () => 'key' : String);
  await using producer = client.producer({ lingerMs: 0 });
  const run = (own?: Partial<Work>) => async (): Promise<Record<'cpuSeconds' | 'longestMs', number>> => {
    let [isWorking, longestMs] = [true, 0];
    const write = async (): Promise<void> => {
      for (; isWorking; await delay(10)) {
        const sinceMs = performance.now();
        await producer.send({ topic: 'other', value: 'x' });
        longestMs = Math.max(longestMs, performance.now() - sinceMs);
      }
    };
    const drain = (): Promise<unknown> =>
      work(target, { topic, jobs: 2 * partitions, concurrency: 10, ...own }).finally(() => {
        isWorking = false;
      });
    const { cpuSeconds } = await costOf(target.pids, () => Promise.all([write(), drain()]));
    return { cpuSeconds, longestMs };
  };
  const measurements = { control: run(), own: run(ordered) };
  await mediansOf(1, measurements);
  const { control, own } = await mediansOf(runs, measurements);
  const name = `two jobs with ${keys} in each of 2,000 partitions`;
  return [
    compared(`Server's CPU time for ${name}`, 's', own.cpuSeconds, control.cpuSeconds, 2),
    compared(`Longest write to another topic meanwhile, with ${keys}`, 'ms', own.longestMs, control.longestMs, 2),
  ];
}

async function benchLayouts({ scale }: LoadOptions, target: Target, client: Client): Promise<Figure[]> {
  const jobs = Math.ceil(20_000 * scale);
  const random = new SeededRandom('jobs');
  const inRunsOf = (length: number) => (index: number) => Math.floor(index / length);
  const layouts: [string, (index: number) => number, ProducerOptions<string, string>][] = [
    ['100 keys, one after another', inRunsOf(200), {}],
    ['the same with gzip', inRunsOf(200), { compressionType: 'gzip' }],
    ['a batch of 100 kB for each of 40 keys', inRunsOf(500), { batchSize: 106_000 }],
    ['1,000 skewed keys', () => Math.floor(1_000 ** random.nextFloat()), {}],
  ];
  const figures: Figure[] = [];
  for (const [i, [name, keyOf, options]] of layouts.entries()) {
    const topic = `layout-${i}`;
    const newValue = (): string => JSON.stringify(`${random.nextFloat()} ${random.nextFloat()}`.padEnd(198, ' text'));
    await createTopic(client, { name: topic, partitions: 1, replicationFactor: 1 });
    await using producer = client.producer({ batchSize: 16_384, ...options });
    await producer.sendMany(Array.from({ length: jobs }, (_, j) => ({ topic, key: `${keyOf(j)}`, value: newValue() })));
    const control = await work(target, { topic, jobs, concurrency: 50 });
    const own = await work(target, { topic, jobs, concurrency: 50, ...ordered });
    figures.push(compared(`Bytes downloaded per job: ${name}`, 'B', own.bytes, control.bytes, 3));
  }
  return figures;
}

function compared(name: string, unit: string, value: number, control: number, ratioMax: number): Figure {
  return { name, unit, value, limit: { name: 'without order', value: control }, aim: atMost(ratioMax, 'limit') };
}
