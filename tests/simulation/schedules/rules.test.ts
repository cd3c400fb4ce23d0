import { describe, expect, test } from 'vitest';
import { type ScheduleStage, topic, withSchedules } from './schedule-stage.ts';

const [hourMs, dayMs] = [3_600_000, 86_400_000];
const record = { topic, value: 'job' };

test.each([{ cron: '0 9 * * *' }, { everyMs: 30 * dayMs }])('only reschedule moves the rule %j', (rule) =>
  withSchedules({}, async ({ producer, nowMs, pause, values }) => {
    const declare = (options: object) => producer.schedule(record, { id: 'a', ...rule, ...options });
    const [soonMs, laterMs] = [nowMs() + 5_000, nowMs() + 150 * dayMs];
    const first = await declare({ at: soonMs });
    expect(await declare({ at: soonMs })).toEqual({ ...first, replaced: true });
    const warnings = [expect.stringMatching(/'at' was not applied.*reschedule: true/)];
    expect(await declare({ at: laterMs })).toEqual({ ...first, replaced: true, timeIgnored: true, warnings });
    const moved = await declare({ at: laterMs, reschedule: true });
    expect(Math.floor((moved.dueAt - laterMs) / dayMs)).toBe(0);
    for (const options of [{ at: laterMs }, { delayMs: 0 }, {}]) expect(await declare(options)).toEqual(moved);
    await pause(10_000);
    expect(await values()).toEqual([]);
  }),
);

test('the same past start never gives a warning, also while the rule is being delivered', () =>
  withSchedules({}, async ({ producer, nowMs }) => {
    const options = { id: 'a', everyMs: 100, at: nowMs() - 1_234 };
    for (let i = 0; i < 200; i++) expect((await producer.schedule(record, options)).warnings).toBeUndefined();
  }));

test('a rule of another dialect is refused, with the spelling that has the intended time', () =>
  withSchedules({}, async ({ producer }) => {
    const at = Date.parse('2040-07-01T00:00:01Z');
    const declare = (rule: object) => producer.schedule(record, { id: 'a', at, reschedule: true, ...rule });
    // The first of July 2040 is a Sunday.
    for (const [rule, meaning, intended] of [
      [{ cron: '0 12 * * ? *' }, 'minute 12 of every hour', '01T12:00'],
      [{ cron: '0/15 * * * ? *' }, 'second 0/15', '01T00:15'],
      [{ cron: '0 12 ? * 2 *' }, 'every hour', '02T12:00'],
      [{ cron: '0 15 10 ? * 2-6' }, 'TUE-SAT', '02T10:15'],
      [{ cron: '0 15 10 ? * 6#3' }, 'SAT#3', '20T10:15'],
      [{ cron: '0 15 10 ? * 6L' }, 'SATL', '27T10:15'],
      [{ cron: '0 0 */1 * 2' }, 'either', '03T00:00'],
      [{ cron: '0 9 * * *', timeZone: 'bst' }, 'Asia/Dhaka', '01T08:00'],
      [{ cron: '0 9 * * *', timeZone: 'EST' }, 'no summer time', '01T13:00'],
      [{ cron: '0 9 * * *', timeZone: 'PST' }, 'America/Los_Angeles', '01T16:00'],
    ] as const) {
      const refusal = await declare(rule).catch((error) => error);
      expect(refusal).toMatchObject({ name: 'TypeError', message: expect.stringContaining(meaning) });
      const spelling = /write '(.*?)'/.exec(refusal.message)?.[1];
      const again = await declare('timeZone' in rule ? { ...rule, timeZone: spelling } : { cron: spelling });
      expect([new Date(again.dueAt), again.warnings]).toEqual([new Date(`2040-07-${intended}Z`), undefined]);
    }
    for (const cron of ['@daily', '0 0 1-7 * +MON', '0 0 * * FRI#L', '0 0 15W * *', '0 0 12 * * ?', '0 0 0 ? * 0'])
      expect((await declare({ cron, timeZone: 'CET' })).warnings).toBeUndefined();
  }));

describe('wrong clocks', () => {
  async function setClocks({ cluster, pause }: ScheduleStage, offsetMs: number): Promise<void> {
    for (const name of ['c1', 'b1']) cluster.node(name).setWallOffset(offsetMs);
    await pause(20_000);
  }

  async function dueTimes({ admin }: ScheduleStage): Promise<Record<string, number>> {
    return Object.fromEntries((await admin.listScheduled(topic)).map(({ id, dueAt }) => [id, dueAt]));
  }

  test('rules resume after the clocks have been a month ahead, and a later start stays', () =>
    withSchedules({}, async (stage) => {
      const { producer, nowMs, pause, values } = stage;
      await producer.schedule(record, { id: 'daily', cron: '0 9 * * *' });
      await producer.schedule(record, { id: 'next week', everyMs: hourMs, at: nowMs() + 7 * dayMs });
      await producer.schedule(record, { id: 'next year', everyMs: hourMs, at: nowMs() + 365 * dayMs });
      const before = await dueTimes(stage);
      await setClocks(stage, 30 * dayMs);
      await producer.schedule({ topic, value: 'often' }, { id: 'often', everyMs: 5_000, delayMs: 0 });
      expect((await dueTimes(stage)).daily).toBeGreaterThan(nowMs() + 30 * dayMs);
      await setClocks(stage, 0);
      expect(await dueTimes(stage)).toMatchObject(before);
      // The count begins between two occurrences.
      await pause(2_500);
      const count = (await values()).length;
      await pause(10_000);
      expect((await values()).slice(count)).toEqual(['often', 'often']);
    }));

  test('a rule resumes after the cluster has run for a moment with a wrong clock', () =>
    withSchedules({}, async ({ cluster, producer, pause, values }) => {
      await producer.schedule(record, { id: 'a', everyMs: 5_000 });
      const counts: number[] = [];
      for (const offsetMs of [30 * dayMs, 0]) {
        cluster.losePowerOfAll();
        for (const name of ['c1', 'b1']) cluster.node(name).setWallOffset(offsetMs);
        await cluster.powerOnAll();
        await pause(20_000);
        counts.push((await values()).length - (counts[0] ?? 0));
      }
      expect(Math.min(...counts)).toBeGreaterThanOrEqual(2);
    }));

  test.each([hourMs, 400 * dayMs])('clocks that are %d ms behind for a while repeat nothing', (behindMs) =>
    withSchedules({}, async (stage) => {
      await stage.producer.schedule(record, { id: 'monthly', everyMs: 30 * dayMs, delayMs: 0 });
      await stage.producer.schedule(record, { id: 'daily', cron: '0 9 * * *' });
      await stage.pause(2_000);
      const before = await dueTimes(stage);
      await setClocks(stage, -behindMs);
      await setClocks(stage, 0);
      expect([await dueTimes(stage), await stage.values()]).toEqual([before, ['job']]);
    }),
  );
});

test.each([false, true])('a worker returns to a pile of occurrences (skipSuperseded: %s)', (skipSuperseded) =>
  withSchedules({}, async ({ client, producer, pause }) => {
    await producer.schedule({ topic, value: 'once' }, { delayMs: 0 });
    await producer.schedule(record, { id: 'a', everyMs: 5_000, delayMs: 10 });
    await pause(20_200);
    const ran: string[] = [];
    const worker = client.worker({ groupId: 'g', topics: [topic], skipSuperseded }, ({ value }) => {
      ran.push(String(value));
    });
    await pause(4_000);
    expect(ran).toEqual(['once', ...Array(skipSuperseded ? 1 : 5).fill('job')]);
    expect(worker.health().skippedJobs).toBe(skipSuperseded ? 4 : undefined);
    await worker.close();
  }),
);
