import assert from 'node:assert';
import {
  batchesOf,
  batchHeaderBytes,
  batchLayout,
  batchSizeAt,
  compressions,
  computeBatchCrc,
  type DecodedRecord,
  decodeRecords,
  decompress,
  encodeBatch,
  RecordError,
  reframeBatch,
  summarizeRecords,
  validateBatch,
  writeInt32,
} from '@naru/record';
import { decoded, type FuzzTarget } from '../target.ts';

const contentBytesMax = 1_048_576;

const records = [
  { key: null, value: Buffer.from('one'), timestampMs: 1_000 },
  { key: Buffer.from('k'), value: null, timestampMs: 999, headers: [['h', Buffer.from('v')] as const] },
];

/**
 * Record batches, as sent by producers and stored in logs. The checksum is recomputed, because otherwise every mutation
 * would fail the checksum test.
 */
export const target: FuzzTarget = {
  seeds: [
    ...compressions.map((compression) => encodeBatch({ records, compression })),
    encodeBatch({ records, baseOffset: 7, producerId: 5, producerEpoch: 1, baseSequence: 3, isTransactional: true }),
  ],
  check: (input) => {
    const bytes = withChecksum(input);
    decoded(() => [...batchesOf(bytes)], RecordError);
    const limits = { maxBatchBytes: contentBytesMax, source: 'producer' } as const;
    const validation = validateBatch(bytes, 0, limits);
    if (validation.kind === 'invalid') return false;
    const batch = bytes.subarray(0, validation.end);
    const read = decoded(() => [...decodeRecords(batch, contentBytesMax)], RecordError);
    const { header } = validation;
    const framed = decoded(() => {
      const content = decompress(header.compression, batch.subarray(batchHeaderBytes), contentBytesMax);
      return { ...summarizeRecords(header, content), batch: reframeBatch(batch, content) };
    }, RecordError);
    if (read === undefined) return false;
    if (header.timestampType === 'CreateTime' && read.every(({ timestampMs }) => Number.isSafeInteger(timestampMs))) {
      assert.strictEqual(
        framed?.maxTimestampMs,
        read.reduce((max, { timestampMs }) => Math.max(max, timestampMs), -1),
      );
      assert.deepStrictEqual(contents([...decodeRecords(framed.batch)]), contents(read));
    }
    assert.deepStrictEqual(contents([...decodeRecords(encodeBatch({ records: read }))]), contents(read));
    return true;
  },
};

function withChecksum(input: Buffer): Buffer {
  const size = batchSizeAt(input, 0) ?? 0;
  if (size < batchHeaderBytes || size > input.length) return input;
  const bytes = Buffer.from(input);
  writeInt32(bytes, batchLayout.crc, computeBatchCrc(bytes, 0, size));
  return bytes;
}

function contents(of: readonly DecodedRecord[]): unknown {
  return of.map(({ key, value, headers, timestampMs }) => [key, value, headers, timestampMs].map(String));
}
