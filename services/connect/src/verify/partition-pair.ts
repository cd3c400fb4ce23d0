import { createHash } from 'node:crypto';
import type { ConsumerRecord } from '@naru/client';
import type { Cursor } from '../connectors/cursor.ts';
import { excerpt, type Findings, type Patience } from './comparison.ts';

/** A committed offset in the source. The comparison of the records finds the equivalent offsets of the copy. */
export interface Mark {
  readonly offset: bigint;
  /** From a lower offset of the copy, a consumer repeats records. From a higher one than `high`, it skips records. */
  low?: bigint;
  high?: bigint;
  /** Whether a mirror is able to translate the offset exactly. */
  isExact?: boolean;
}

/** A partition and its copy. The end of the copy was read first, so that all records before it were in the source. */
export interface PartitionPair {
  readonly source: Cursor;
  readonly target: Cursor;
  /** In ascending order. */
  readonly marks: readonly Mark[];
  /** The source may delete records with an earlier timestamp at any moment. */
  readonly expiredMs: number;
  readonly isMoved: boolean;
  readonly allowsExtra: boolean;
  readonly findings: Findings;
  readonly patience: Patience;
  /** Reports how far the source has been read. */
  reached(offset: bigint): void;
}

function isSame(a: Uint8Array | null, b: Uint8Array | null): boolean {
  return a === null || b === null ? a === b : Buffer.compare(a, b) === 0;
}

/** Names the first part of a record that differs in its copy. A producer gives a timestamp to a record without one. */
export function differingPart(record: ConsumerRecord, copy: ConsumerRecord): string | undefined {
  if (!isSame(record.key, copy.key)) return 'key';
  if (!isSame(record.value, copy.value)) return 'value';
  if (record.timestamp !== copy.timestamp && record.timestamp >= 0) return 'timestamp';
  const { headers } = record;
  if (headers.length !== copy.headers.length) return 'headers';
  for (let i = 0; i < headers.length; i++) {
    if (headers[i]![0] !== copy.headers[i]![0] || !isSame(headers[i]![1], copy.headers[i]![1])) return 'headers';
  }
  return undefined;
}

export function digestOf({ timestamp, key, value, headers }: ConsumerRecord): string {
  const hash = createHash('sha256').update(`${timestamp} ${key?.length} ${value?.length} `);
  if (key !== null) hash.update(key);
  if (value !== null) hash.update(value);
  for (const [name, bytes] of headers) hash.update(`${name.length} ${bytes?.length} ${name}`).update(bytes ?? '');
  return hash.digest('binary');
}

export function describeRecords(count: number, { offset, key }: ConsumerRecord): string {
  return `${count === 1 ? 'the record at' : `${count} records from`} offset ${offset} (key ${excerpt(key)})`;
}
