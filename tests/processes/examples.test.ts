// Checks the delivery guarantee of each example: it is run, killed while it works, and run again.

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { Program } from '../harness/processes.ts';
import { createTopic, partitionsOf } from '../harness/topics.ts';
import { waitUntil } from '../harness/wait.ts';
import { TestCluster } from './test-cluster.ts';

const examples = fileURLToPath(new URL('../../examples', import.meta.url));
const batchSize = 100;

const cluster = new TestCluster({ brokers: 3, coordinators: 1 });

function start(example: string, topic: string, ...more: string[]): Program {
  const argv = [join(examples, example), '--bootstrap-server', cluster.bootstrapServers, '--topic', topic, ...more];
  const program = new Program(process.execPath, [...argv, '--out', outOf(topic)]);
  program.child.stderr.on('data', (text) => process.stderr.write(text));
  return program;
}

const outOf = (topic: string): string => cluster.path(`${topic}.txt`);

/** The processed numbers, in order. */
function handled(topic: string): number[] {
  if (!existsSync(outOf(topic))) return [];
  return readFileSync(outOf(topic), 'utf8').trim().split('\n').map(Number);
}

async function topicOfNumbers(name: string, count: number, partitions = 1): Promise<void> {
  await createTopic(cluster.client, { name, partitions, replicationFactor: 3 });
  const producer = cluster.client.producer();
  await producer.sendMany(Array.from({ length: count }, (_, n) => ({ topic: name, value: String(n) })));
  await producer.close();
}

async function until(condition: () => boolean): Promise<void> {
  expect(await waitUntil(condition, 60_000, 20), `timed out waiting for ${condition}`).toBe(true);
}

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);
const sorted = (list: readonly number[]): number[] => [...list].sort((a, b) => a - b);

async function suspend(run: Program): Promise<void> {
  const state = (): string =>
    execFileSync('ps', ['-o', 'state=', '-p', `${run.child.pid}`], { encoding: 'utf8' }).trim();
  run.child.kill('SIGSTOP');
  await until(() => state().startsWith('T'));
}

/** Pauses the program between two records of a batch, so that the file is complete up to that point. */
async function stopInTheMiddle(run: Program, topic: string): Promise<void> {
  for (let least = 2 * batchSize; ; least = handled(topic).length + 1) {
    await until(() => handled(topic).length >= least);
    await suspend(run);
    if (handled(topic).length % batchSize > 0) return;
    run.child.kill('SIGCONT');
  }
}

/** Runs the example, kills it within a batch, and runs it again until the last number has been processed. */
async function killedInTheMiddle(example: string, topic: string, count: number): Promise<number[]> {
  await topicOfNumbers(topic, count);
  await using first = start(example, topic);
  await stopInTheMiddle(first, topic);
  await first.kill();
  expect(handled(topic).length).toBeLessThan(count);
  await using second = start(example, topic);
  await until(() => handled(topic).includes(count - 1));
  await second.kill();
  return handled(topic);
}

test('idempotent: every number is in the log once and in order, although the leader and the program are killed', async () => {
  const count = 20_000;
  const topic = 'once';
  await createTopic(cluster.client, { name: topic, partitions: 1, replicationFactor: 3 });
  const end = async (): Promise<number> =>
    Number((await cluster.client.admin().listOffsets([{ topic, partition: 0, spec: 'latest' }]))[0]?.offset ?? 0);
  await using first = start('idempotent.ts', topic, '--count', `${count}`);
  await expect.poll(end, { timeout: 20_000, interval: 10 }).toBeGreaterThan(500);
  // Paused while its leader crashes, so that it cannot finish earlier.
  await suspend(first);
  const leader = (await partitionsOf(cluster.client, topic))[0]?.leader as number;
  const node = cluster.local.supervisor.statuses.find(({ name }) => name === `broker-${leader}`);
  process.kill(node?.pid as number, 'SIGKILL');
  try {
    const atKill = await end();
    first.child.kill('SIGCONT');
    await expect.poll(end, { timeout: 30_000, interval: 10 }).toBeGreaterThan(atKill + 300);
    await first.kill();
    expect(await end(), 'killed before it had finished').toBeLessThan(count);
    await using second = start('idempotent.ts', topic, '--count', `${count}`);
    expect(await second.exited).toBe(0);
    expect(second.stdout).toMatch(/the log ends with \d+\n[\s\S]*20000 records are in the log\n$/);
  } finally {
    await cluster.local.supervisor.restart(`broker-${leader}`);
  }
  const consumer = cluster.client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([{ topic, partition: 0 }]);
  const values: number[] = [];
  while (values.length < (await end())) {
    for (const record of await consumer.poll(5_000)) values.push(Number(record.value));
  }
  await consumer.close();
  expect(values).toEqual(numbers(count));
}, 120_000);

/** Returns the numbers in the topic that a `read_committed` consumer receives. */
async function committed(topic: string): Promise<number[]> {
  const consumer = cluster.client.consumer({ autoOffsetReset: 'earliest' });
  const partitions = (await consumer.partitionsFor(topic)).map(({ partition }) => ({ topic, partition }));
  consumer.assign(partitions);
  const values: number[] = [];
  for (const { partition, offset } of await consumer.endOffsets(partitions)) {
    while ((await consumer.position({ topic, partition })) < offset) {
      for (const record of await consumer.poll(100)) values.push(Number(record.value));
    }
  }
  await consumer.close();
  return values;
}

test('transactions: every result is there once, although the program and a broker are killed', async () => {
  const count = 2_000;
  await topicOfNumbers('roots', count, 2);
  await createTopic(cluster.client, { name: 'squares', partitions: 2, replicationFactor: 3 });
  const results = async (): Promise<number> => (await committed('squares')).length;
  const more = async (): Promise<void> => {
    const least = (await results()) + 100;
    await expect.poll(results, { timeout: 40_000, interval: 100 }).toBeGreaterThan(least);
  };
  await using first = start('transactions.ts', 'roots', '--to', 'squares');
  await more();
  await first.kill();
  await using second = start('transactions.ts', 'roots', '--to', 'squares');
  await more();
  const leader = (await partitionsOf(cluster.client, 'squares'))[0]?.leader as number;
  const node = cluster.local.supervisor.statuses.find(({ name }) => name === `broker-${leader}`);
  process.kill(node?.pid as number, 'SIGKILL');
  try {
    expect(await results(), 'killed before it had finished').toBeLessThan(count);
    await expect.poll(results, { timeout: 60_000, interval: 500 }).toBeGreaterThanOrEqual(count);
  } finally {
    await cluster.local.supervisor.restart(`broker-${leader}`);
  }
  expect(await second.stop()).toBe(0);
  expect(sorted(await committed('squares'))).toEqual(numbers(count).map((n) => n * n));
}, 120_000);

// These tests leave the brokers alone and spend most of their time waiting, so they run concurrently.
describe('without broker failures', { concurrent: true, timeout: 180_000 }, () => {
  test('at-most-once: when killed it loses the rest of a batch, but has no duplicates', async () => {
    const done = await killedInTheMiddle('at-most-once.ts', 'most', 1_000);
    expect(new Set(done).size, 'nothing twice').toBe(done.length);
    expect(done.length, 'part of a batch is missing').toBeLessThan(1_000);
    expect(done.length).toBeGreaterThanOrEqual(1_000 - batchSize);
  });

  test('at-least-once: when killed it repeats part of a batch, but loses nothing', async () => {
    const done = await killedInTheMiddle('at-least-once.ts', 'least', 1_000);
    expect(sorted([...new Set(done)]), 'nothing is missing').toEqual(numbers(1_000));
    expect(done.length, 'part of a batch is duplicated').toBeGreaterThan(1_000);
    expect(done.length).toBeLessThanOrEqual(1_000 + batchSize);
  });

  test('word-count: the counts are correct, although the program is killed', async () => {
    const words = numbers(400).map((n) => ['red', 'green', 'blue'][n % 3] as string);
    const producer = cluster.client.producer();
    const write = (some: readonly string[]) => producer.sendMany(some.map((value) => ({ topic: 'lines', value })));
    await using first = start('word-count.ts', 'unused');
    await until(() => first.stdout.includes('counting'));
    await write(words.slice(0, 200));
    await until(() => /^red: /m.test(first.stdout));
    const rest = write(words.slice(200));
    await first.kill();
    await rest;
    await using second = start('word-count.ts', 'unused');
    const last = (word: string): string | undefined => second.stdout.match(new RegExp(`^${word}: \\d+$`, 'gm'))?.at(-1);
    await write(['red green blue']);
    await until(() => last('red') === 'red: 135' && last('green') === 'green: 134' && last('blue') === 'blue: 134');
    expect(await second.stop()).toBe(0);
    await producer.close();
  });

  test('rebalance-listener: while members join and leave, every number is processed exactly once', async () => {
    const count = 3_000;
    await topicOfNumbers('moving', count, 4);
    await using first = start('rebalance-listener.ts', 'moving');
    await until(() => handled('moving').length > 100);
    await using second = start('rebalance-listener.ts', 'moving');
    await until(() => second.stdout.includes('assigned: moving-'));
    expect(await first.stop()).toBe(0);
    expect(first.stdout).toContain('revoked and committed: moving-');
    await until(() => handled('moving').length >= count);
    expect(await second.stop()).toBe(0);
    expect(sorted(handled('moving'))).toEqual(numbers(count));
  });

  test('graceful-shutdown: after a shutdown and a restart every number was processed exactly once', async () => {
    const count = 2_000;
    await topicOfNumbers('grace', count, 4);
    await using first = start('graceful-shutdown.ts', 'grace');
    await until(() => handled('grace').length > 200);
    expect(await first.stop()).toBe(0);
    const inFirst = handled('grace').length;
    expect(first.stdout).toContain(`handled ${inFirst} records, all of them committed`);
    await using second = start('graceful-shutdown.ts', 'grace');
    await until(() => handled('grace').length >= count);
    expect(await second.stop()).toBe(0);
    expect(sorted(handled('grace'))).toEqual(numbers(count));
  });

  test('custom-partitioner: only the large customer uses partition 0', async () => {
    await createTopic(cluster.client, { name: 'apart', partitions: 3, replicationFactor: 1 });
    await using run = start('custom-partitioner.ts', 'apart', '--count', '600');
    expect(await run.exited).toBe(0);
    const counts = [...run.stdout.matchAll(/^partition (\d): (\d+) records$/gm)].map(([, , count]) => Number(count));
    expect(counts).toHaveLength(3);
    expect(counts[0]).toBe(300);
    expect((counts[1] as number) + (counts[2] as number)).toBe(300);
  });

  test('plain-grpc: grpc-js without the SDK reads the end offset of every partition', async () => {
    await topicOfNumbers('plain', 30, 3);
    await using run = start('plain-grpc.ts', 'plain');
    expect(await run.exited).toBe(0);
    const offsets = [...run.stdout.matchAll(/^plain-\d: end offset (\d+)$/gm)].map(([, offset]) => Number(offset));
    expect(offsets).toHaveLength(3);
    expect(offsets.reduce((sum, offset) => sum + offset)).toBe(30);
  });
});
