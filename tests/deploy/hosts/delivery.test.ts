import { expect, test } from 'vitest';
import { type Delivered, type Delivery, faultsOf } from './delivery.ts';

const record = (value: number, partition = 0, offset = value): Delivered => ({
  partition,
  offset,
  value: String(value),
});
const stream = (changes: Partial<Delivery>): Delivery => ({
  acknowledged: new Set(['0', '1', '2']),
  failures: [],
  read: [record(0), record(2, 1), record(1)],
  ...changes,
});

test('the order counts within a partition only', () => {
  expect(faultsOf(stream({}))).toEqual([]);
});

test('a value that was written without an acknowledgement may be there', () => {
  expect(faultsOf(stream({ read: [record(0), record(1), record(2), record(3)] }))).toEqual([]);
});

test.each<[string, Partial<Delivery>, string]>([
  ['a failed write', { failures: ['timeout'] }, '1 failed: timeout'],
  ['a lost value', { read: [record(0), record(2)] }, '1 lost: 1'],
  [
    'a value at two offsets',
    { read: [record(0), record(1), record(2), record(1, 0, 3)] },
    '1 duplicated: 1 (partition 0, offset 3)',
  ],
  ['a wrong order', { read: [record(1), record(0), record(2)] }, '1 reordered: 0 (partition 0, offset 0)'],
  ['no load at all', { acknowledged: new Set() }, 'nothing was acknowledged'],
])('%s is found', (_, changes, fault) => {
  expect(faultsOf(stream(changes))).toEqual([fault]);
});
