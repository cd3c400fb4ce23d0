import { expect, onTestFinished, test, vi } from 'vitest';
import { Alteration } from '../../../services/broker/src/schedules/alteration.ts';
import { ScheduleShard } from '../../../services/broker/src/schedules/schedule-shard.ts';
import { numbers } from '../../conformance/on-kafka/stage.ts';
import { type ScheduleStage, topic, withSchedules } from './schedule-stage.ts';

const dayMs = 86_400_000;
const conditionsOf = ({ brokers }: ScheduleStage['cluster']) =>
  JSON.stringify(brokers.map(({ consoleParts }) => consoleParts.conditions.report()));

function setClocks({ cluster }: ScheduleStage, offsetMs: number): void {
  for (const name of ['c1', ...cluster.brokerIds.map((id) => `b${id}`)]) cluster.node(name).setWallOffset(offsetMs);
}

/** Makes the writes of the coordinators fail while `isRefused` holds. */
function refuseAppends(isRefused: (records: Parameters<ScheduleShard['append']>[0]) => boolean): void {
  const { append } = ScheduleShard.prototype;
  const spy = vi.spyOn(ScheduleShard.prototype, 'append').mockImplementation(function (this: ScheduleShard, records) {
    return !isRefused(records) && append.call(this, records);
  });
  onTestFinished(() => spy.mockRestore());
}

test('a delivery whose end was not stored is not repeated by a failover, or by a restart a month later', () =>
  withSchedules({ brokers: 3 }, async (stage) => {
    const { cluster, producer, values, pause, coordinatorId } = stage;
    let isRefused = true;
    refuseAppends(([first]) => isRefused && first?.kind === 'delivery');
    await producer.schedule({ topic, value: 'first' }, { delayMs: 0 });
    await producer.schedule({ topic, value: 'second' }, { delayMs: 1_000 });
    await producer.schedule({ topic, value: 'next year' }, { delayMs: 400 * dayMs });
    await pause(2_000);
    cluster.crashBroker(coordinatorId());
    await pause(15_000);
    expect(await values()).toEqual(['first']);
    await stage.configure({ 'retention.ms': '-1' });
    cluster.losePowerOfAll();
    setClocks(stage, 30 * dayMs);
    await cluster.powerOnAll();
    await pause(20_000);
    isRefused = false;
    await pause(3_000);
    expect(await values()).toEqual(['first', 'second']);
    setClocks(stage, 400 * dayMs);
    await pause(5_000);
    expect(await values()).toEqual(['first', 'second', 'next year']);
  }));

test('a request that is repeated after a restart gets its first results, and schedules nothing twice', () =>
  withSchedules({}, async ({ cluster, producer, values, pause }) => {
    await producer.schedule({ topic, value: 'cancelled' }, { id: 'c', delayMs: 60_000 });
    const { run } = Alteration.prototype;
    const spy = vi.spyOn(Alteration.prototype, 'run').mockImplementationOnce(function (this: Alteration) {
      return run.call(this).then(() => new Promise(() => {}));
    });
    onTestFinished(() => spy.mockRestore());
    let batchesCount = 0;
    refuseAppends((records) => records.at(-1)?.kind === 'receipt' && ++batchesCount === 2);
    const key = Buffer.alloc(1_000);
    const cancelled = producer.cancelScheduled(topic, 'c');
    const stored = Promise.all(numbers(40).map((value) => producer.schedule({ topic, key, value }, { delayMs: 0 })));
    await pause(3_000);
    expect(await values()).toEqual(numbers(15));
    cluster.losePowerOfAll();
    await cluster.powerOnAll();
    expect([await cancelled, (await stored).some(({ replaced }) => replaced)]).toEqual([true, false]);
    await pause(60_000);
    expect(await values()).toEqual(numbers(40));
  }));

test.each([1, 2])(
  'a partition with %i replicas that is unavailable delays only its records, and gets one occurrence',
  (count) =>
    withSchedules({ brokers: 3 }, async ({ cluster, admin, producer, values, delivered, pause, coordinatorId }) => {
      await producer.cancelScheduled(topic, 'none');
      const [down, other] = cluster.brokerIds.filter((id) => id !== coordinatorId()) as [number, number];
      await admin.deleteTopics([topic]).orThrow();
      await pause(1_000);
      const assignments = [[down, other].slice(0, count), [other, coordinatorId()].slice(0, count)];
      await admin
        .createTopics([{ name: topic, assignments, configs: { 'min.insync.replicas': String(count) } }])
        .orThrow();
      cluster.crashBroker(down);
      await pause(10_000);
      const { dueAt } = await producer.schedule({ topic, partition: 0, value: 'tick' }, { id: 't', everyMs: 20_000 });
      await producer.schedule({ topic, partition: 0, value: 'cancelled' }, { id: 'c', delayMs: 21_000 });
      await producer.schedule({ topic, partition: 1, value: 'other' }, { delayMs: 22_000 });
      await pause(61_000);
      expect(await values(1)).toEqual(['other']);
      expect(await admin.listScheduledTopics()).toMatchObject([
        { overdue: 2, obstacle: expect.stringMatching(/^partition 0/) },
      ]);
      expect(conditionsOf(cluster)).toContain('2 scheduled records of jobs are overdue');
      expect(await producer.cancelScheduled(topic, 'c')).toBe(true);
      cluster.restartLater(down);
      await pause(22_000);
      expect((await delivered()).map(({ dueMs }) => dueMs - dueAt)).toEqual([0, 60_000]);
      expect((await delivered())[0]?.timestampMs).toBeGreaterThan(dueAt + 40_000);
      expect(await admin.listScheduledTopics()).toMatchObject([{ overdue: 0 }]);
    }),
);

test.each([365 * dayMs, -365 * dayMs, 8_000, -8_000])(
  'a coordinator whose clock is wrong by %i ms is not early',
  (offsetMs) =>
    withSchedules({ brokers: 3 }, async ({ cluster, producer, values, pause, coordinatorId, nowMs }) => {
      const at = nowMs() + 15_000;
      await producer.schedule({ topic, value: 'before' }, { at });
      cluster.node(`b${coordinatorId()}`).setWallOffset(offsetMs);
      await producer.schedule({ topic, value: 'after' }, { delayMs: 15_000 });
      await pause(at - nowMs() - 1);
      expect(await values()).toEqual([]);
      await pause(300);
      expect(await values()).toContain('before');
      await pause(10_000);
      expect(await values()).toEqual(['before', 'after']);
    }),
);

test('refused records are reported and can be sent again, and a recreated topic receives nothing', () =>
  withSchedules({}, async (stage) => {
    const { cluster, admin, producer, values, pause } = stage;
    const key = Buffer.alloc(2_000);
    for (const id of ['a', 'b']) await producer.schedule({ topic, key, value: id }, { id, delayMs: 2_000 });
    await producer.schedule({ topic, key, value: 'tick' }, { id: 'tick', everyMs: 3_000 });
    await producer.schedule({ topic, value: 'small' }, { delayMs: 3_000 });
    await stage.configure({ 'max.message.bytes': '1000' });
    await pause(4_000);
    const failure = expect.stringContaining('max.message.bytes');
    expect(await admin.listScheduled(topic)).toMatchObject(['a', 'b', 'tick'].map((id) => ({ id, failure })));
    expect(await admin.listScheduledTopics()).toMatchObject([{ waiting: 1, lost: 3, lossCause: failure }]);
    await stage.configure({ 'max.message.bytes': '9000' });
    await admin.sendScheduled(topic, ['a']).orThrow();
    await pause(3_000);
    expect(await values()).toEqual(['small', 'a', 'tick']);
    setClocks(stage, 8 * dayMs);
    await pause(5_000);
    expect(await admin.listScheduled(topic)).toMatchObject([{ id: 'tick', failure: undefined }]);

    await Promise.all(numbers(700).map((value) => producer.schedule({ topic, value }, { delayMs: 1_000 })));
    await admin.deleteTopics([topic]).orThrow();
    await admin.createTopics([{ name: topic, partitions: 1, replicationFactor: 1 }]).orThrow();
    await pause(5_000);
    cluster.losePowerOfAll();
    await cluster.powerOnAll();
    expect(await admin.listScheduledTopics()).toMatchObject([{ waiting: 0, lost: 701 }]);
    expect(conditionsOf(cluster)).toContain('701 scheduled records of jobs are lost');
    await admin.clearScheduledLosses(topic);
    expect([await values(), await admin.listScheduledTopics()]).toEqual([[], []]);
    await pause(16 * 60_000);
    expect(cluster.broker(1).schedules.shards.active.map(({ tables, bytes }) => tables.size + bytes)).toEqual([
      0, 0, 0,
    ]);
  }));

test.each([-dayMs, -20_000])('a delay is not shortened while one of only two clocks is wrong by %i ms', (offsetMs) =>
  withSchedules({}, async ({ cluster, producer, values, pause, nowMs }) => {
    await producer.schedule({ topic, value: 'cancelled' }, { id: 'c', delayMs: dayMs });
    cluster.crashBroker(1);
    cluster.node('b1').setWallOffset(offsetMs);
    cluster.restartLater(1);
    expect(await producer.cancelScheduled(topic, 'c')).toBe(true);
    const dueMs = nowMs() + 30_000;
    const scheduled = producer.schedule({ topic, value: 'v' }, { delayMs: 30_000 });
    await pause(3_000);
    cluster.node('b1').setWallOffset(0);
    await scheduled;
    await pause(dueMs - nowMs() - 100);
    expect(await values()).toEqual([]);
    await pause(10_000);
    expect(await values()).toEqual(['v']);
  }),
);
