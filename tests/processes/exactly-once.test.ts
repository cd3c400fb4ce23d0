// The example that stores its offsets with its data. It is killed, restarted, and run in parallel.

import { existsSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { Program } from '../harness/processes.ts';
import { createTopic } from '../harness/topics.ts';
import { TestCluster } from './test-cluster.ts';

const example = fileURLToPath(new URL('../../examples/exactly-once.ts', import.meta.url));
const cluster = new TestCluster({ brokers: 1, coordinators: 1 });

/** Resolves after the first line of output. From then on the program shuts down gracefully on SIGTERM. */
async function start(): Promise<Program> {
  const argv = [
    example,
    '--bootstrap-server',
    cluster.bootstrapServers,
    '--topic',
    'once',
    '--out',
    cluster.path('db'),
  ];
  const program = new Program(process.execPath, argv);
  await program.waitUntilReady('the example', () => program.stdout !== '', 60_000, 10);
  return program;
}

function stored(): number[] {
  if (!existsSync(cluster.path('db'))) return [];
  const db = new DatabaseSync(cluster.path('db'), { timeout: 10_000 });
  try {
    return db
      .prepare('SELECT value FROM numbers')
      .all()
      .map(({ value }) => Number(value));
  } finally {
    db.close();
  }
}

const until = (count: number): Promise<void> =>
  expect.poll(() => stored().length, { timeout: 60_000, interval: 20 }).toBeGreaterThanOrEqual(count) as never;

test('exactly-once: each number is stored once although the program is killed, restarted, and members join and leave', async () => {
  const count = 60_000;
  await createTopic(cluster.client, { name: 'once', partitions: 4, replicationFactor: 1 });
  const producer = cluster.client.producer();
  const send = async (from: number, to: number): Promise<void> => {
    const numbers = Array.from({ length: to - from }, (_, i) => ({ topic: 'once', value: `${from + i}`, key: `${i}` }));
    await producer.sendMany(numbers);
  };
  await send(0, count / 2);
  await using first = await start();
  await until(1_000);
  await first.kill();
  expect(stored().length, 'killed before it had finished').toBeLessThan(count / 2);
  await using second = await start();
  await until(count / 2);
  await using third = await start();
  await send(count / 2, count);
  await until(count);
  for (const program of [second, third]) expect(await program.stop(), program.stderr).toBe(0);
  const numbers = stored().sort((a, b) => a - b);
  expect(numbers).toHaveLength(count);
  expect(numbers.every((value, index) => value === index)).toBe(true);
});
