import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, PostponeError, type TopicDescription } from '@naru/client';
import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../compatibility/archives.ts';
import { isInHistory } from '../compatibility/release-code.ts';
import { releases } from '../compatibility/releases.ts';
import { startLocalCluster } from '../harness/local-cluster.ts';
import { Program } from '../harness/processes.ts';
import { createTopic } from '../harness/topics.ts';
import { startMixedNodes } from './mixed-nodes.ts';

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

test.skipIf(!isInHistory(releases['0.7.0']))(
  'a queue of 0.7.0 refuses order, has it after the upgrade, and loses no waiting job in a downgrade',
  { timeout: 400_000 },
  async () => {
    const { client, run } = await startMixedNodes(releases['0.7.0']);
    await createTopic(client, { name: 'q', partitions: 1, replicationFactor: 1 });
    const jobsOf = (key: string) => Array.from({ length: 300 }, (_, i) => key + i);
    const jobs = jobsOf('').flatMap((i) => ['a', 'b'].map((key) => ({ topic: 'q', key, value: key + i })));
    await client.producer().sendMany(jobs);
    const options = { groupId: 'q', topics: ['q'], concurrency: 8 };
    const unordered = client.worker({ ...options, rateLimit: { jobs: 20, perMs: 60_000 } }, ({ offset }) => {
      throw new PostponeError(2_000 - 100 * Number(offset));
    });
    await expect.poll(() => unordered.counters.released, patience).toBe(20);
    await unordered.close();
    const ran: string[] = [];
    const startOrdered = () =>
      client.worker({ ...options, orderBy: 'key' }, ({ key, value }) => {
        if (`${key}` === 'a') throw new PostponeError(500);
        ran.push(`${value}`);
      });
    await expect(startOrdered().done).rejects.toThrow('needs an upgrade of all brokers');
    await run(2, 'earlier');
    await run(1, 'current');
    await expect(startOrdered().done).rejects.toThrow('needs an upgrade of broker 2');
    const changes = [{ resource: { type: 'group', name: 'q' }, set: { 'share.key.concurrency': 1 } }] as const;
    await expect(client.admin().incrementalAlterConfigs(changes).orThrow()).rejects.toThrow();
    expect(ran).toEqual([]);

    await run(2, 'current');
    await client.admin().incrementalAlterConfigs(changes).orThrow();
    const worker = startOrdered();
    await expect.poll(() => ran, patience).toEqual(jobsOf('b'));
    await worker.close();

    await run(1, 'earlier');
    client.worker(options, ({ value }) => void ran.push(`${value}`));
    await expect.poll(() => ran, patience).toEqual(expect.arrayContaining(jobsOf('a')));
  },
);
