import { isDeepStrictEqual } from 'node:util';
import { type BatchView, RecordReader } from '@naru/record';

/** A batch of the replica on one broker. */
export interface ReplicaBatch extends BatchView {
  readonly brokerId: number;
}

/** Compaction does not change these fields of a batch. */
const lastingFields = {
  baseOffset: 'offset',
  partitionLeaderEpoch: 'leader epoch',
  producerId: 'producer id',
  producerEpoch: 'producer epoch',
  baseSequence: 'sequence number',
} as const;

/**
 * Describes how two batches with the same last offset differ, as the end of a sentence about their partition. Returns
 * undefined if the batches agree. Each replica compacts its log independently, so with `isCompacted` only the records
 * in both batches are compared.
 */
export function differenceOf(a: ReplicaBatch, b: ReplicaBatch, isCompacted: boolean): string | undefined {
  // A repair ends a segment with such a batch if the leader has removed the original.
  const isFiller = ({ header }: ReplicaBatch): boolean => header.recordsCount === 0 && header.producerId < 0;
  const hasFiller = isCompacted && (isFiller(a) || isFiller(b));
  for (const [field, name] of Object.entries(lastingFields) as [keyof typeof lastingFields, string][]) {
    if (a.header[field] === b.header[field] || (hasFiller && field !== 'partitionLeaderEpoch')) continue;
    const [first, second] = [a, b].map(({ brokerId, header }) => `replica ${brokerId}'s ${name} ${header[field]}`);
    return `: ${first} doesn't match ${second}${field === 'baseOffset' ? '' : ` at offset ${a.header.baseOffset}`}`;
  }
  if (Buffer.compare(a.bytes, b.bytes) === 0) return undefined;
  const offset = isCompacted ? firstDifferentRecord(a, b) : a.header.baseOffset;
  if (offset === undefined) return undefined;
  const checksums = [a, b].map(({ brokerId, header }) => `replica ${brokerId}'s checksum ${header.crc}`);
  return ` has unmatched checksum at offset ${offset}; ${checksums.join('; ')}`;
}

function firstDifferentRecord(a: ReplicaBatch, b: ReplicaBatch): number | undefined {
  if (a.header.recordsCount === 0 || b.header.recordsCount === 0) return undefined;
  const [left, right] = [new RecordReader(a.bytes), new RecordReader(b.bytes)];
  let hasRight = right.next();
  while (left.next()) {
    while (hasRight && right.offset < left.offset) hasRight = right.next();
    if (hasRight && right.offset === left.offset && !isDeepStrictEqual(contentOf(left), contentOf(right))) {
      return left.offset;
    }
  }
  return undefined;
}

/** Views are converted to buffers, because the comparison would treat the two types as different. */
function contentOf({ timestampMs, key, value, headers }: RecordReader): unknown {
  const plain = (field: unknown): unknown => (field instanceof Uint8Array ? Buffer.from(field) : field);
  return [timestampMs, plain(key), plain(value), headers.map((header) => Object.values(header).map(plain))];
}
