import { existsSync, mkdirSync, readdirSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { nodesOf } from '@naru/cli';
import { expect, test, vi } from 'vitest';
import { NodeProcess } from '../harness/node-process.ts';
import { launcher } from '../harness/processes.ts';
import { partitionsOf } from '../harness/topics.ts';
import { TestCluster } from './test-cluster.ts';

const cluster = new TestCluster({ coordinators: 1, logDirs: 2 });
const patiently = { timeout: 60_000, interval: 100 };
const topic = 'orders';

test('no write fails or is lost while a replica moves and a directory is lost and replaced', async () => {
  const { client, local } = cluster;
  const admin = client.admin();
  const assignments = Array.from({ length: 4 }, () => [1, 2, 3]);
  await admin.createTopics([{ name: topic, assignments, configs: { 'min.insync.replicas': 2 } }]).orThrow();
  await using producer = client.producer({ 'linger.ms': 0 });
  const sent: string[] = [];
  let isWriting = true;
  const writers = assignments.map(async (_, partition) => {
    for (let i = 0; isWriting; i++) {
      await producer.send({ topic, partition, value: `${partition}/${i}` });
      sent.push(`${partition}/${i}`);
    }
  });
  await vi.waitFor(() => expect(sent.length).toBeGreaterThan(100), patiently);

  const [first, second] = ['data', 'data-2'].map((name) => join(local.dataDirectory, 'broker-1', name)) as [
    string,
    string,
  ];
  const partitions = [first, first, second, second].map((path, partition) => ({
    topic,
    partition,
    replicas: [1, 2, 3],
    log_dirs: [path, 'any', 'any'],
  }));
  const file = cluster.file('move.json', JSON.stringify({ version: 1, partitions }));
  expect(
    await cluster.run('kafka-reassign-partitions.sh', ['--reassignment-json-file', file, '--execute']),
  ).toMatchObject({ status: 0 });
  const logsIn = (path: string): string[] => readdirSync(path).filter((name) => name.startsWith(topic));
  await vi.waitFor(
    () =>
      expect([first, second].map(logsIn)).toEqual([
        ['orders-0', 'orders-1'],
        ['orders-2', 'orders-3'],
      ]),
    patiently,
  );

  renameSync(first, `${first}.detached`);
  await vi.waitFor(
    async () => expect((await partitionsOf(client, topic)).map(({ leader }) => leader)).toEqual([2, 2, 1, 1]),
    patiently,
  );
  const { stdout } = await cluster.run('kafka-log-dirs.sh', ['--describe', '--broker-list', '1']);
  expect(JSON.parse(stdout.slice(stdout.indexOf('{'))).brokers[0].logDirs).toMatchObject([
    { logDir: first, error: expect.stringContaining('offline'), partitions: [] },
    { logDir: second, error: null, partitions: [{ partition: 'orders-2' }, { partition: 'orders-3' }] },
  ]);
  expect(existsSync(first)).toBe(false);

  await local.supervisor.restart('broker-1');
  await vi.waitFor(async () => {
    expect((await partitionsOf(client, topic)).map(({ isr }) => isr.length)).toEqual([3, 3, 3, 3]);
    await admin
      .electLeaders(
        'preferred',
        assignments.map((_, partition) => ({ topic, partition })),
      )
      .settled();
    expect((await partitionsOf(client, topic)).map(({ leader }) => leader)).toEqual([1, 1, 1, 1]);
  }, patiently);
  isWriting = false;
  await Promise.all(writers);
  await using consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign(assignments.map((_, partition) => ({ topic, partition })));
  const received: string[] = [];
  while (received.length < sent.length) for (const { value } of await consumer.poll(500)) received.push(`${value}`);
  expect(received.sort()).toEqual(sent.sort());
}, 180_000);

test.each([
  ['disk,link', 'disk and link are the same directory'],
  ['disk,link/inner', 'link/inner is inside disk'],
])(
  'log.dirs=%s is refused',
  async (directories, message) => {
    const coordinator = `127.0.0.1:${nodesOf(cluster.local.layout).find(({ kind }) => kind === 'coordinator')?.clientPort}`;
    const node = new NodeProcess(cluster.path(`${directories.length}`), 'broker', {
      command: [launcher('naru'), 'broker'],
      settings: {
        'broker.id': 9,
        'node.dir': '.',
        'log.dirs': directories,
        listeners: 'PLAINTEXT://127.0.0.1:0',
        'coordinator.connect': coordinator,
      },
    });
    mkdirSync(join(node.directory, 'disk'));
    symlinkSync('disk', join(node.directory, 'link'));
    await expect(node.start().finally(() => node.kill())).rejects.toThrow(message);
    expect(readdirSync(join(node.directory, 'disk'))).toEqual([]);
  },
  90_000,
);
