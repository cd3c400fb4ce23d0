import { randomBytes } from 'node:crypto';
import { apis, errorCodes } from '@naru/kafka-protocol';
import { brokerMethods } from '@naru/rpc';
import { afterEach, beforeAll, expect, test, vi } from 'vitest';
import { ExpensiveRequests, mebibyte, range, zerosBatch } from '../harness/expensive-requests.ts';
import { TestCluster } from './test-cluster.ts';

const responseBytesMax = 32 * mebibyte;
const cluster = new TestCluster({
  brokers: 1,
  coordinators: 1,
  brokerSettings: { 'queued.max.response.bytes': String(responseBytesMax), 'response.read.timeout.ms': '1000' },
});
const patiently = { timeout: 60_000, interval: 100 };
vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

let requests: ExpensiveRequests;
let bomb: Uint8Array;
let firstEpoch: number | undefined;

async function brokerEpoch(): Promise<number | undefined> {
  const { brokers } = await (await requests.grpc()).call(brokerMethods.metadata, { topics: [], allTopics: false });
  return brokers[0]?.brokerEpoch;
}

beforeAll(async () => {
  requests = new ExpensiveRequests(cluster.local);
  bomb = zerosBatch(120 * mebibyte);
  const compacted = { name: 'compacted', partitions: 20, configs: { 'cleanup.policy': 'compact' } };
  const others = ['bombs', 'large', 'probe'].map((name) => ({ name, partitions: 1 }));
  await cluster.client
    .admin()
    .createTopics([compacted, ...others])
    .orThrow();
  firstEpoch = await brokerEpoch();
});

afterEach(async () => {
  expect(await brokerEpoch()).toBe(firstEpoch);
  expect(await requests.produce('probe', 1, zerosBatch(10))).toMatchObject([{ errorCode: errorCodes.NONE }]);
  await requests[Symbol.asyncDispose]();
});

test('row 75: 80 KB that would decompress to 20 × 120 MiB are rejected, and the errors name the settings', async () => {
  const results = await requests.produce('compacted', 20, bomb);
  expect(results.map(({ errorCode }) => errorCode)).toEqual(range(20).map(() => errorCodes.MESSAGE_TOO_LARGE));
  const naming = (setting: string): number =>
    results.filter(({ errorMessage }) => errorMessage?.includes(setting)).length;
  expect([naming('batch.max.decoded.bytes'), naming('request.max.decoded.bytes')]).toEqual([8, 12]);
  const ordinary = await requests.produce('compacted', 20, zerosBatch(1_000, 2_000));
  expect(ordinary.map(({ baseOffset }) => baseOffset)).toEqual(range(20).map(() => 0));
});

test('row 75: the console shows such records as unreadable, and ListOffsets uses their batch headers', async () => {
  await requests.produce('bombs', 1, zerosBatch(10));
  for (let i = 0; i < 10; i++) expect(await requests.produce('bombs', 1, bomb)).toMatchObject([{ errorCode: 0 }]);
  const page = (await requests.console('topics/bombs/records?from=oldest')) as {
    readonly records: readonly { readonly offset: number; readonly error?: string }[];
  };
  expect(page.records.filter(({ error }) => error === undefined).map(({ offset }) => offset)).toEqual([0]);
  expect(page.records.find(({ offset }) => offset === 1)?.error).toContain('larger than 16777216 bytes');

  await requests.kafka(apis.deleteRecords, 2, {
    topics: [{ name: 'bombs', partitions: [{ partitionIndex: 0, offset: 1 }] }],
    timeoutMs: 30_000,
  });
  const partitions = range(18).map((timestamp) => ({
    topic: 'bombs',
    partition: 0,
    currentLeaderEpoch: -1,
    timestamp,
  }));
  const found = await (await requests.grpc()).call(brokerMethods.listOffsets, { isolationLevel: 0, partitions });
  expect(found.partitions.map(({ offset }) => offset)).toEqual([...range(16).map(() => 1), -1, -1]);
  expect(found.partitions.at(-1)?.errorCode).toBe(errorCodes.INVALID_REQUEST);
});

test('row 75: validating 50 × 20,000 partitions or 11,000 topics is rejected; the largest requests are not', async () => {
  const codes = async (count: number, partitions: number) =>
    new Set((await requests.validateTopics(count, partitions)).map(({ errorCode }) => errorCode));
  expect(await codes(50, 20_000)).toEqual(new Set([errorCodes.POLICY_VIOLATION]));
  expect(await codes(11_000, 1)).toEqual(new Set([errorCodes.POLICY_VIOLATION]));
  expect(await codes(1, 20_000)).toEqual(new Set([errorCodes.NONE]));
  expect(await codes(10_000, 2)).toEqual(new Set([errorCodes.NONE]));
});

test('row 75: a topic that DescribeConfigs names 5,000 times is described three times, or the call is rejected', async () => {
  const resources = range(5_000).map(() => ({ resourceType: 2, resourceName: 'probe', configurationKeys: null }));
  const { results } = await requests.kafka(apis.describeConfigs, 4, { resources });
  expect(results.map(({ errorCode, configs }) => [errorCode, configs.length > 0])).toEqual(
    range(3).map(() => [0, true]),
  );
  const repeated = { resources: range(5_000).map(() => ({ type: 'topic', name: 'probe' })) };
  await expect((await requests.grpc()).call(brokerMethods.describeConfigs, repeated)).rejects.toThrow(
    'more than 3 times',
  );
});

test('row 75: a request with more than request.max.entries entries is rejected on both protocols', async () => {
  const topics = range(25_001).map((i) => `t${i}`);
  const call = (await requests.grpc()).call(brokerMethods.metadata, { topics, allTopics: false });
  await expect(call).rejects.toThrow('request.max.entries');
  await expect(requests.kafka(apis.describeGroups, 5, { groups: topics })).rejects.toThrow('closed the connection');
  const { groups } = await requests.kafka(apis.describeGroups, 5, { groups: topics.slice(1) });
  expect(groups.map(({ groupId }) => groupId)).toEqual(topics.slice(1));
});

test('row 75: 30 connections that never read stay within the budget and are closed, while a consumer reads', async () => {
  const producer = cluster.client.producer();
  const value = randomBytes(500_000);
  await Promise.all(range(60).map(() => producer.send({ topic: 'large', partition: 0, value })));
  for (let i = 0; i < 30; i++) await requests.fetchWithoutReading('large');
  const unread = (): Promise<number> => requests.metric('naru_unread_response_bytes');
  await vi.waitFor(async () => expect(await unread()).toBeGreaterThanOrEqual(responseBytesMax / 2), patiently);

  const consumer = cluster.client.consumer();
  consumer.assign([{ topic: 'large', partition: 0 }]);
  consumer.seek({ topic: 'large', partition: 0 }, 0);
  for (let count = 0; count < 60; count += (await consumer.poll(1_000)).length) {
    expect(await unread()).toBeLessThanOrEqual(responseBytesMax + 2 * mebibyte);
  }
  await vi.waitFor(async () => expect(await unread()).toBeLessThan(responseBytesMax / 2), patiently);
});
