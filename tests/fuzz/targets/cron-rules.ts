import assert from 'node:assert';
import { firstDueMs, nextOccurrence } from '../../../services/broker/src/schedules/core/recurrence.ts';
import { type FuzzTarget, textSeeds } from '../target.ts';

/** Berlin repeats the hour that ends ten minutes later. */
const nowMs = Date.parse('2027-10-31T00:50Z');

/** A cron expression and, after a NUL, its time zone. An accepted rule must advance, or it would repeat forever. */
export const target: FuzzTarget = {
  seeds: textSeeds(
    '*/20 2 * * *\0Europe/Berlin',
    '0/15 5,35 6-18/2 ? JAN-NOV MON-FRI\0Australia/Lord_Howe',
    '0 0 L 2 *',
    '0 0 15W * *',
    '0 0 0 * * 5#2 2030',
    '@weekly\0America/Santiago',
  ),
  bytesMax: 600,
  check: (input) => {
    const [cron = '', timeZone = ''] = input.toString().split('\0');
    const recurrence = { everyMs: 0, cron, timeZone };
    const firstMs = firstDueMs({ partition: 0, content: undefined, recurrence }, nowMs);
    if (typeof firstMs !== 'number') return false;
    assert(Number.isSafeInteger(firstMs) && firstMs > nowMs, `the first time is ${firstMs}`);
    const nextMs = nextOccurrence(recurrence, firstMs, firstMs);
    assert(nextMs === undefined || nextMs > firstMs, `${nextMs} follows ${firstMs}`);
    return true;
  },
};
