import { expect, test } from 'vitest';
import { agreedTerms, reasonToRemove } from './removal-rules.ts';

const usual = { wallMs: 1_000, cleanupPolicy: ['delete'], retentionMs: 500, retentionBytes: -1 };
const wrong = { wallMs: 9_000, cleanupPolicy: ['delete', 'compact'], retentionMs: 1, retentionBytes: 1 };

test('row 78: the terms of one broker have no effect, on that broker or on another', () => {
  expect(agreedTerms(wrong, [usual, usual], () => false)).toEqual(usual);
  expect(agreedTerms(usual, [wrong, usual], () => false)).toEqual(usual);
  expect(agreedTerms(usual, [wrong], () => false)).toEqual(usual);
  expect(agreedTerms({ ...usual, wallMs: 0 }, [usual, usual], () => false)).toEqual(usual);
});

test('the settings of a topic need no witness, but its age does', () => {
  expect(agreedTerms(wrong, [usual], () => true)).toEqual({ ...wrong, wallMs: usual.wallMs });
  expect(agreedTerms(wrong, [], () => true)).toEqual({ ...wrong, retentionMs: -1 });
});

test('row 58: only a recorded removal that is newer than the log deletes a replica', () => {
  const log = { isTopicDeleted: false, removedInEpoch: undefined, lastEpoch: 4, isEmpty: false, isWitnessed: false };
  expect(reasonToRemove(log)).toBeUndefined();
  expect(reasonToRemove({ ...log, removedInEpoch: 4 })).toBeUndefined();
  expect(reasonToRemove({ ...log, removedInEpoch: 5 })).toMatch('reassignment');
});
