// The example that delays failed records in retry topics, and moves them to a dead letter topic in the end.
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { Program } from '../harness/processes.ts';
import { createTopic } from '../harness/topics.ts';
import { TestCluster } from './test-cluster.ts';

const example = fileURLToPath(new URL('../../examples/retry-topics.ts', import.meta.url));
const cluster = new TestCluster({ brokers: 1, coordinators: 1 });

test('a failed record waits in each retry topic, is tried there once, and ends as a dead letter', async () => {
  const { client, bootstrapServers } = cluster;
  await createTopic(client, { name: 'jobs', partitions: 1, replicationFactor: 1 });
  await createTopic(client, { name: 'jobs-dead', partitions: 1, replicationFactor: 1 });
  await client.producer().sendMany([1, 3, 7, 13, 17, 20].map((number) => ({ topic: 'jobs', value: `${number}` })));
  const argv = [example, '--bootstrap-server', bootstrapServers, '--topic', 'jobs'];
  await using program = new Program(process.execPath, argv);

  await using reader = client.consumer({ autoOffsetReset: 'earliest' });
  reader.assign([{ topic: 'jobs-dead', partition: 0 }]);
  const dead: string[] = [];
  for await (const { value, headers } of reader) {
    if (dead.push(`${value}: ${headers.length} errors`) === 2) break;
  }
  expect(dead).toEqual(['7: 3 errors', '17: 3 errors']);

  const attempts = () => [...program.stdout.matchAll(/^(\S+) (\d+ \w+) after (-?\d+) ms$/gm)];
  await expect.poll(() => attempts().length, { timeout: 30_000 }).toBe(12);
  const inTopic = (topic: string) => attempts().filter((attempt) => attempt[1] === topic);
  const outcomes = (topic: string): string => `${inTopic(topic).map((attempt) => attempt[2])}`;
  expect(outcomes('jobs')).toBe('1 processed,3 failed,7 failed,13 failed,17 failed,20 processed');
  expect(outcomes('jobs-retry-1')).toBe('3 processed,7 failed,13 processed,17 failed');
  expect(outcomes('jobs-retry-2')).toBe('7 failed,17 failed');
  for (const attempt of inTopic('jobs-retry-1')) expect(Number(attempt[3])).toBeGreaterThanOrEqual(500);
  for (const attempt of inTopic('jobs-retry-2')) expect(Number(attempt[3])).toBeGreaterThanOrEqual(1_000);
});
