import { type Client, UnrecoverableError } from '@naru/client';
import { waitUntil } from '../harness/wait.ts';

const queue = { groupId: 'workers', topics: ['jobs'], concurrency: 20, retry: { backoffMs: 0 } };
const jobs = 600;

/** Finishes all jobs except two in different slots. Job 7 is rejected, and job 300 has failed once. */
export async function writeQueue(client: Client): Promise<void> {
  const topic = { name: 'jobs', partitions: 1, replicationFactor: 1, configs: { 'retention.ms': '-1' } };
  await client.admin().createTopics([topic]).orThrow();
  await client.producer().sendMany(Array.from({ length: jobs }, (_, i) => ({ topic: 'jobs', value: `${i}` })));
  const worker = client.worker(queue, async ({ offset }, { attempt, signal }) => {
    if (offset === 7n) throw new UnrecoverableError('rejected');
    if (offset === 300n && attempt === 1) throw new Error('released');
    if (offset === 5n || offset === 300n) await new Promise((_, reject) => signal.addEventListener('abort', reject));
  });
  const isDone = await waitUntil(() => worker.counters.accepted === jobs - 3, 60_000, 20);
  await worker.close({ timeoutMs: 0 });
  if (!isDone) throw new Error('the worker did not finish its jobs');
}

export const expectedQueue = {
  offsets: [{ topic: 'jobs', partition: 0, startOffset: 5n, lag: 2n, counts: { dead: 1 } }],
  attempts: ['5:1', '300:2', 'new:1'],
};

/** Describes the queue, adds a job, and runs all remaining jobs. */
export async function resumeQueue(client: Client): Promise<{ offsets: unknown; attempts: readonly string[] }> {
  const offsets = await client.admin().listShareGroupOffsets(queue.groupId).settled();
  await client.producer().send({ topic: 'jobs', value: 'new' });
  const attempts: string[] = [];
  const worker = client.worker({ ...queue, concurrency: 1 }, async ({ value }, { attempt }) => {
    attempts.push(`${value}:${attempt}`);
  });
  await waitUntil(() => attempts.includes('new:1'), 60_000, 20);
  await worker.close();
  return { offsets, attempts };
}
