// Rows 98, 100 on real processes: files and requests that refer to another log.
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { apis } from '@naru/kafka-protocol';
import { createNodeRuntime } from '@naru/runtime/node';
import { expect, test, vi } from 'vitest';
import { KafkaPeer } from '../../services/broker/src/listeners/testing/kafka-peer.ts';
import { freePortOffset } from '../harness/ports.ts';
import { launcher, Program } from '../harness/processes.ts';
import { partitionsOf } from '../harness/topics.ts';
import { TestCluster } from './test-cluster.ts';

vi.setConfig({ testTimeout: 240_000 });
const cluster = new TestCluster({
  coordinators: 1,
  brokerSettings: { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' },
});
const patiently = { timeout: 60_000, interval: 100 };

const dataOf = (...names: string[]): string => join(cluster.local.dataDirectory, 'broker-1', 'data', ...names);
const pidOf = (id: number): number | undefined =>
  cluster.local.supervisor.statuses.find(({ name }) => name === `broker-${id}`)?.pid;
const named = (prefix: string, length: number): string[] => Array.from({ length }, (_, i) => `${prefix}${i}`);

async function stop(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
  process.kill(pidOf(1) as number, signal);
  await expect.poll(() => pidOf(1), patiently).toBeUndefined();
}

/** Starts broker 1, and makes it the leader. */
async function lead(topic: string): Promise<void> {
  const leader = async (): Promise<unknown> => (await partitionsOf(cluster.client, topic))[0]?.leader;
  await expect.poll(leader, patiently).toBeGreaterThan(1);
  await cluster.local.supervisor.restart('broker-1');
  await vi.waitFor(async () => {
    await cluster.client
      .admin()
      .electLeaders('preferred', [{ topic, partition: 0 }])
      .orThrow();
    expect(await leader()).toBe(1);
  }, patiently);
}

async function create(name: string): Promise<void> {
  const topic = { name, assignments: [[1, 2, 3]], configs: { 'min.insync.replicas': 2 } };
  await cluster.client.admin().createTopics([topic]).orThrow();
}

async function createAgain(name: string): Promise<void> {
  await cluster.client.admin().deleteTopics([name]).orThrow();
  await create(name);
}

async function send(topic: string, values: readonly string[], client = cluster.client): Promise<void> {
  await using producer = client.producer({ 'linger.ms': 0 });
  for (const value of values) await producer.send({ topic, value });
}

async function readUntil(topic: string, last: string, client = cluster.client): Promise<string[]> {
  await using consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  consumer.assign([{ topic, partition: 0 }]);
  const values: string[] = [];
  await vi.waitFor(async () => {
    for (const { value } of await consumer.poll(200)) values.push(String(value));
    expect(values).toContain(last);
  }, patiently);
  return values;
}

test('the journal does not complete a segment from before a truncation', async () => {
  const topic = 'truncated';
  await create(topic);
  await send(topic, ['filler']);
  await using producer = cluster.client.producer({ acks: 1, 'enable.idempotence': false });
  await producer.send({ topic, value: 'filler' });
  for (const id of [2, 3]) process.kill(pidOf(id) as number, 'SIGSTOP');
  try {
    // The first record answers the fetches that are waiting.
    for (const value of ['filler', ...named('stale', 3)]) await producer.send({ topic, value });
    await stop('SIGKILL');
  } finally {
    for (const id of [2, 3]) process.kill(pidOf(id) as number, 'SIGCONT');
  }
  const segment = dataOf(`${topic}-0`, '00000000000000000000.log');
  const outdated = readFileSync(segment);
  await send(topic, named('acked', 3));
  await cluster.local.supervisor.restart('broker-1');
  await expect.poll(async () => (await partitionsOf(cluster.client, topic))[0]?.isr, patiently).toContain(1);
  await send(topic, named('later', 3));
  await stop('SIGKILL');
  writeFileSync(segment, outdated);
  await lead(topic);
  const values = await readUntil(topic, 'later2');
  expect(values.filter((value) => value !== 'filler')).toEqual([...named('acked', 3), ...named('later', 3)]);
});

test('the snapshot of a deleted topic exposes no aborted record', async () => {
  const topic = 'snapshot';
  await create(topic);
  await send(topic, named('x'.repeat(500), 20));
  await stop('SIGTERM');
  const snapshot = dataOf(`${topic}-0`, '00000000000000000020.snapshot');
  const foreign = readFileSync(snapshot);
  await lead(topic);
  await createAgain(topic);
  await using producer = cluster.client.producer({ transactionalId: 'shop' });
  const transaction = await producer.transaction();
  for (const value of named('aborted', 5)) await transaction.send({ topic, value });
  await send(topic, named('plain', 30));
  await stop('SIGKILL');
  writeFileSync(snapshot, foreign);
  await lead(topic);
  await transaction.abort();
  expect(await readUntil(topic, 'plain29')).toEqual(named('plain', 30));
});

test('the directory of another partition replaces no records after a crash of all brokers', async () => {
  const topic = 'mixed-up';
  const brokers = [1, 2, 3];
  const created = { name: topic, assignments: [brokers, brokers], configs: { 'min.insync.replicas': 2 } };
  await cluster.client.admin().createTopics([created]).orThrow();
  await using producer = cluster.client.producer();
  const write = (partition: number, values: string[]) =>
    producer.sendMany(values.map((value) => ({ topic, partition, value })));
  await write(0, named('own', 3));
  // The other partition gets records of a later epoch.
  await stop('SIGTERM');
  await lead(topic);
  await write(1, named('foreign', 6));
  const pids = brokers.map(pidOf) as number[];
  for (const signal of ['SIGSTOP', 'SIGKILL']) for (const pid of pids) process.kill(pid, signal);
  await expect.poll(() => brokers.filter(pidOf), patiently).toEqual([]);
  rmSync(dataOf(`${topic}-0`), { recursive: true });
  cpSync(dataOf(`${topic}-1`), dataOf(`${topic}-0`), { recursive: true });
  for (const id of brokers) await cluster.local.supervisor.restart(`broker-${id}`);
  await write(0, ['next']);
  expect(await readUntil(topic, 'next')).toEqual([...named('own', 3), 'next']);
  await expect.poll(async () => (await partitionsOf(cluster.client, topic))[0]?.isr, patiently).toHaveLength(3);
});

test('a broker deletes the log of a topic that was replaced while it was away', async () => {
  const topic = 'replaced';
  await create(topic);
  await send(topic, ['old']);
  await stop('SIGTERM');
  await createAgain(topic);
  await send(topic, ['new']);
  await lead(topic);
  expect(await readUntil(topic, 'new')).toEqual(['new']);
  expect(readdirSync(dataOf()).filter((name) => name.startsWith(topic))).toEqual([`${topic}-0`]);
});

test('a deletion by id never deletes the next topic with that name', async () => {
  const [host = '', port] = cluster.bootstrapServers.split(/[:,]/);
  const connect = (): Promise<KafkaPeer> =>
    KafkaPeer.connect(createNodeRuntime().network, { host, port: Number(port) });
  const peers = await Promise.all([connect(), connect(), connect()]);
  const answer = <T>(read: () => T | undefined): Promise<T> => vi.waitUntil(read, patiently) as Promise<T>;
  for (const name of named('again', 5)) {
    const creation = { topics: [{ name, numPartitions: 1, replicationFactor: 1 }], timeoutMs: 30_000 };
    const first = peers[0].send(apis.createTopics, 7, creation);
    const topicId = (await answer(() => peers[0].response(apis.createTopics, 7, first))).topics[0]?.topicId ?? '';
    const deletion = { topics: [{ name: null, topicId }], timeoutMs: 30_000 };
    const original = peers[0].send(apis.deleteTopics, 6, deletion);
    peers[1].send(apis.createTopics, 7, creation);
    const repeated = peers[2].send(apis.deleteTopics, 6, deletion);
    const responses = [
      await answer(() => peers[0].response(apis.deleteTopics, 6, original)),
      await answer(() => peers[2].response(apis.deleteTopics, 6, repeated)),
    ];
    expect(responses.filter(({ topics }) => topics[0]?.errorCode === 0)).toHaveLength(1);
  }
});

/** Runs `work` on a single node with these data directories, and kills the node unless `work` has stopped it. */
async function runNode(
  { offset, directories }: { offset: number; directories: string[] },
  work: (client: Client, node: Program) => Promise<unknown>,
): Promise<void> {
  const [broker, controller] = [`127.0.0.1:${9092 + offset}`, `127.0.0.1:${9093 + offset}`];
  const env = {
    KAFKA_NODE_ID: '1',
    KAFKA_CONTROLLER_QUORUM_VOTERS: `1@${controller}`,
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_LISTENERS: `PLAINTEXT://${broker},CONTROLLER://${controller}`,
    KAFKA_LOG_DIRS: directories.join(),
    KAFKA_METRICS_PORT: `${9404 + offset}`,
  };
  const node = new Program(launcher('naru'), ['server'], { cwd: cluster.path(''), env });
  const client = new Client({ bootstrapServers: broker, logger: false });
  try {
    await node.waitUntilReady('naru server', () => node.stdout.includes('ready server'), 120_000, 5);
    await work(client, node);
  } finally {
    await Promise.all([client.close(), node.kill()]);
  }
}

async function fill(client: Client): Promise<void> {
  await client
    .admin()
    .createTopics([{ name: 't', partitions: 1 }])
    .orThrow();
  await send('t', named('v', 5), client);
}

async function expectFilled(client: Client): Promise<void> {
  expect(await readUntil('t', 'v4', client)).toEqual(named('v', 5));
}

test('a log is served after it was moved by hand into a directory that has returned', async () => {
  const offset = await freePortOffset(1, 1);
  const [first, second] = [cluster.path('a'), cluster.path('b')];
  await runNode({ offset, directories: [first, second] }, (_, node) => node.stop());
  await runNode({ offset, directories: [first] }, (client, node) => fill(client).then(() => node.stop()));
  renameSync(join(first, 't-0'), join(second, 't-0'));
  await runNode({ offset, directories: [first, second] }, expectFilled);
});
