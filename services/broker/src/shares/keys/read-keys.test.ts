import { encodeBatch } from '@naru/record';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { noKey, unknownKey } from '../core/key-order.ts';
import { readKeys } from './read-keys.ts';

const batchOf = (keys: (Uint8Array | null)[], compression: 'none' | 'gzip' = 'none') =>
  encodeBatch({ records: keys.map((key) => ({ key, value: null, timestampMs: 0 })), compression });

test('exactly the equal keys have equal hashes, and an empty key is a key', () => {
  const lists = fc.array(fc.option(fc.uint8Array({ maxLength: 3, max: 3 })), {
    minLength: 1,
    maxLength: 60,
    size: 'max',
  });
  const firstIndexes = (values: unknown[]) => values.map((value) => values.indexOf(value));
  const property = fc.property(lists, fc.constantFrom('none', 'gzip'), (keys, compression) => {
    const { hashes } = readKeys(batchOf(keys, compression), 1e6);
    expect(firstIndexes(hashes)).toEqual(firstIndexes(keys.map((key) => key?.join())));
    expect(hashes.map((hash) => hash < 0)).toEqual(keys.map((key) => key === null));
  });
  fc.assert(property);
});

test('any damage leaves ascending offsets within the batch', () => {
  const property = fc.property(fc.array(fc.tuple(fc.nat(), fc.nat(255))), (changes) => {
    const batch = batchOf([Buffer.from('one'), null, Buffer.from('three')]);
    for (const [at, byte] of changes) batch[61 + (at % (batch.length - 61))] = byte;
    expect(readKeys(batch, 1e6).offsets.join('')).toMatch(/^0?1?2?$/);
  });
  fc.assert(property);
});

test('200,000 similar keys have no collision', () => {
  const keys = Array.from({ length: 200_000 }, (_, i) => Buffer.from(`${i}-customer`));
  expect(new Set(readKeys(batchOf(keys), 1e8).hashes).size).toBe(keys.length);
});

test('the keys of a batch beyond the limit are unknown, and a corrupt batch has none', () => {
  const batch = batchOf([Buffer.alloc(100_000)], 'gzip');
  expect(readKeys(batch, 1_024)).toEqual({ offsets: [], hashes: [], lastOffset: 0, remainingHash: unknownKey });
  expect(readKeys(batch.fill(7, 61), 1e6).remainingHash).toBe(noKey);
});
