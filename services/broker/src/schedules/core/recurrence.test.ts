import { expect, test } from 'vitest';
import { firstDueMs, nextOccurrence } from './recurrence.ts';

const nowMs = Date.parse('2027-01-01T00:00Z');
const first = (timing: object, rule?: object) =>
  firstDueMs(
    {
      partition: 0,
      content: undefined,
      recurrence: rule && { everyMs: 0, cron: '', timeZone: '', ...rule },
      ...timing,
    },
    nowMs,
  );

// Berlin changes its offset at 01:00 UTC on both days.
test.each([
  ['30 2 * * *', '03-27T12:00', '03-28T01:00 03-29T00:30'],
  ['30 2 * * *', '10-30T12:00', '10-31T00:30 11-01T01:30'],
  ['30 2 * * *', '10-31T01:10', '11-01T01:30'],
  ['*/30 * * * *', '03-28T00:10', '03-28T00:30 03-28T01:00 03-28T01:30'],
  ['*/30 * * * *', '10-31T00:10', '10-31T00:30 10-31T01:00 10-31T01:30 10-31T02:00'],
  ['0 * * * *', '10-30T23:10', '10-31T00:00 10-31T01:00 10-31T02:00'],
  ['0/20 6 * * MON-FRI', '01-01T05:30', '01-01T05:40 01-04T05:00'],
])('%s in Berlin after %s', (cron, start, expected) => {
  let timeMs = Date.parse(`2027-${start}Z`);
  for (const time of expected.split(' ')) {
    timeMs = nextOccurrence({ everyMs: 0, cron, timeZone: 'Europe/Berlin' }, timeMs, timeMs) as number;
    expect(new Date(timeMs).toISOString()).toBe(`2027-${time}:00.000Z`);
  }
});

test.each(['America/Santiago', 'Australia/Lord_Howe', 'America/New_York'])(
  'a daily rule in %s has each day once',
  (timeZone) => {
    const format = new Intl.DateTimeFormat('sv', { timeZone });
    for (const cron of ['15 0 * * *', '45 1 * * *', '15 2 * * *', '30 23 * * *']) {
      let timeMs = nowMs;
      const days = Array.from({ length: 365 }, () => {
        timeMs = nextOccurrence({ everyMs: 0, cron, timeZone }, timeMs, timeMs + 7) as number;
        return Date.parse(format.format(timeMs)) / 86_400_000;
      });
      expect(days).toEqual(days.map((_, i) => (days[0] as number) + i));
    }
  },
);

test('a rule begins at its start, and a past start sets only the phase', () => {
  expect(first({}, { everyMs: 1_000 })).toBe(nowMs + 1_000);
  expect(first({ delayMs: 0 }, { everyMs: 1_000 })).toBe(nowMs);
  expect(first({ atMs: nowMs - 5_300 }, { everyMs: 1_000 })).toBe(nowMs + 700);
  expect(first({ atMs: nowMs + 7_200_000 }, { cron: '@hourly' })).toBe(nowMs + 7_200_000);
});

test.each([
  [{ atMs: nowMs / 1_000 }, undefined, 'in milliseconds'],
  [{ atMs: nowMs * 1_000 }, undefined, 'in milliseconds'],
  [{ atMs: nowMs, delayMs: 1 }, undefined, 'not both'],
  [{}, { everyMs: 10 }, 'between 100 ms'],
  [{}, { everyMs: 1_000, cron: '@daily' }, 'not both'],
  [{}, { cron: '* *' }, 'is invalid'],
  [{}, { cron: '61 * * * *' }, 'is invalid'],
  [{}, { cron: '0 0 30 2 *' }, 'no future time'],
  [{}, { cron: '2030-01-01T00:00:00' }, 'colon'],
  [{}, { cron: '@daily', timeZone: 'Europe/Berln' }, 'IANA'],
])('%j with %j is refused', (timing, rule, text) => {
  expect(first(timing, rule)).toMatchObject({ error: 'INVALID_CONFIG', message: expect.stringContaining(text) });
});
