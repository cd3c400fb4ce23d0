import { ProtocolError } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { type ScheduleRecord, scheduleRecords } from '../../../services/broker/src/schedules/core/stored-records.ts';
import { Timetable } from '../../../services/broker/src/schedules/core/timetable.ts';
import { assertSame } from '../assert-same.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const jobs = { topic: 'jobs', topicId: 'tAUk-tSd' };
const builder = new BatchBuilder({});
builder.append(null, Buffer.from('v'), 1_000);
const schedule = {
  partition: 2,
  dueMs: 1_000,
  content: { key: Buffer.from('k'), value: Buffer.from('v'), headers: [{ name: 'h', value: Buffer.from('1') }] },
  recurrence: { everyMs: 0, cron: '@daily', timeZone: 'UTC' },
  owner: { principal: 'User:a', host: '::1', listener: 'CLIENT', clientId: 'c' },
  failure: '',
};
const records: readonly ScheduleRecord[] = [
  { kind: 'schedule', target: jobs, name: 'a/é', value: schedule },
  { kind: 'schedule', target: jobs, name: 'a', value: { ...schedule, failure: 'denied', expiresMs: 2_000 } },
  { kind: 'schedule', target: jobs, name: 'a', value: null },
  { kind: 'delivery', target: jobs, name: '2', value: { batch: builder.close(), firstDueMs: 1, repeatingIds: ['a'] } },
  { kind: 'receipt', target: jobs, name: 's', value: { sequence: 7, timeMs: 1_000, outcomes: Buffer.from([1, 2]) } },
  { kind: 'losses', target: jobs, name: '', value: { count: 3, lastMs: 1_000, cause: 'denied' } },
];

/** Records of `__naru_schedules`, and their effect on a timetable. The first byte is the length of the key. */
export const target: FuzzTarget = {
  seeds: records.map((record) => {
    const { key, value } = scheduleRecords.encode(record);
    return Buffer.concat([Buffer.from([key.length]), key, value ?? Buffer.alloc(0)]);
  }),
  check: (input) => {
    const valueAt = 1 + (input[0] ?? 0);
    const value = valueAt >= input.length ? null : input.subarray(valueAt);
    const record = decoded(() => scheduleRecords.decode(input.subarray(1, valueAt), value), ProtocolError);
    if (record === undefined) return false;
    const again = scheduleRecords.encode(record);
    assertSame(scheduleRecords.decode(again.key, again.value), record);
    const table = new Timetable(record.target);
    table.apply(record, 0, 0);
    table.describe(2_000);
    table.apply({ ...record, value: null }, 1, 0);
    assertSame(table.isEmpty, true);
    return true;
  },
};
