import { expect, test } from 'vitest';
import { deletedEnd, reasonToRemove } from './removal-rules.ts';

test('row 58: only a recorded removal that is newer than the log deletes a replica', () => {
  const log = { isTopicDeleted: false, removedInEpoch: undefined, lastEpoch: 4, isEmpty: false };
  expect(reasonToRemove(log)).toBeUndefined();
  expect(reasonToRemove({ ...log, removedInEpoch: 4 })).toBeUndefined();
  expect(reasonToRemove({ ...log, removedInEpoch: 5 })).toMatch('reassignment');
  expect(reasonToRemove({ ...log, isEmpty: true })).toMatch('empty');
});

test.each([
  ['up to its offset', { 3: 0, 4: 8 }, 20, 10],
  ['up to the end of a shorter log', { 3: 0 }, 6, 6],
  ['no record of a later epoch', { 3: 0, 5: 6 }, 20, 6],
  ['nothing in a log of later epochs', { 5: 0 }, 20, 0],
  ['the records whose epochs the log has deleted', { 5: 10 }, 20, 10],
])('row 78: the deletion by a leader covers %s', (_, starts, logEndOffset, expected) => {
  const entries = Object.entries<number>(starts).map(([epoch, startOffset]) => ({ epoch: Number(epoch), startOffset }));
  const log = { logStartOffset: 0, logEndOffset, leaderEpochs: { entries } };
  expect(deletedEnd({ offset: 10, epoch: 4 }, log)).toBe(expected);
});
