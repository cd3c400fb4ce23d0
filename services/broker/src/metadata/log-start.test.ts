import { expect, test } from 'vitest';
import { logStartOf } from './log-start.ts';
import { endTiering, recordDeletion, recordOffload } from './partition-change.ts';
import type { PartitionState } from './partition-state.ts';

const upgraded: PartitionState = { leader: -1, leaderEpoch: 0, isr: [], elr: [], controllerEpoch: 1 };
const savedEnd = { offset: 30, epoch: 0 };
const plain = recordDeletion(upgraded, 10);
const tiered = recordOffload(plain, 20, savedEnd);
const restored = { ...upgraded, retainedFrom: 10 };

test.each([
  ['no state', undefined, [0, 0, 0]],
  ['an upgrade', upgraded, [0, 0, 0]],
  ['a deletion', plain, [10, 10, 10]],
  ['an offload', tiered, [10, 20, 30]],
  ['a deletion of remote records', recordDeletion(tiered, 15), [15, 20, 30]],
  ['a deletion beyond the saved records', recordDeletion(tiered, 40), [40, 40, 40]],
  ['the end of tiering', endTiering(tiered, 20), [20, 20, 20]],
  ['a deletion in a restored partition', recordDeletion(restored, 15), [15, 15, Number.POSITIVE_INFINITY]],
  ['an offload of deleted records in a restored partition', recordOffload(restored, 5, savedEnd), [10, 10, 30]],
])('the start of a log after %s', (_, state, expected) => {
  const { retained, local, localMax } = logStartOf(state);
  expect([retained, local, localMax]).toEqual(expected);
});

test('no change takes back a removal, or offloads unsaved records', () => {
  expect(() => recordDeletion(plain, 9)).toThrow('retained start');
  expect(() => recordDeletion(tiered, 9)).toThrow('retained start');
  expect(() => recordDeletion(plain, Number.POSITIVE_INFINITY)).toThrow('is an offset');
  expect(() => recordDeletion(recordDeletion(upgraded, 0), undefined)).toThrow('stays recorded');
  expect(() => recordOffload(tiered, 19, savedEnd)).toThrow('local start');
  expect(() => endTiering(tiered, 19)).toThrow('local start');
  expect(() => recordOffload(tiered, 31, savedEnd)).toThrow('B1');
});
