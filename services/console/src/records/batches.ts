import {
  type AbortedRange,
  type BatchView,
  batchesOf,
  CommittedBatches,
  computeBatchCrc,
  DecodeBudget,
  RecordError,
  RecordReader,
  readMarker,
} from '@naru/record';
import type { TransactionOutcome } from '../api/records.ts';
import type { Extent } from './extents.ts';
import type { LogRecord } from './message.ts';

export interface Fetched {
  readonly records: readonly Uint8Array[];
  readonly abortedTransactions: readonly AbortedRange[];
}

export interface Batch extends BatchView {
  /** Undefined outside of a transaction. */
  outcome?: TransactionOutcome;
}

/** Splits a fetch response into batches, and determines the outcomes of their transactions. */
export function batchesIn(
  { records, abortedTransactions }: Fetched,
  isReadCommitted: boolean,
  { open }: Extent,
): Batch[] {
  const batches: Batch[] = records.flatMap((bytes) => [
    ...batchesOf(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)),
  ]);
  const transactional = batches.filter(({ header }) => header.isTransactional);
  if (isReadCommitted) {
    const committed = new CommittedBatches(abortedTransactions);
    for (const one of transactional) one.outcome = committed.isAborted(one.header, one.bytes) ? 'aborted' : 'committed';
    return batches;
  }
  // Brokers do not list the aborted transactions beyond the last stable offset, so only the markers reveal them.
  const outcomes = new Map<number, TransactionOutcome>();
  for (const one of transactional.reverse()) {
    const { producerId, baseOffset, isControl } = one.header;
    const marker = isControl ? readMarker(one.bytes) : undefined;
    if (marker !== undefined) outcomes.set(producerId, marker.outcome === 'abort' ? 'aborted' : 'committed');
    const isOpen = open.some((other) => other.producerId === producerId && other.firstOffset <= baseOffset);
    one.outcome = outcomes.get(producerId) ?? (isOpen ? 'open' : 'pending');
  }
  return batches;
}

/** The records of a batch. If some cannot be read, one record with an `error` at the last offset represents them. */
export function recordsIn({ header, bytes, outcome }: Batch, partition: number): LogRecord[] {
  if (header.isControl) return [];
  const transaction = outcome && { outcome, producerId: header.producerId };
  const records: LogRecord[] = [];
  try {
    if (computeBatchCrc(bytes, 0, bytes.length) !== header.crc)
      throw new RecordError('corrupt', 'the checksum is wrong');
    const reader = new RecordReader(bytes, new DecodeBudget(Number.POSITIVE_INFINITY));
    while (reader.next()) {
      const { offset, timestampMs, key, value, headers } = reader;
      records.push({ partition, offset, timestampMs, key, value, headers, transaction } as LogRecord);
    }
  } catch (cause) {
    if (!(cause instanceof RecordError)) throw cause;
    const { baseOffset, lastOffset: offset, maxTimestampMs: timestampMs } = header;
    if (records.at(-1)?.offset === offset) records.pop();
    const error = `the batch with the offsets ${baseOffset} to ${offset} cannot be decoded: ${cause.message}`;
    records.push({ partition, offset, timestampMs, key: null, value: null, headers: [], transaction, error });
  }
  return records;
}
