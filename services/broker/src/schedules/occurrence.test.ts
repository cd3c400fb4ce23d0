import { expect, test } from 'vitest';
import type { LogConfig } from '../log/log-config.ts';
import type { Entry } from './core/schedule-index.ts';
import type { Schedule } from './core/stored-records.ts';
import { occurrenceOf } from './occurrence.ts';

const config = {
  'max.message.bytes': 1_000,
  'segment.bytes': 1_000,
  'cleanup.policy': ['delete'],
} as unknown as LogConfig;
const timeOf = (text: string): number => Date.parse(`2027-${text}Z`);

/** Takes the stored record at `takenMs`, and its successors when that delivery has arrived at `sentMs`. */
function deliver(cron: string, dueMs: number, takenMs: number, sentMs: number): { count: number; nextMs: number } {
  const recurrence = { everyMs: 0, cron, timeZone: 'Europe/Berlin' };
  let stored = { dueMs, recurrence, content: { headers: [] } } as unknown as Schedule;
  let count = 0;
  for (let nowMs = takenMs; stored.dueMs <= nowMs; nowMs = sentMs) {
    const previous = nowMs > takenMs ? { ids: new Set(['job']), sentMs } : undefined;
    const circumstances = { nowMs, config, mayWrite: () => true, previous };
    const { record, rest } = occurrenceOf({} as Entry, { id: 'job', stored }, circumstances);
    if (record !== undefined) count++;
    stored = rest as Schedule;
  }
  return { count, nextMs: stored.dueMs };
}

test.each([
  ['03-28T01:00:01', 4],
  ['03-28T01:09', 4],
  ['03-28T01:11', 1],
])('the four times of a skipped hour that wait for the coordinator or the target until %s give %i', (end, count) => {
  const [dueMs, endMs] = [timeOf('03-28T01:00'), timeOf(end)];
  for (const takenMs of [dueMs, endMs])
    expect(deliver('0-45/15 2 * * *', dueMs, takenMs, endMs)).toEqual({ count, nextMs: timeOf('03-29T00:00') });
});

test('other times that a short outage has missed give one record', () => {
  const [dueMs, endMs] = [timeOf('03-27T01:00'), timeOf('03-27T01:05')];
  for (const takenMs of [dueMs, endMs]) expect(deliver('0-3 2 * * *', dueMs, takenMs, endMs).count).toBe(1);
});

test.each([
  ['0,30 2 * * *', '10-31T01:00', 1, '11-01T01:00'],
  ['0 2,14 * * *', '03-28T12:00', 1, '03-29T00:00'],
  ['0 2,3 * * *', '03-28T01:00', 2, '03-29T00:00'],
])('%s continues from the time %s, which release 0.6.0 has stored', (cron, due, count, next) => {
  const dueMs = timeOf(due);
  expect(deliver(cron, dueMs, dueMs + 5, dueMs + 5)).toEqual({ count, nextMs: timeOf(next) });
});
