import { partitionForKey, serdes } from '@naru/client';
import { expect, test } from 'vitest';
import { numbers } from '../../conformance/on-kafka/stage.ts';
import { stageOf } from '../sdk/sdk-stage.ts';
import { topic, withSchedules } from './schedule-stage.ts';

const hour = { delayMs: 3_600_000 };

test('a record arrives at its time, serialized and partitioned like any other', () =>
  withSchedules({}, async ({ client, admin, cluster, delivered, pause, nowMs }) => {
    await admin.createPartitions([{ topic, count: 5 }]).orThrow();
    expect([await admin.listScheduledTopics(), await admin.listScheduled(topic)]).toEqual([[], []]);
    expect(cluster.broker(1).publisher.image.topics.size).toBe(1);
    const [dueAt, partition] = [nowMs() + 5_000, partitionForKey(Buffer.from('k'), 5)];
    const producer = client.producer({ value: serdes.json() });
    const record = { topic, key: 'k', value: { n: 1 }, headers: { own: 'x', 'schedule.id': 'earlier' } };
    const result = producer.schedule(record, { id: 'a/ü', at: new Date(dueAt) });
    await producer.close();
    expect(await result).toEqual({ topic, partition, id: 'a/ü', dueAt, replaced: false });
    await pause(dueAt - nowMs() - 1);
    expect(await delivered(partition)).toEqual([]);
    await pause(200);
    const headers = [
      ['own', 'x'],
      ['schedule.id', 'a/ü'],
      ['schedule.due', String(dueAt)],
    ];
    expect(await delivered(partition)).toMatchObject([{ key: 'k', value: '{"n":1}', headers }]);
    expect(await admin.listScheduledTopics()).toEqual([]);
  }));

test('concurrent calls take effect in their order, and say whether they came in time', () =>
  withSchedules({}, async ({ producer, values, pause }) => {
    const put = (id: string, value: string | null) =>
      producer.schedule({ topic, value }, { id, delayMs: 1_000 }).then(({ replaced }) => replaced);
    const cancel = (id: string) => producer.cancelScheduled(topic, id);
    const results = await Promise.all([
      put('a', '1'),
      put('a', ''),
      put('b', '3'),
      cancel('b'),
      cancel('b'),
      put('c', null),
    ]);
    expect(results).toEqual([false, true, false, true, false, false]);
    await pause(2_000);
    expect([await cancel('a'), await put('c', '4')]).toEqual([false, false]);
    expect(await values()).toEqual(['', null]);
  }));

test('more records than a request, a page or a delivery holds are listed and delivered in order', () =>
  withSchedules({}, async ({ admin, producer, values, pause, nowMs }) => {
    await admin.createPartitions([{ topic, count: 2 }]).orThrow();
    const startMs = nowMs() + 20_000;
    const timeOf = (id: string) => startMs + (Number(id) % 2) + (Number(id) % 7 === 0 ? 2 : 0);
    await Promise.all(
      numbers(2_500).map((id) =>
        producer.schedule({ topic, partition: Number(id) % 2, value: id }, { id, at: timeOf(id) }),
      ),
    );
    const sorted = numbers(2_500).sort((a, b) => timeOf(a) - timeOf(b));
    const page = await admin.listScheduled(topic, { limit: 7 });
    const rest = await admin.listScheduled(topic, { after: page.at(-1), limit: 9_999 });
    expect([...page, ...rest].map(({ value }) => String(value))).toEqual(sorted);
    expect(await admin.listScheduledTopics()).toMatchObject([
      { topic, waiting: 2_500, overdue: 0, nextDueAt: startMs },
    ]);
    await admin.sendScheduled(topic, sorted.slice(0, 40)).orThrow();
    await pause(500);
    expect(await values()).toEqual(sorted.slice(0, 40));
    await pause(21_000);
    expect(await values()).toEqual(sorted.filter((id) => Number(id) % 2 === 0));
  }));

test('neither a second declaration nor an additional occurrence shifts a rule', () =>
  withSchedules({}, async ({ client, admin, producer, delivered, pause }) => {
    const declare = (value: string, everyMs = 10_000) =>
      client.producer().schedule({ topic, value }, { id: 'r', everyMs });
    const { dueAt } = await declare('old');
    await pause(13_000);
    expect(await declare('new')).toMatchObject({ dueAt: dueAt + 10_000, replaced: true });
    expect(await admin.sendScheduled(topic, ['r', 'none']).settled()).toMatchObject([
      { wasWaiting: true },
      { wasWaiting: false },
    ]);
    await pause(10_000);
    const seconds = async () =>
      (await delivered()).map(({ value, dueMs }) => `${value} ${Math.floor((dueMs - dueAt) / 1_000)}`);
    await declare('fast', 2_000);
    await pause(2_500);
    expect(await producer.cancelScheduled(topic, 'r')).toBe(true);
    await pause(20_000);
    expect(await seconds()).toEqual(['old 0', 'new 3', 'new 10', 'fast 15']);
  }));

test('wrong input fails quickly with a typed error, and spares the other records of its request', () =>
  withSchedules({}, async ({ client, admin, producer, cluster, nowMs }) => {
    const configs = { 'cleanup.policy': 'compact', 'max.message.bytes': '1000' };
    await admin.createTopics([{ name: 'small', replicationFactor: 1, configs }]).orThrow();
    const startMs = nowMs();
    const one = (record: object, options: object = hour, by = producer) =>
      by.schedule({ topic, value: 'v', ...record }, options);
    const cases = {
      stored: [one({}), one({}, { delayMs: 400 * 86_400_000 })],
      TypeError: [
        one({}, {}),
        one({}, { delay: 1 }),
        one({}, { everyMs: 1_000 }),
        one({}, { at: new Date('x') }),
        one({}, { delayMs: '1' }),
        one({}, { ...hour, id: 7 }),
        one({ timestamp: 1 }),
      ],
      InvalidConfigError: [one({}, { id: 'a', cron: 'often' }), one({}, { id: 'b', cron: '@daily', timeZone: 'Mars' })],
      UnknownTopicOrPartitionError: [
        ...numbers(5).map(() => one({ topic: 'typo' })),
        one({ partition: 1 }),
        producer.cancelScheduled('gone', 'a'),
      ],
      InvalidTopicError: [one({ topic: 'a b' }), producer.cancelScheduled('__naru_schedules', 'a')],
      InvalidRecordError: [one({ topic: 'small' })],
      RecordTooLargeError: [
        one({ topic: 'small', key: 'k', value: 'v'.repeat(950) }),
        one({ value: Buffer.alloc(2 << 20) }),
      ],
      IllegalStateError: [one({}, hour, client.producer({ transactionalId: 't' }))],
      UnsupportedVersionError: [one({}, hour, stageOf('kafka', cluster).client.producer())],
    };
    const named = Object.entries(cases).flatMap(([name, calls]) => calls.map((call) => ({ name, call })));
    const names = await Promise.all(
      named.map(({ call }) =>
        call.then(
          () => 'stored',
          (error) => error.name,
        ),
      ),
    );
    expect(names).toEqual(named.map(({ name }) => name));
    expect(nowMs() - startMs).toBeLessThan(3_000);
    expect(await admin.listScheduledTopics()).toMatchObject([{ topic, waiting: 2 }]);
  }));
