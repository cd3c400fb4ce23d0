import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeCommitMetadata, encodeCommitMetadata } from './commit-metadata.ts';

test('the text is a version and the time, as in Java', () => {
  expect(encodeCommitMetadata({ partitionTime: 1_000, processors: new Map() })).toBe('AgAAAAAAAAPo');
});

test('what was encoded is decoded', () => {
  const entries = fc.array(fc.tuple(fc.string({ unit: 'grapheme' }), fc.maxSafeInteger()));
  fc.assert(
    fc.property(fc.maxSafeInteger(), entries, (partitionTime, processors) => {
      const metadata = { partitionTime, processors: new Map(processors) };
      expect(decodeCommitMetadata(encodeCommitMetadata(metadata))).toEqual(metadata);
    }),
  );
});

test.each(['', 'reset by hand', 'AgAAAAAAAAPoAAAAAX////8='])('other text counts as nothing: %j', (text) => {
  expect(decodeCommitMetadata(text)).toEqual({ partitionTime: -1, processors: new Map() });
});
