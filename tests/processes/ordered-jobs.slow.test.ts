import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, type TopicDescription } from '@naru/client';
import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../compatibility/archives.ts';
import { startLocalCluster } from '../harness/local-cluster.ts';
import { Program } from '../harness/processes.ts';
import { createTopic } from '../harness/topics.ts';

const patience = { timeout: 120_000 };

test('100,000 jobs on 1,000 keys keep their order while workers and leaders are killed', {
  timeout: 400_000,
}, async () => {
  await using stack = new AsyncDisposableStack();
  const cluster = stack.use(await startLocalCluster({ name: 'ordered-jobs' }));
  const client = stack.use(new Client({ bootstrapServers: cluster.bootstrapServers, logger: false }));
  const [admin, path] = [client.admin(), join(stack.use(await temporaryDirectory()).path, 'events')];
  await createTopic(client, { name: 'q', partitions: 3, replicationFactor: 3 });
  const [random, counts] = [new SeededRandom('keys'), new Map<string, number>()];
  const jobs = Array.from({ length: 100_000 }, () => {
    const key = `${Math.floor(1_000 * random.nextFloat() ** 1.3)}`;
    return { topic: 'q', key, value: `${counts.set(key, (counts.get(key) ?? 0) + 1).get(key)}` };
  });
  await client.producer().sendMany(jobs.slice(0, 50_000));
  await client.producer({ compressionType: 'gzip' }).sendMany(jobs.slice(50_000));

  writeFileSync(path, '');
  const argv = [join(import.meta.dirname, 'ordered-worker.ts'), cluster.bootstrapServers, path];
  const start = () => stack.use(new Program(process.execPath, argv));
  const workers = Array.from({ length: 4 }, start);
  for (let step = 1; step <= 6; step++) {
    await expect.poll(() => statSync(path).size, patience).toBeGreaterThan(step * 300_000);
    await workers.shift()?.kill();
    workers.push(start());
    if (step % 2 === 0) continue;
    const [topic] = (await admin.describeTopics(['q']).orThrow()) as TopicDescription[];
    const name = `broker-${topic?.partitions[step % 3]?.leader}`;
    process.kill(cluster.supervisor.statuses.find((node) => node.name === name)?.pid as number, 'SIGKILL');
    await delay(2_000);
    await cluster.supervisor.restart(name);
  }
  const lags = async () => (await admin.listShareGroupOffsets('q').settled()).map(({ lag }) => lag);
  await expect.poll(lags, patience).toEqual([0n, 0n, 0n]);

  const [started, completed] = [new Map<string, number>(), new Map<string, number>()];
  for (const line of readFileSync(path, 'utf8').trimEnd().split('\n')) {
    const [key = '', text, event] = line.split(' ');
    const [number, last] = [Number(text), completed.get(key) ?? 0];
    if (event === 'end') completed.set(key, Math.max(last, number));
    else if (number > last + 1 || number < (started.get(key) ?? 0)) expect.unreachable(`${line} follows ${last}`);
    else started.set(key, number);
  }
  expect(completed).toEqual(counts);
});
