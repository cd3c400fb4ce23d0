import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeCommitMetadata, encodeCommitMetadata, progressIn } from './commit-metadata.ts';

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

test('the progress in a topic is void once Java has copied it to another partition time', () => {
  const processors = new Map([['naru written t 900', 5]]);
  const read = (partitionTime: number) => decodeCommitMetadata(encodeCommitMetadata({ partitionTime, processors }));
  expect([progressIn(read(900), 't'), progressIn(read(900), 'u'), progressIn(read(901), 't')]).toEqual([5, 900, 901]);
  expect(read(901).processors.size).toBe(0);
});

test('the entry that only release 0.6.0 read is dropped', () => {
  const text = encodeCommitMetadata({ partitionTime: 1, processors: new Map([['naru progress', 5]]) });
  expect(decodeCommitMetadata(text)).toEqual({ partitionTime: 1, processors: new Map() });
});

test('the progress in many topics stays within the default limit of the brokers', () => {
  const written = new Map(Array.from({ length: 500 }, (_, i) => [`app-${i}-repartition`, 5]));
  const text = encodeCommitMetadata({ partitionTime: 900, processors: new Map(), written });
  expect(text.length).toBeLessThan(4_096);
  expect(progressIn(decodeCommitMetadata(text), 'app-30-repartition')).toBe(5);
});

test.each(['', 'reset by hand', 'AgAAAAAAAAPoAAAAAX////8='])('other text counts as nothing: %j', (text) => {
  expect(decodeCommitMetadata(text)).toEqual({ partitionTime: -1, processors: new Map() });
});

test('signatures are kept as far as they fit, and are no metadata of processors', () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(), fc.nat()), { minLength: 1, maxLength: 300, size: 'max' }), (entries) => {
      const signatures = new Map(entries);
      const text = encodeCommitMetadata({ partitionTime: 1, processors: new Map(), signatures });
      const decoded = decodeCommitMetadata(text);
      expect(text.length).toBeLessThan(4_096);
      expect(decoded.processors.size).toBe(0);
      expect([...(decoded.signatures ?? [])].slice(0, 80)).toEqual([...signatures].slice(0, 80));
    }),
  );
});
