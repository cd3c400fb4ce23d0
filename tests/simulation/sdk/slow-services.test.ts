// Tests the SDK against brokers that throttle it or respond slowly.
import { ThrottlingQuotaExceededError } from '@naru/client';
import { expect, test } from 'vitest';
import { createTopic, numbers, valuesOf } from '../../conformance/on-kafka/stage.ts';
import { throttlingScenarios } from '../../conformance/on-kafka/throttling.ts';
import { withService } from './service-stage.ts';

const brokerConfig = { 'quota.window.num': 3, 'controller.quota.window.num': 3 };
const value = 'x'.repeat(100_000);

test.each(Object.entries(throttlingScenarios))('%s', (_, scenario) =>
  withService({ brokerConfig }, async (stage) => {
    await scenario(stage, 'orders');
    for (const warning of stage.warnings) expect(warning).toMatch(/is throttling this client/);
  }),
);

test('throttled topic changes are also retried over gRPC', () =>
  withService({ brokerConfig }, (stage) =>
    throttlingScenarios['throttled topic changes are retried']({ ...stage, client: stage.direct }, 'orders'),
  ));

test.each(['client', 'direct'] as const)('topics that are throttled until the timeout fail alone (%s)', (which) =>
  withService({ brokerConfig }, async (stage) => {
    const admin = stage[which].admin();
    await admin.alterClientQuotas([{ entity: { clientId: null }, set: { controller_mutation_rate: 0.1 } }]).orThrow();
    const startMs = stage.nowMs();
    const topics = ['a', 'b'].map((name) => ({ name, partitions: 5 }));
    const [created, throttled] = await admin.createTopics(topics, { timeoutMs: 3_000 }).settled();
    expect(created?.error).toBeUndefined();
    expect(throttled?.error).toBeInstanceOf(ThrottlingQuotaExceededError);
    expect(throttled?.error?.message).toContain('controller_mutation_rate');
    expect(stage.nowMs() - startMs).toBeLessThan(3_100);
  }),
);

test('a throttled producer sends nothing, and its errors, its log and its health name the quota', () => {
  const requests: string[] = [];
  return withService({ brokerConfig, onRequest: (name) => requests.push(name) }, async (stage) => {
    await createTopic(stage, 'out', 1);
    const quota = { entity: { clientId: null }, set: { producer_byte_rate: 1_000 } };
    await stage.direct.admin().alterClientQuotas([quota]).orThrow();
    const producer = stage.client.producer({ requestTimeoutMs: 2_000, deliveryTimeoutMs: 5_000 });
    await producer.send({ topic: 'out', value });
    requests.length = 0;
    await expect(producer.send({ topic: 'out', value })).rejects.toThrow(/were not written.*producer_byte_rate/);
    expect(requests).toEqual([]);
    expect(producer.health().reason).toContain('producer_byte_rate');
    expect(stage.warnings).toEqual([expect.stringContaining('producer_byte_rate')]);
  });
});

test('requests in flight and fetches do not time out during a throttle', () =>
  withService({ brokerConfig }, async (stage) => {
    const partitions = await createTopic(stage, 'out', 3);
    const set = { producer_byte_rate: 15_000, consumer_byte_rate: 15_000 };
    await stage.direct
      .admin()
      .alterClientQuotas([{ entity: { clientId: null }, set }])
      .orThrow();
    const producer = stage.client.producer({ requestTimeoutMs: 1_000, retries: 0, maxRequestSize: 110_000 });
    await producer.sendMany(partitions.map((place) => ({ ...place, value })));
    const options = { requestTimeoutMs: 1_000, fetchMaxBytes: 110_000 };
    expect(await valuesOf(stage, partitions, options)).toHaveLength(3);
    expect(stage.warnings.filter((warning) => !warning.includes('is throttling'))).toEqual([]);
    expect(stage.warnings.join()).toContain('consumer_byte_rate');
  }));

test('a slow broker is waited for, and is logged once and not as unreachable', () => {
  let delayMs = 0;
  return withService({ delayMs: () => delayMs }, async ({ client, warnings }) => {
    const admins = numbers(5).map(() => client.admin());
    await Promise.all(admins.map((admin) => admin.describeCluster()));
    delayMs = 5_000;
    await Promise.all(admins.map((admin) => admin.describeCluster()));
    expect(warnings).toEqual(['the brokers are slow to respond; waiting for them']);
  });
});

test('the steps of an admin call share one timeout, and its error has no fractional milliseconds', () => {
  let delayMs = 0;
  return withService({ delayMs: () => delayMs }, async (stage) => {
    await createTopic(stage, 'in', 1);
    const admin = stage.client.admin();
    await admin.resetOffsets({ groupId: 'g', topic: 'in' });
    delayMs = 300;
    const calls = [
      () => admin.fetchTopicOffsets('in', { timeoutMs: 500 }),
      () => admin.resetOffsets({ groupId: 'g', topic: 'in' }, { timeoutMs: 1_000 }),
      () => admin.listGroups({ timeoutMs: 500 }),
      () => admin.describeLogDirs(undefined, { timeoutMs: 500 }),
    ];
    for (const call of calls) await expect(call()).rejects.toThrow(/no response within \d+ ms/);
  });
});

test('failed changes of quotas and users name their subjects', () =>
  withService({}, async ({ client }) => {
    await expect(
      client.admin().alterClientQuotas([{ entity: { user: 'alice' }, set: { producer_byte_rate: -1 } }]),
    ).rejects.toThrow('alterClientQuotas failed for the quotas of {"user":"alice"}');
    await expect(
      client.admin().alterUserScramCredentials([{ user: 'bob', mechanism: 'SCRAM-SHA-256' }]),
    ).rejects.toThrow('alterUserScramCredentials failed for the user bob');
  }));
