// Runs the commands of the page on dead jobs after an outage, on the cluster of `startCluster`.
import { Client } from '@naru/client';
import { startCluster } from '@naru/testing';
import { expect, test } from 'vitest';
import { run } from '../harness/processes.ts';
import { codeBlocks, read, root } from './pages.ts';

const patience = { timeout: 120_000 };
const withoutTimes = (text = ''): string => text.replace(/\d{4}-\S+Z/g, 'TIME').trim();

test('one command completes the 300 jobs that an outage has killed', patience, async () => {
  await using cluster = await startCluster({ brokers: 1, settings: { 'offsets.topic.num.partitions': 1 } });
  const { bootstrapServers } = cluster;
  await using client = new Client({ bootstrapServers, logger: false });
  const addresses = Array.from({ length: 300 }, (_, i) => `user${i}@example.com`);
  await client
    .admin()
    .createTopics([{ name: 'emails', partitions: 1 }])
    .orThrow();
  await client.producer().sendMany(addresses.map((value) => ({ topic: 'emails', value })));
  const sent = new Set<string>();
  let isDown = true;
  const options = { groupId: 'mailers', topics: ['emails'], concurrency: 10, retry: { backoffMs: 0 } };
  const worker = client.worker(options, ({ value }) => {
    if (isDown) throw new Error('the mail server is down');
    sent.add(String(value));
  });
  await expect.poll(() => worker.counters.rejected, patience).toBe(300);
  isDown = false;
  const [commands, printed] = codeBlocks(
    read('docs/clients/dead-jobs.md').replaceAll('localhost:9092', bootstrapServers),
  );
  const { status, stdout } = await run('bash', ['-e', '-c', commands?.code ?? ''], {
    cwd: root,
    timeoutMs: patience.timeout,
  });
  expect([status, withoutTimes(stdout)]).toEqual([0, withoutTimes(printed?.code)]);
  await expect.poll(() => sent, patience).toEqual(new Set(addresses));
});
