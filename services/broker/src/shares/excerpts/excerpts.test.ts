import {
  batchHeaderBytes,
  type Compression,
  compressions,
  computeBatchCrc,
  decodeRecords,
  encodeBatch,
  readBatchHeader,
  setBaseOffset,
  setMaxTimestampAndLogAppendTime,
  setPartitionLeaderEpoch,
  updateBatchCrc,
} from '@naru/record';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { CacheBudget } from '../batch-cache.ts';
import type { KeyIndexerOptions } from '../keys/key-indexer.ts';
import { CutBatch } from './cut-batch.ts';
import { type Excerpt, ExcerptCache } from './excerpt-cache.ts';

const field = fc.option(fc.uint8Array({ maxLength: 80 }));
const record = fc.record({
  key: field,
  value: field,
  timestampMs: fc.integer({ min: -1, max: 2 ** 45 }),
  headers: fc.array(fc.tuple(fc.string(), field), { maxLength: 2 }),
});
const storedBatch = fc.record({
  records: fc.array(record, { minLength: 1, maxLength: 6 }),
  compression: fc.constantFrom<Compression>('none', 'none', ...compressions),
  appendedMs: fc.constantFrom(undefined, undefined, undefined, 7, 8),
  leaderEpoch: fc.constantFrom(1, 1, 1, 2),
  gap: fc.constantFrom(0, 0, 5, 2 ** 31),
});

function newCache(budget = new CacheBudget()): ExcerptCache {
  return new ExcerptCache({ budget, decodedBytesMax: 1_000_000 } as KeyIndexerOptions, () => {});
}

function excerptOf(cache: ExcerptCache, bytes: Uint8Array, offset: number, share = 1): Excerpt {
  const { baseOffset: firstOffset, lastOffset, partitionLeaderEpoch: leaderEpoch } = readBatchHeader(bytes);
  const batch = { firstOffset, lastOffset, leaderEpoch, bytes, isDeliverable: true };
  return (cache.find(offset) ?? cache.read(batch, offset, share, { workBytes: 0 })) as Excerpt;
}

/** Everything that a member learns about the records of a batch. */
function seenIn(bytes: Uint8Array) {
  const { partitionLeaderEpoch, timestampType, crc } = readBatchHeader(bytes);
  expect(computeBatchCrc(bytes, 0, bytes.length)).toBe(crc);
  return Array.from(decodeRecords(Buffer.from(bytes)), (one) => ({ ...one, partitionLeaderEpoch, timestampType }));
}

test('cut batches contain exactly the chosen records, as they were stored', () => {
  const choices = fc.infiniteStream(fc.boolean());
  fc.assert(
    fc.property(fc.array(storedBatch), choices, fc.constantFrom(1, 0.00003), (batches, isChosen, share) => {
      const [cache, cuts, expected] = [newCache(), [] as CutBatch[], [] as unknown[]];
      let baseOffset = 0;
      for (const { records, compression, appendedMs, leaderEpoch, gap } of batches) {
        const bytes = encodeBatch({ records, compression });
        setBaseOffset(bytes, 0, baseOffset);
        setPartitionLeaderEpoch(bytes, 0, leaderEpoch);
        if (appendedMs !== undefined) setMaxTimestampAndLogAppendTime(bytes, 0, appendedMs);
        baseOffset += records.length + gap;
        for (const chosen of seenIn(bytes).filter(() => isChosen.next().value)) {
          const excerpt = excerptOf(cache, bytes, chosen.offset, share);
          if (!cuts.at(-1)?.accepts(excerpt)) cuts.push(new CutBatch(excerpt));
          if (excerpt.records) cuts.at(-1)?.add(excerpt.records, excerpt.records.offsets.indexOf(chosen.offset));
          expected.push(chosen);
        }
      }
      expect(cuts.flatMap((cut) => seenIn(cut.encode() as Uint8Array))).toEqual(expected);
    }),
    { numRuns: 60 },
  );
});

test('a record that a member cannot decode never gets a new checksum', () => {
  const bytesOf = (text: string): Buffer => Buffer.from(text);
  const one = { key: bytesOf('key'), value: bytesOf('value'), timestampMs: 1, headers: [['h', bytesOf('v')] as const] };
  const sound = encodeBatch({ records: [one, one] });
  for (let position = batchHeaderBytes; position < sound.length; position++) {
    for (const bit of [1, 2, 64]) {
      const damaged = Buffer.from(sound);
      damaged.writeUInt8(damaged.readUInt8(position) ^ bit, position);
      expect(excerptOf(newCache(), damaged, 0).records).toBeUndefined();
      // A producer can write such a batch.
      updateBatchCrc(damaged, 0);
      if (excerptOf(newCache(), damaged, 0).records) expect(seenIn(damaged)).toHaveLength(2);
    }
  }
});

test('the excerpts of all partitions share one limit, and give their memory back', () => {
  const budget = new CacheBudget();
  const caches = [newCache(budget), newCache(budget)];
  const bytes = encodeBatch({ records: [{ key: null, value: Buffer.alloc(900_000), timestampMs: 1 }] });
  for (let offset = 0; offset < 20; offset++) {
    setBaseOffset(bytes, 0, offset);
    for (const cache of caches) excerptOf(cache, bytes, offset);
  }
  expect(budget.excerpts.bytes).toBeLessThan(16 * 1_048_576);
  expect(caches.map((cache) => [cache.find(0), cache.find(19)?.firstOffset])).toEqual(Array(2).fill([undefined, 19]));
  caches[0]?.close();
  for (let sweeps = 0; sweeps <= 60; sweeps++) caches[1]?.sweep(() => true);
  expect(budget.excerpts).toEqual({ bytes: 0, cachesCount: 0, byUse: new Set() });
});
