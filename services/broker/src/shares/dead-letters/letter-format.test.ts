import { decodeRecords, encodeBatch, validateBatch } from '@naru/record';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { copyLetters } from './letter-format.ts';

const origin = { groupId: 'g', topic: 'jobs', partition: 2, deliveryCount: 5, timestampMs: 9 };
const limits = { letterBytesMax: 1_000, decodedBytesMax: 100_000 };
const omitted = '__dlq.errors.copy.omitted';

const batchOf = (values: string[], compression: 'none' | 'gzip' = 'none') =>
  encodeBatch({
    baseOffset: 10,
    compression,
    records: values.map((value) => ({
      key: Buffer.from('k'),
      value: Buffer.from(value),
      timestampMs: 1,
      headers: [
        ['trace', Buffer.from('t')],
        ['__dlq.errors.topic', Buffer.from('forged')],
      ],
    })),
  });

function copy(batch: Uint8Array, ...offsets: number[]) {
  const letters = offsets.map((offset) => ({ ...origin, offset, cause: 'rejected' as const }));
  const text = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString();
  return copyLetters(batch, letters, limits).flatMap((bytes) => {
    expect(validateBatch(bytes, 0, { maxBatchBytes: 1_000, source: 'producer' }).kind).not.toBe('invalid');
    return [...decodeRecords(bytes)].map(({ key, value, headers }): Record<string, string | null> => {
      return { key: text(key), value: text(value), ...Object.fromEntries(headers.map(([n, v]) => [n, text(v)])) };
    });
  });
}

test('a copy has the headers of the record, followed by its true origin', () => {
  expect(copy(batchOf(['a', 'b']), 11)).toEqual([
    {
      key: 'k',
      value: 'b',
      trace: 't',
      '__dlq.errors.topic': 'jobs',
      '__dlq.errors.partition': '2',
      '__dlq.errors.offset': '11',
      '__dlq.errors.group': 'g',
      '__dlq.errors.delivery.count': '5',
      '__dlq.errors.message': 'Offset rejected by client.',
    },
  ]);
});

test('a record that is too large or absent has a letter with the reason, and its neighbour is copied', () => {
  expect(copy(batchOf(['x'.repeat(2_000), 'b']), 10, 11, 12)).toMatchObject([
    { value: null, [omitted]: expect.stringContaining('accepts 1000') },
    { value: 'b' },
    { value: null, [omitted]: expect.stringContaining('no longer') },
  ]);
});

test('row 91: a compressed record is copied, unless it exceeds the limit for decoding', () => {
  expect(copy(batchOf(['x'.repeat(50_000)], 'gzip'), 10)[0]?.value).toHaveLength(50_000);
  expect(copy(batchOf(['x'.repeat(500_000)], 'gzip'), 10)[0]?.[omitted]).toContain('cannot be decoded');
});

test('every offset has one letter, whatever the records contain', () => {
  const codecs = fc.constantFrom('none' as const, 'gzip' as const);
  const property = fc.property(codecs, fc.nat(), fc.nat(255), (codec, position, byte) => {
    const batch = batchOf(['a', 'b', 'c'], codec);
    batch[61 + (position % (batch.length - 61))] = byte;
    expect(copy(batch, 10, 12).map((letter) => letter['__dlq.errors.offset'])).toEqual(['10', '12']);
  });
  fc.assert(property, { seed: 1, numRuns: 300 });
});
