import { expect, test } from 'vitest';
import { BatchBuilder, type HeaderEntry } from './batch-builder.ts';
import { type Compression, compress, decompress } from './compression.ts';
import { DecodeBudget, elementBytes } from './decode-budget.ts';
import { RecordReader } from './record-reader.ts';

const tooLarge = expect.objectContaining({ code: 'too-large' });

function batch(compression: Compression, count: number, valueBytes: number, headersCount = 0): Uint8Array {
  const builder = new BatchBuilder({ compression });
  const headers = Array.from({ length: headersCount }, (): HeaderEntry => ['', null]);
  for (let i = 0; i < count; i++) builder.append(null, Buffer.alloc(valueBytes), 1, headers);
  return builder.close();
}

function recordsIn(bytes: Uint8Array, budget: DecodeBudget): number {
  let count = 0;
  for (const reader = new RecordReader(bytes, budget); reader.next(); ) count++;
  return count;
}

test.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)('a rejected batch counts as much as its limit (%s)', (codec) => {
  const budget = new DecodeBudget(1_500_000, 1_000_000);
  expect(recordsIn(batch(codec, 1, 900_000), budget)).toBe(1);
  expect(budget.spentBytes).toBe(budget.decompressedBytes + elementBytes);
  expect(budget.isSpent).toBe(false);
  expect(() => recordsIn(batch(codec, 1, 1_000_001), budget)).toThrow(tooLarge);
  expect(budget.isSpent).toBe(true);
});

test('empty records and headers count, although they have almost no bytes', () => {
  expect(() => recordsIn(batch('zstd', 15_000, 0), new DecodeBudget(1e9, 1_000_000))).toThrow(tooLarge);
  expect(() => recordsIn(batch('zstd', 4, 0, 5_000), new DecodeBudget(1e9, 1_000_000))).toThrow(tooLarge);
});

test('an uncompressed batch of the smallest records is within any limit', () => {
  const budget = new DecodeBudget(1e9, 1_024);
  expect(recordsIn(batch('none', 5_000, 0), budget)).toBe(5_000);
  expect(budget.decompressedBytes).toBe(0);
});

test('the number of zstd frames is limited, because each needs a decoder even when it is empty', () => {
  const frames = (length: number) => Buffer.concat(Array(length).fill(compress('zstd', Buffer.from('x'))));
  expect(decompress('zstd', frames(256))).toHaveLength(256);
  expect(() => decompress('zstd', frames(257))).toThrow(tooLarge);
});
