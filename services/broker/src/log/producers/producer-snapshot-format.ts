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
import { type ProducerEntry, runsPerProducerMax } from './producer-state.ts';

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
 *
 * Those readers also skip the first entry of each producer, which has last sequence -1 and no transaction. It holds the
 * last offset and the timestamp of the producer's last batch. The other entries have the time of its append.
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
  const all = [...producers];
  let count = 0;
  for (const { producerId, runs } of all) count += 1 + (decided.get(producerId)?.length ?? 0) + (runs.length || 1);
  const bytes = Buffer.alloc(entriesAt + count * entryBytes);
  writeInt16(bytes, 0, version);
  writeInt32(bytes, countAt, count);
  let at = entriesAt - entryBytes;
  const add = (producer: ProducerEntry, lastSequence: number, lastOffset: number, transactionStart: number): void => {
    at += entryBytes;
    writeInt64(bytes, at, producer.producerId);
    writeInt16(bytes, at + 8, producer.epoch);
    writeInt32(bytes, at + 10, lastSequence);
    writeInt64(bytes, at + 14, lastOffset);
    writeInt64(bytes, at + 26, Math.floor(producer.lastActiveMs));
    writeInt32(bytes, at + 34, producer.coordinatorEpoch);
    writeInt64(bytes, at + 38, transactionStart);
  };
  for (const producer of all) {
    const { producerId, runs, transactionStart } = producer;
    add(producer, noSequence, producer.lastOffset, noOffset);
    writeInt64(bytes, at + 26, producer.lastTimestampMs);
    for (const each of decided.get(producerId) ?? []) add(producer, noSequence, each.markerOffset, each.firstOffset);
    if (runs.length === 0) add(producer, producer.lastSequence, noOffset, transactionStart);
    for (const { firstSequence, recordsCount, baseOffset } of runs) {
      add(producer, sequenceAfter(firstSequence, recordsCount - 1), baseOffset + recordsCount - 1, transactionStart);
      writeInt32(bytes, at + 22, recordsCount - 1);
    }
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
  const producers = new Map<number, Row>();
  for (let at = entriesAt; at < bytes.length; at += entryBytes) {
    const row = readRow(bytes, at);
    if (row === undefined) return undefined;
    const before = producers.get(row.producerId);
    // A newer epoch starts with no runs. Within an epoch, runs are consecutive.
    const runs = before !== undefined && before.epoch === row.epoch ? before.runs : [];
    // No writer puts an entry without a run after a run, whose last sequence it would contradict.
    if (runs.length > 0 && row.runs.length === 0) return undefined;
    if (runs.length > 0) row.runs = [...runs, ...row.runs].slice(-runsPerProducerMax);
    row.lastTimestampMs = (before ?? row).lastTimestampMs;
    row.lastOffset = Math.max(row.lastOffset, before?.lastOffset ?? noOffset);
    producers.set(row.producerId, row);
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

type Row = { -readonly [Field in keyof ProducerEntry]: ProducerEntry[Field] };

function readRow(bytes: Uint8Array, at: number): Row | undefined {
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
  return {
    producerId,
    epoch,
    lastSequence,
    lastActiveMs,
    lastTimestampMs: lastActiveMs,
    lastOffset,
    coordinatorEpoch,
    transactionStart,
    runs: hasRun ? [run] : [],
  };
}
