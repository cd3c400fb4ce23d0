import { encodeBatch } from './batch-builder.ts';
import { readInt16, readInt32, writeInt16, writeInt32 } from './batch-header.ts';
import { RecordError } from './errors.ts';
import { RecordReader } from './record-reader.ts';

/**
 * The end of a transaction in one partition. Kafka's control record (ControlRecordType, EndTransactionMarker): the key
 * is `version i16 · type i16`, the value `version i16 · coordinatorEpoch i32`, each of version 0 and possibly followed
 * by fields of later versions.
 */
export interface TransactionMarker {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly outcome: 'commit' | 'abort';
  /** The leader epoch of the coordinator's partition. It fences markers from earlier coordinators. */
  readonly coordinatorEpoch: number;
}

const abortType = 0;
const commitType = 1;
const keyBytes = 4;
const valueBytes = 6;

/** Encodes a control batch with one marker. */
export function encodeMarker(marker: TransactionMarker, timestampMs: number): Uint8Array {
  const key = new Uint8Array(keyBytes);
  writeInt16(key, 2, marker.outcome === 'commit' ? commitType : abortType);
  const value = new Uint8Array(valueBytes);
  writeInt32(value, 2, marker.coordinatorEpoch);
  const { producerId, producerEpoch } = marker;
  const fields = { producerId, producerEpoch, isTransactional: true, isControl: true, capacityBytes: 0 };
  return encodeBatch({ ...fields, records: [{ key, value, timestampMs }] });
}

/**
 * Reads the marker of a control batch. Returns undefined if the batch has a different or unknown control type, or is
 * unreadable.
 */
export function readMarker(batch: Uint8Array): TransactionMarker | undefined {
  try {
    return markerOf(new RecordReader(batch));
  } catch (error) {
    if (error instanceof RecordError) return undefined;
    throw error;
  }
}

function markerOf(reader: RecordReader): TransactionMarker | undefined {
  const { isControl, producerId, producerEpoch } = reader.header;
  if (!isControl || !reader.next()) return undefined;
  const { key, value } = reader;
  if (key === null || value === null || key.length < keyBytes || value.length < valueBytes) return undefined;
  const type = readInt16(key, 2);
  if (type !== abortType && type !== commitType) return undefined;
  const outcome = type === commitType ? 'commit' : 'abort';
  return { producerId, producerEpoch, outcome, coordinatorEpoch: readInt32(value, 2) };
}
