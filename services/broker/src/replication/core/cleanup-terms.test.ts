import fc from 'fast-check';
import { expect, test } from 'vitest';
import { agreedTerms, timeBounds } from './cleanup-terms.ts';

const usual = { cleanupPolicy: ['delete'], retentionMs: 500, retentionBytes: -1 };
const wrong = { cleanupPolicy: ['delete', 'compact'], retentionMs: 1, retentionBytes: 1 };

test('row 78: the terms of one broker have no effect, on that broker or on another', () => {
  expect(agreedTerms(wrong, [usual, usual], () => false, true)).toEqual(usual);
  expect(agreedTerms(usual, [wrong, usual], () => false, true)).toEqual(usual);
  expect(agreedTerms(usual, [wrong], () => false, true)).toEqual(usual);
});

test('the settings of a topic need no witness', () => {
  const isRetention = (setting: string): boolean => setting === 'retention.ms';
  expect(agreedTerms(wrong, [usual], () => true, false)).toEqual(wrong);
  expect(agreedTerms(wrong, [], isRetention, true)).toEqual({ ...usual, retentionMs: 1 });
  expect(agreedTerms(usual, [{ ...usual, cleanupPolicy: ['compact'] }], isRetention, true).cleanupPolicy).toEqual([]);
});

test('row 78: the true time is within the bounds despite one wrong clock, and three clocks determine it', () => {
  expect(timeBounds(0, [])).toBeUndefined();
  fc.assert(
    fc.property(fc.integer({ min: 2, max: 7 }), fc.nat(), fc.integer(), (count, index, errorMs) => {
      const [ownMs = 0, ...others] = Array.from({ length: count }, (_, i) => (i === index % count ? errorMs : 0));
      const doubtMs = count === 2 ? errorMs : 0;
      expect(timeBounds(ownMs, others)).toEqual({ earliestMs: Math.min(0, doubtMs), latestMs: Math.max(0, doubtMs) });
    }),
    { seed: 1 },
  );
});
