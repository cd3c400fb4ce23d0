// Returns a full list of dead jobs to their queue. No two of them are neighbours.
import { Client, type RecordHandler, UnrecoverableError } from '@naru/client';
import { createTopic } from '../../tests/harness/topics.ts';
import { addJobs } from '../queues/sdk-jobs.ts';
import { atMost, type Figure, formatNumber } from '../report.ts';
import { startNaru } from '../systems.ts';
import { memoryTolerance, peakMebibytesOf } from '../usage.ts';
import type { LoadOptions } from './load.ts';

const name = 'jobs';

/** One partition with three replicas. The jobs die twice, which shows whether the memory keeps growing. */
export async function benchDeadJobs({ scale, overrides }: LoadOptions): Promise<Figure[]> {
  await using system = await startNaru({ settings: overrides });
  await using client = new Client({ bootstrapServers: system.bootstrapServers, logger: false });
  const dead = Math.ceil(100_000 * Math.min(scale, 1));
  const peak = (): number => Math.max(...system.pids.map(peakMebibytesOf));
  const failure = new UnrecoverableError('the job fails');
  await createTopic(client, { name, partitions: 1, replicationFactor: 3 });
  await addJobs(client, name, 2 * dead);
  const failEven: RecordHandler<Buffer, Buffer> = ({ offset }) => {
    if (offset % 2n === 0n) throw failure;
  };
  await settle(client, 2 * dead, failEven);
  const note = `${formatNumber(peak())} MiB before the first retry`;
  await client.admin().retryDeadJobs(name).orThrow();
  await settle(client, dead, failEven);
  const limit = { name: 'after the first retry', value: peak() };
  const startMs = performance.now();
  const elapsed = (what: string): Figure => {
    const value = (performance.now() - startMs) / 1_000;
    return { name: `${formatNumber(dead)} dead jobs: ${what}`, value, unit: 's', aim: atMost(60) };
  };
  const [outcome] = await client.admin().retryDeadJobs(name).orThrow();
  if (outcome?.retried !== dead) throw new Error(`${outcome?.retried} of ${dead} jobs were retried`);
  const returned = elapsed('back in the queue');
  await settle(client, dead, () => {});
  const memory = { name: 'Peak memory of the largest server', value: peak(), unit: 'MiB', limit, note };
  return [returned, elapsed('retried and completed'), { ...memory, aim: atMost(memoryTolerance, 'limit') }];
}

/** Runs a worker until this many jobs are accepted or rejected. */
async function settle(client: Client, jobs: number, handler: RecordHandler<Buffer, Buffer>): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let left = jobs;
  const onSettled = (_: unknown, outcome: string): void => {
    if (outcome === 'unconfirmed') reject(new Error('the result of a job was not confirmed'));
    if (outcome !== 'released' && --left === 0) resolve();
  };
  await using worker = client.worker({ groupId: name, topics: [name], concurrency: 100, onSettled }, handler);
  await Promise.race([promise, worker.done]);
}
