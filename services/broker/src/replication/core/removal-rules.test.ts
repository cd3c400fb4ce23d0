import { expect, test } from 'vitest';
import { reasonToRemove } from './removal-rules.ts';

test('row 58: only a recorded removal that is newer than the log deletes a replica', () => {
  const log = { isTopicDeleted: false, removedInEpoch: undefined, lastEpoch: 4, isEmpty: false };
  expect(reasonToRemove(log)).toBeUndefined();
  expect(reasonToRemove({ ...log, removedInEpoch: 4 })).toBeUndefined();
  expect(reasonToRemove({ ...log, removedInEpoch: 5 })).toMatch('reassignment');
  expect(reasonToRemove({ ...log, isEmpty: true })).toMatch('empty');
});
