// Runs the program and the commands of the page on scheduled records, on the cluster of `startCluster`.
import { Client } from '@naru/client';
import { startCluster } from '@naru/testing';
import { expect, test } from 'vitest';
import { run } from '../harness/processes.ts';
import { codeBlocks, read, root } from './pages.ts';

const patience = { timeout: 120_000 };
const options = { cwd: root, timeoutMs: patience.timeout };
const withoutTimes = (text = ''): string => text.replace(/\d{4}-\S+Z/g, 'TIME').trim();

test('the program and the commands print what the page shows', patience, async () => {
  await using cluster = await startCluster({ brokers: 1 });
  const { bootstrapServers } = cluster;
  await using client = new Client({ bootstrapServers, logger: false });
  const admin = client.admin();
  const page = read('docs/clients/scheduling.md').replaceAll('localhost:9092', bootstrapServers);
  const [program = '', commands = '', printed] = codeBlocks(page).map(({ code }) => code);
  const ran = await run(process.execPath, ['--input-type=module', '-e', program], options);
  expect(ran).toMatchObject({ status: 0, stdout: expect.stringContaining('true') });
  await expect.poll(() => admin.listScheduledTopics(), patience).toMatchObject([{ waiting: 1 }]);
  const { status, stdout } = await run('bash', ['-e', '-c', commands], options);
  expect([status, withoutTimes(stdout)]).toEqual([0, withoutTimes(printed)]);
  await expect.poll(() => admin.listScheduledTopics(), patience).toEqual([]);
  expect((await admin.fetchTopicOffsets('reminders')).map(({ high }) => Number(high))).toEqual([2]);
});
