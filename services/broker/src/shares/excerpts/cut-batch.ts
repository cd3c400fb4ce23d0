import {
  attributeBits,
  batchHeaderBytes,
  batchLayout,
  codecProblem,
  currentMagic,
  recompressBatch,
  sizeOfVarint,
  sizeOfVarlong,
  varintBytesMax,
  varlongBytesMax,
  writeInt16,
  writeInt32,
  writeInt64,
  writeVarint,
  writeVarlong,
} from '@naru/record';
import type { Excerpt } from './excerpt-cache.ts';
import type { PlainRecords } from './read-excerpt.ts';

const offsetDeltaMax = 0x7fffffff;
/** The length, attributes, timestamp and offset of a record. */
const frameBytesMax = 2 * varintBytesMax + 1 + varlongBytesMax;
/** What a record adds to a response in addition to its body, if it begins a batch. */
export const framingBytes: number = batchHeaderBytes + frameBytesMax;
/** Fewer bytes hardly shrink. */
const compressedBytesMin = 128;

/**
 * A new batch with only the acquired records of one or more stored batches, which looks like a compacted one. It has no
 * producer, and ends with its last record, so that no worker takes it for a stored batch with further jobs.
 */
export class CutBatch {
  readonly #first: Excerpt;
  readonly #picks: { readonly records: PlainRecords; readonly index: number }[] = [];
  #bodyBytes = 0;

  constructor(first: Excerpt) {
    this.#first = first;
  }

  /** Whether one header can describe the records of this excerpt too. */
  accepts({ leaderEpoch, compression, isLogAppendTime, lastOffset, records }: Excerpt): boolean {
    const first = this.#first;
    const hasSameTime = !isLogAppendTime || records?.timestampsMs[0] === first.records?.timestampsMs[0];
    const isAlike = leaderEpoch === first.leaderEpoch && compression === first.compression;
    const isNear = lastOffset - first.firstOffset <= offsetDeltaMax;
    return isAlike && isLogAppendTime === first.isLogAppendTime && hasSameTime && isNear;
  }

  /** The records must be added in ascending order. */
  add(records: PlainRecords, index: number): void {
    this.#picks.push({ records, index });
    this.#bodyBytes += bodyBytesOf(records, index);
  }

  /** Returns undefined without records. */
  encode(): Uint8Array | undefined {
    const [start] = this.#picks;
    if (start === undefined) return undefined;
    const baseOffset = start.records.offsets[start.index] as number;
    const baseMs = start.records.timestampsMs[start.index] as number;
    const bytes = Buffer.allocUnsafe(batchHeaderBytes + this.#bodyBytes + this.#picks.length * frameBytesMax);
    let [at, maxMs, offsetDelta] = [batchHeaderBytes as number, baseMs, 0];
    for (const { records, index } of this.#picks) {
      const timestampMs = records.timestampsMs[index] as number;
      const length = bodyBytesOf(records, index);
      const end = records.ends[index] as number;
      offsetDelta = (records.offsets[index] as number) - baseOffset;
      maxMs = Math.max(maxMs, timestampMs);
      at = writeVarint(bytes, at, 1 + sizeOfVarlong(timestampMs - baseMs) + sizeOfVarint(offsetDelta) + length);
      bytes[at++] = 0;
      at = writeVarint(bytes, writeVarlong(bytes, at, timestampMs - baseMs), offsetDelta);
      bytes.set(records.bodies.subarray(end - length, end), at);
      at += length;
    }
    const { leaderEpoch, isLogAppendTime, compression } = this.#first;
    writeInt64(bytes, batchLayout.baseOffset, baseOffset);
    writeInt32(bytes, batchLayout.partitionLeaderEpoch, leaderEpoch);
    bytes[batchLayout.magic] = currentMagic;
    writeInt16(bytes, batchLayout.attributes, isLogAppendTime ? attributeBits.logAppendTime : 0);
    writeInt32(bytes, batchLayout.lastOffsetDelta, offsetDelta);
    writeInt64(bytes, batchLayout.baseTimestamp, baseMs);
    writeInt64(bytes, batchLayout.maxTimestamp, maxMs);
    bytes.fill(0xff, batchLayout.producerId, batchLayout.recordsCount);
    writeInt32(bytes, batchLayout.recordsCount, this.#picks.length);
    const content = bytes.subarray(batchHeaderBytes, at);
    if (content.length < compressedBytesMin) return recompressBatch(bytes, content, 'none');
    return recompressBatch(bytes, content, codecProblem(compression) === undefined ? compression : 'gzip');
  }
}

export function bodyBytesOf({ ends }: PlainRecords, index: number): number {
  return (ends[index] as number) - (index === 0 ? 0 : (ends[index - 1] as number));
}
