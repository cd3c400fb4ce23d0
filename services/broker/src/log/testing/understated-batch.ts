import { batchLayout, type Compression, encodeBatch, updateBatchCrc, writeInt64 } from '@naru/record';

/** A batch whose header states this largest timestamp, whatever its records have. */
export function batchStating(
  maxTimestampMs: number,
  timestampsMs: readonly number[],
  compression: Compression = 'none',
  valueBytes = 100,
): Uint8Array {
  const records = timestampsMs.map((timestampMs) => ({ key: null, value: Buffer.alloc(valueBytes), timestampMs }));
  const batch = encodeBatch({ records, compression });
  writeInt64(batch, batchLayout.maxTimestamp, maxTimestampMs);
  updateBatchCrc(batch, 0);
  return batch;
}
