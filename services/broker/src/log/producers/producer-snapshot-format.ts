import {
  crc32c,
  readInt16,
  readInt32,
  readInt64,
  sequenceAfter,
  writeInt16,
  writeInt32,
  writeInt64,
} from '@naru/record';
import { groupBy } from '@naru/runtime';
import type { Decided } from '../transactions/last-stable-offset.ts';
import { type ProducerEntry, runsPerProducerMax, type SequenceRun } from './producer-state.ts';

/**
 * Kafka's producer snapshot, version 1 (ProducerStateManager). Numbers are big endian:
 *
 * ```
 * version i16 · crc u32 (CRC32C of the rest) · count i32 · entries
 * entry: producerId i64 · producerEpoch i16 · lastSequence i32 · lastOffset i64 · offsetDelta i32 · timestamp i64 ·
 *        coordinatorEpoch i32 · currentTxnFirstOffset i64
 * ```
 *
 * Kafka writes one entry per producer, for its last batch. Naru writes one entry per retained run, oldest first, so
 * that a restart loses no state. A reader that uses only the last entry of a producer, as Kafka does, sees the entry
 * that Kafka would have written. A producer whose state has expired has one entry, with last offset -1. The last two
 * fields describe the producer and are repeated in each of its entries. They are -1 if there is no transaction.
 *
 * A transaction whose marker may not be replicated yet still limits the last stable offset (T4). It has an entry before
 * the producer's other entries, with last sequence -1 and the marker's offset as last offset. Readers that do not
 * support such entries find no run in them, and read all other fields from the last entry.
 */
const version = 1;
const crcAt = 2;
const countAt = 6;
const entriesAt = 10;
const entryBytes = 46;
const noOffset = -1;
const noSequence = -1;

export function encodeProducerSnapshot(
  producers: Iterable<ProducerEntry>,
  unreplicated: Iterable<Decided> = [],
): Uint8Array {
  const decided = groupBy([...unreplicated], ({ producerId }) => producerId);
  const rows: (readonly [producer: ProducerEntry, run: SequenceRun | undefined, markerOffset?: number])[] = [];
  for (const producer of producers) {
    for (const { firstOffset, markerOffset } of decided.get(producer.producerId) ?? [])
      rows.push([{ ...producer, lastSequence: noSequence, transactionStart: firstOffset }, undefined, markerOffset]);
    if (producer.runs.length === 0) rows.push([producer, undefined]);
    for (const run of producer.runs) rows.push([producer, run]);
  }
  const bytes = Buffer.alloc(entriesAt + rows.length * entryBytes);
  writeInt16(bytes, 0, version);
  writeInt32(bytes, countAt, rows.length);
  let at = entriesAt;
  for (const [producer, run, markerOffset = noOffset] of rows) {
    const delta = (run?.recordsCount ?? 1) - 1;
    writeInt64(bytes, at, producer.producerId);
    writeInt16(bytes, at + 8, producer.epoch);
    writeInt32(bytes, at + 10, run === undefined ? producer.lastSequence : sequenceAfter(run.firstSequence, delta));
    writeInt64(bytes, at + 14, run === undefined ? markerOffset : run.baseOffset + delta);
    writeInt32(bytes, at + 22, delta);
    writeInt64(bytes, at + 26, Math.floor(producer.lastActiveMs));
    writeInt32(bytes, at + 34, producer.coordinatorEpoch);
    writeInt64(bytes, at + 38, producer.transactionStart);
    at += entryBytes;
  }
  writeInt32(bytes, crcAt, crc32c(bytes.subarray(countAt)));
  return bytes;
}

/** Returns undefined if the bytes are not a complete snapshot or contain invalid values. */
export function decodeProducerSnapshot(bytes: Uint8Array): ProducerEntry[] | undefined {
  if (bytes.length < entriesAt || readInt16(bytes, 0) !== version) return undefined;
  if (readInt32(bytes, crcAt) >>> 0 !== crc32c(bytes.subarray(countAt))) return undefined;
  const count = readInt32(bytes, countAt);
  if (count < 0 || bytes.length !== entriesAt + count * entryBytes) return undefined;
  const producers = new Map<number, ProducerEntry & { readonly runs: SequenceRun[] }>();
  for (let at = entriesAt; at < bytes.length; at += entryBytes) {
    const row = readRow(bytes, at);
    if (row === undefined) return undefined;
    const before = producers.get(row.producerId);
    // A newer epoch starts with no runs. Within an epoch, runs are consecutive.
    const runs = before !== undefined && before.epoch === row.epoch ? before.runs : [];
    if (row.run !== undefined) runs.push(row.run);
    // No writer puts an entry without a run after a run, whose last sequence it would contradict.
    else if (runs.length > 0) return undefined;
    if (runs.length > runsPerProducerMax) runs.shift();
    const { run: _, ...producer } = row;
    producers.set(row.producerId, { ...producer, runs });
  }
  return [...producers.values()];
}

/** Returns the transactions whose markers may not have been replicated. The snapshot must be decodable. */
export function unreplicatedIn(bytes: Uint8Array): Decided[] {
  const found: Decided[] = [];
  for (let at = entriesAt; at < bytes.length; at += entryBytes) {
    const [markerOffset, firstOffset] = [readInt64(bytes, at + 14), readInt64(bytes, at + 38)];
    if (readInt32(bytes, at + 10) === noSequence && firstOffset >= 0 && markerOffset > firstOffset)
      found.push({ producerId: readInt64(bytes, at), firstOffset, markerOffset });
  }
  return found;
}

function readRow(
  bytes: Uint8Array,
  at: number,
): (Omit<ProducerEntry, 'runs'> & { readonly run: SequenceRun | undefined }) | undefined {
  const producerId = readInt64(bytes, at);
  const epoch = readInt16(bytes, at + 8);
  const lastSequence = readInt32(bytes, at + 10);
  const lastOffset = readInt64(bytes, at + 14);
  const delta = readInt32(bytes, at + 22);
  const lastActiveMs = readInt64(bytes, at + 26);
  const coordinatorEpoch = readInt32(bytes, at + 34);
  const transactionStart = readInt64(bytes, at + 38);
  const isSensible =
    producerId >= 0 &&
    Number.isSafeInteger(producerId) &&
    epoch >= 0 &&
    // In Kafka, -1 for a producer that has only written the end of a transaction.
    lastSequence >= -1 &&
    lastOffset >= noOffset &&
    Number.isSafeInteger(lastOffset) &&
    delta >= 0 &&
    (lastOffset === noOffset || delta <= lastOffset) &&
    Number.isSafeInteger(lastActiveMs) &&
    coordinatorEpoch >= -1 &&
    transactionStart >= noOffset &&
    Number.isSafeInteger(transactionStart);
  if (!isSensible) return undefined;
  const hasRun = lastOffset >= 0 && lastSequence >= 0;
  const run = {
    firstSequence: sequenceAfter(lastSequence, -delta),
    recordsCount: delta + 1,
    baseOffset: lastOffset - delta,
  };
  const transaction = { coordinatorEpoch, transactionStart };
  return { producerId, epoch, lastSequence, lastActiveMs, ...transaction, run: hasRun ? run : undefined };
}
