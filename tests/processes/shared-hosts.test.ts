// The clock, the files or the absence of one host, on real processes.

import { utimesSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { BatchBuilder } from '@naru/record';
import { brokerMethods, createRpc } from '@naru/rpc';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterEach, expect, test, vi } from 'vitest';
import { runTool } from '../harness/processes.ts';
import { HostCluster, hosts } from './host-cluster.ts';

vi.setConfig({ testTimeout: 240_000, hookTimeout: 60_000 });
const patiently = { timeout: 90_000, interval: 250 };
const eightDaysMs = 8 * 86_400_000;
/** Several retention checks and rounds of witnesses. */
const retentionChecksMs = 3_000;
let cluster: HostCluster;

afterEach(() => cluster[Symbol.asyncDispose]());

async function start(brokerHosts: readonly number[]): Promise<void> {
  cluster = await HostCluster.create(brokerHosts);
  await cluster.start();
}

const admin = () => cluster.client.admin();

async function create(name: string, assignments: number[][], configs: Record<string, string> = {}): Promise<void> {
  await admin()
    .createTopics([{ name, assignments, configs: { 'min.insync.replicas': '2', ...configs } }])
    .orThrow();
}

async function write(topic: string, partition = 0): Promise<void> {
  const producer = cluster.client.producer();
  await Promise.all(Array.from({ length: 100 }, (_, i) => producer.send({ topic, partition, value: `${i}` })));
  await producer.close();
}

async function countOf(topic: string, partition = 0): Promise<number> {
  const consumer = cluster.client.consumer();
  const [first] = await consumer.beginningOffsets([{ topic, partition }]);
  const [end] = await consumer.endOffsets([{ topic, partition }]);
  await consumer.close();
  return Number(end?.offset) - Number(first?.offset);
}

async function partitionsOf(topic: string) {
  const [described] = await admin().describeTopics([topic]);
  return described !== undefined && 'partitions' in described ? described.partitions : [];
}

async function hostCountsOf(topic: string): Promise<number[]> {
  return (await partitionsOf(topic)).map(
    ({ replicas }) => new Set(replicas.map((id) => cluster.hostOf(`b${id}`))).size,
  );
}

async function untilReported(broker: string, text: string): Promise<void> {
  await expect.poll(async () => (await cluster.get(broker, '/readyz')).text(), patiently).toContain(text);
}

async function naru(command: string): Promise<string> {
  return (await runTool('naru', [command, '--bootstrap-server', cluster.bootstrapServers])).stdout;
}

test('two brokers on each host: replicas span the hosts, and the clock of one host deletes nothing', async () => {
  await start([1, 1, 2, 2, 3, 3]);
  await admin()
    .createTopics([{ name: 'spread', partitions: 30, replicationFactor: 3 }])
    .orThrow();
  expect(await hostCountsOf('spread')).toEqual(Array(30).fill(3));
  await create('crowded', [[1, 2, 3]]);
  expect(await naru('doctor')).toContain('crowded-0 share a host');
  const statusOf = async (node: string, scope: string) =>
    (await cluster.get(node, `/v1/can-restart?scope=${scope}`)).status;
  expect([await statusOf('b1', 'node'), await statusOf('b1', 'host'), await statusOf('b1', 'rack')]).toEqual([
    200, 503, 400,
  ]);
  expect(await naru('rebalance')).toContain('1 -> 0 partitions could span more hosts');
  expect(await hostCountsOf('crowded')).toEqual([3]);
  for (const node of ['b1', 'c1']) await expect.poll(() => statusOf(node, 'host'), patiently).toBe(200);

  await create('t', [
    [1, 3, 5],
    [4, 2, 6],
  ]);
  for (const partition of [0, 1]) await write('t', partition);
  cluster.setClock(1, eightDaysMs);
  for (const broker of ['b1', 'b2']) await untilReported(broker, 'min ahead of');
  await delay(retentionChecksMs);
  cluster.setClock(1, 0);
  await cluster.kill(['c2', 'b3', 'b4']);
  await expect.poll(async () => (await admin().describeCluster()).brokers.length, patiently).toBe(4);
  expect([await countOf('t', 0), await countOf('t', 1)]).toEqual([100, 100]);

  await admin()
    .createTopics([{ name: 'meanwhile', partitions: 4, replicationFactor: 3 }])
    .orThrow();
  expect(await hostCountsOf('meanwhile')).toEqual([3, 3, 3, 3]);
  for (const host of hosts) cluster.setClock(host, eightDaysMs);
  await expect.poll(() => countOf('t'), patiently).toBe(0);
});

test('a broker that starts eight days behind, while another one is down, stamps the right time', async () => {
  await start(hosts);
  await create('stamped', [hosts], { 'message.timestamp.type': 'LogAppendTime' });
  await create('t', [hosts]);
  await cluster.kill(['b1', 'b3']);
  cluster.setClock(1, -eightDaysMs);
  await cluster.start(['b1']);
  for (const topic of ['stamped', 't']) {
    await vi.waitFor(async () => {
      await admin().electLeaders('preferred').settled();
      expect(await partitionsOf(topic)).toMatchObject([{ leader: 1, isr: { length: 2 } }]);
    }, patiently);
    await write(topic);
  }
  await cluster.start(['b3']);
  await delay(retentionChecksMs);
  expect([await countOf('stamped'), await countOf('t')]).toEqual([100, 100]);
});

test('records without timestamps expire only when the files of two hosts are old', async () => {
  await start(hosts);
  await create('t', [hosts]);
  await vi.waitFor(async () => expect(await writeWithoutTimestamp()).toBe(0), patiently);
  const age = (broker: string): void => {
    const time = new Date(Date.now() - eightDaysMs);
    utimesSync(join(cluster.folder, broker, 'data/t-0/00000000000000000000.log'), time, time);
  };
  age('b1');
  await untilReported('b1', 'confirms the age');
  expect(await countOf('t')).toBe(1);
  age('b2');
  await expect.poll(() => countOf('t'), patiently).toBe(0);
});

/** The SDK gives every record a timestamp. Returns the error code. */
async function writeWithoutTimestamp(): Promise<number | undefined> {
  const builder = new BatchBuilder({});
  builder.append(null, Buffer.from('untimed'), -1);
  const partitions = [{ topic: 't', topicId: '', partition: 0, records: builder.close() }];
  const [host = '', port] = cluster.addressOf('b1', 9092).split(':');
  const channel = await createRpc(createNodeRuntime()).connect({ host, port: Number(port) });
  return new Promise<number | undefined>((resolve) => {
    const stream = channel.open(brokerMethods.produce);
    stream.handle({ onMessage: (each) => resolve(each.partitions[0]?.errorCode), onClose: () => resolve(undefined) });
    stream.send({ correlationId: 1, acks: -1, timeoutMs: 30_000, transactionalId: '', partitions });
  }).finally(() => channel.close());
}

test('the retention of a topic continues on a broker that restarts alone', async () => {
  await start([1, 2]);
  await create('t', [[1, 2]], { 'min.insync.replicas': '1', 'retention.ms': '3600000' });
  await cluster.kill(['b2']);
  await write('t');
  await cluster.kill(['b1']);
  await cluster.start(['b1']);
  expect(await countOf('t')).toBe(100);
  for (const host of hosts) cluster.setClock(host, 7_200_000);
  await expect.poll(() => countOf('t'), patiently).toBe(0);
});

test('partitions with two replicas serve after all hosts were killed and one does not return', async () => {
  await start(hosts);
  const assignments = [
    [1, 2],
    [2, 3],
    [3, 1],
    [1, 3],
    [3, 2],
  ];
  await create('t', assignments, { 'min.insync.replicas': '1' });
  for (const partition of assignments.keys()) await write('t', partition);
  await cluster.kill();
  await cluster.start(['c1', 'c2', 'b1', 'b2']);
  for (const partition of assignments.keys()) {
    await write('t', partition);
    expect(await countOf('t', partition)).toBe(200);
  }
});
