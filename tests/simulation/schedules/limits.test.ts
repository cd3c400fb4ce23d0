import { expect, test } from 'vitest';
import { numbers } from '../../conformance/on-kafka/stage.ts';
import { topic, withSchedules } from './schedule-stage.ts';

const hour = { delayMs: 3_600_000 };
const withAcls = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': true,
};

test('a delivery needs Write, a list needs Read, and no ACL opens the internal topic', () =>
  withSchedules({ brokerConfig: withAcls }, async ({ cluster, client, admin, producer, values, pause }) => {
    const acl = (name: string, operation: 'all' | 'read' | 'write', permissionType: 'allow' | 'deny') =>
      ({
        pattern: { type: 'topic', name },
        entry: { principal: 'User:ANONYMOUS', operation, permissionType },
      }) as const;
    await producer.schedule({ topic, value: 'v' }, { id: 'a', delayMs: 5_000 });
    await admin
      .createAcls([acl('*', 'all', 'allow'), acl(topic, 'write', 'deny'), acl(topic, 'read', 'deny')])
      .orThrow();
    cluster.losePowerOfAll();
    await cluster.powerOnAll();
    await pause(10_000);
    expect(await admin.listScheduledTopics()).toMatchObject([{ lost: 1, lossCause: expect.stringContaining('Write') }]);
    expect(await values()).toEqual([]);
    const denied = { name: 'TopicAuthorizationError' };
    await expect(producer.schedule({ topic, value: 'v' }, hour)).rejects.toMatchObject(denied);
    await expect(admin.listScheduled(topic)).rejects.toMatchObject(denied);
    const consumer = client.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign([{ topic: '__naru_schedules', partition: 0 }]);
    await expect(consumer.poll(5_000)).rejects.toMatchObject(denied);
    await admin.deleteAcls([acl(topic, 'write', 'deny')]).orThrow();
    await admin.sendScheduled(topic, ['a']).orThrow();
    await pause(1_000);
    expect(await values()).toEqual(['v']);
  }));

test('calls and repeated occurrences keep to the quota, and delay no other client', () =>
  withSchedules({}, async ({ client, admin, producer, values, pause, nowMs }) => {
    await admin.alterClientQuotas([{ entity: { clientId: 'greedy' }, set: { producer_byte_rate: 10_000 } }]).orThrow();
    const greedy = client.producer({ clientId: 'greedy' });
    const large = { topic, key: Buffer.alloc(10_000), value: 'large' };
    const startMs = nowMs();
    for (const _ of numbers(40)) await greedy.schedule(large, hour);
    expect(nowMs() - startMs).toBeGreaterThan(25_000);
    await greedy.schedule(large, { id: 'large', everyMs: 100 });
    await producer.schedule({ topic, value: 'tick' }, { id: 'tick', everyMs: 1_000 });
    await pause(30_500);
    const { large: limited = [], tick } = Object.groupBy(await values(), String);
    expect([Math.round(limited.length / 10), tick?.length]).toEqual([3, 30]);
  }));

test('a full memory refuses new records until others are cancelled', () =>
  withSchedules({ brokerConfig: { 'memory.budget.bytes': 1_000_000 } }, async ({ admin, producer, pause }) => {
    const put = (id: string) => producer.schedule({ topic, value: 'v' }, { id, ...hour });
    const results = await Promise.allSettled(numbers(8_000).map(put));
    expect(results.at(-1)).toMatchObject({ reason: { name: 'ThrottlingQuotaExceededError', outcome: 'definite' } });
    const { length: waiting } = results.filter(({ status }) => status === 'fulfilled');
    expect(await admin.listScheduledTopics()).toMatchObject([{ waiting }]);
    expect(await put('0')).toMatchObject({ replaced: true });
    await admin.cancelScheduled(topic, numbers(2_000)).orThrow();
    await pause(1_000);
    await Promise.all(numbers(1_000, 8_000).map(put));
  }));

test('the largest record can repeat, and is found after compaction and a restart', () =>
  withSchedules({}, async ({ cluster, client, admin, configure, values, pause }) => {
    await configure({ 'max.message.bytes': '20000000' });
    const producer = client.producer({ maxRequestSize: 20_000_000 });
    const put = (bytes: number) =>
      producer.schedule({ topic, key: Buffer.alloc(bytes), value: 'v' }, { id: 'a', everyMs: 60_000 });
    await expect(put(8 << 20)).rejects.toThrow('8 MiB');
    const resource = { type: 'topic', name: '__naru_schedules' } as const;
    await admin.incrementalAlterConfigs([{ resource, set: { 'segment.ms': 1_000 } }]).orThrow();
    await put((8 << 20) - 200);
    await pause(65_000);
    await producer.cancelScheduled(topic, 'rolls the segment');
    await pause(40_000);
    expect(
      Math.max(...cluster.broker(1).schedules.shards.active.map(({ partition }) => partition.log.sizeBytes)),
    ).toBeLessThan(9 << 20);
    cluster.losePowerOfAll();
    await cluster.powerOnAll();
    await pause(30_000);
    expect(await values()).toEqual(['v', 'v']);
  }));

test('internal topics that began on one broker get their replicas when others join', () =>
  withSchedules({ brokers: 3 }, async ({ cluster, client, admin, producer, pause }) => {
    await admin.deleteTopics([topic]).orThrow();
    for (const id of [2, 3]) cluster.crashBroker(id);
    await pause(10_000);
    for (const id of [2, 3]) await admin.unregisterBroker(id);
    await admin.createTopics([{ name: topic, replicationFactor: 1 }]).orThrow();
    await producer.schedule({ topic, value: 'v' }, hour);
    await client.producer({ transactionalId: 't' }).initTransactions();
    const counts = () => ['__naru_schedules', '__transaction_state'].map((name) => cluster.isrOf(name, 2).length);
    expect(counts()).toEqual([1, 1]);
    for (const id of [2, 3]) cluster.restartLater(id);
    await pause(20_000);
    expect(counts()).toEqual([3, 3]);
  }));
