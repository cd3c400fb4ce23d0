import {
  type BatchHeader,
  computeBatchCrc,
  DecodeBudget,
  RecordError,
  RecordFrames,
  RecordReader,
  VarintReader,
} from '@naru/record';
import type { Task, TaskMemory } from '@naru/runtime/workers';
import { workerProgram } from '../../log/worker-program.ts';

/** Decoded records, without the fields that depend on their batch. */
export interface PlainRecords {
  /** The keys, values and headers of all records. */
  readonly bodies: Uint8Array;
  readonly offsets: number[];
  readonly timestampsMs: number[];
  /** The position in `bodies` after each record. */
  readonly ends: number[];
}

/** The start of a wanted part of a batch. */
export interface ExcerptContent {
  readonly lastOffset: number;
  /** Undefined if members must receive the whole batch for these offsets. */
  readonly records: PlainRecords | undefined;
  readonly decodedBytes: number;
  readonly isTooLarge?: boolean;
}

export interface ExcerptLimits {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** The first record may exceed this size. */
  readonly bytesMax: number;
  readonly decodedBytesMax: number;
}

/** The memory of a record in addition to its body. */
export const indexBytes = 24;
/** Compressing a larger record again would hold up the event loop. */
const compressedRecordBytesMax = 262_144;
/** The difference of two such timestamps is exact. */
const timestampMsMax = 2 ** 52;

/** A damaged batch has no excerpt, so that a new checksum never covers the damage, nor does it spread to other jobs. */
export function readExcerpt(batch: Uint8Array, limits: ExcerptLimits): ExcerptContent {
  const budget = new DecodeBudget(limits.decodedBytesMax, limits.decodedBytesMax);
  try {
    const { header, content } = new RecordReader(batch, budget);
    if (computeBatchCrc(batch, 0, batch.length) !== header.crc) throw new RecordError('corrupt', 'wrong checksum');
    return { ...copyRecords(header, content, limits), decodedBytes: content.length };
  } catch (error) {
    if (!(error instanceof RecordError)) throw error;
    const isTooLarge = error.code === 'too-large';
    return { lastOffset: limits.lastOffset, records: undefined, decodedBytes: budget.spentBytes, isTooLarge };
  }
}

function copyRecords(
  header: BatchHeader,
  content: Uint8Array,
  limits: ExcerptLimits,
): Omit<ExcerptContent, 'decodedBytes'> {
  const [offsets, timestampsMs, ends, starts]: [number[], number[], number[], number[]] = [[], [], [], []];
  const [frames, fields] = [new RecordFrames(header, content), new VarintReader(content)];
  let { lastOffset } = limits;
  let length = 0;
  for (let lastDelta = -1; frames.next(); lastDelta = frames.offsetDelta) {
    const offset = header.baseOffset + frames.offsetDelta;
    if (frames.offsetDelta <= lastDelta || offset > header.lastOffset) throw malformed();
    if (offset < limits.firstOffset) continue;
    const size = frames.end - frames.keyStart;
    const isLarge = header.compression !== 'none' && size > compressedRecordBytesMax;
    if (isLarge && offset === limits.firstOffset) return { lastOffset: offset, records: undefined };
    const isFull = length > 0 && length + size + offsets.length * indexBytes > limits.bytesMax;
    if (isLarge || isFull) lastOffset = Math.min(lastOffset, offset - 1);
    if (offset > lastOffset) break;
    const timestampMs = header.timestampType === 'LogAppendTime' ? header.maxTimestampMs : frames.timestampMs;
    if (Math.max(Math.abs(timestampMs), Math.abs(header.baseTimestampMs)) >= timestampMsMax) throw malformed();
    checkFields(fields, frames);
    length += size;
    offsets.push(offset);
    timestampsMs.push(timestampMs);
    starts.push(frames.keyStart);
    ends.push(length);
  }
  // A slice of one of Node's slabs would keep the whole slab alive.
  const bodies = Buffer.allocUnsafeSlow(length);
  for (let i = 0, at = 0; i < ends.length; at = ends[i++] as number) {
    const start = starts[i] as number;
    bodies.set(content.subarray(start, start + (ends[i] as number) - at), at);
  }
  return { lastOffset, records: { bodies, offsets, timestampsMs, ends } };
}

/** Applies the checks of `RecordReader`, without its allocations. */
function checkFields(reader: VarintReader, { keyStart, end }: RecordFrames): void {
  reader.position = keyStart;
  skipField(reader, -1);
  skipField(reader, -1);
  const headersCount = reader.readVarint();
  for (let i = 0; i < headersCount && reader.position <= end; i++) {
    skipField(reader, 0);
    skipField(reader, -1);
  }
  if (headersCount < 0 || reader.position !== end) throw malformed();
}

function skipField(reader: VarintReader, lengthMin: number): void {
  const length = reader.readVarint();
  if (length < lengthMin) throw malformed();
  reader.position += Math.max(0, length);
}

function malformed(): RecordError {
  return new RecordError('corrupt', 'a record is malformed');
}

export const readExcerptTask: Task<ExcerptLimits, ExcerptContent> = {
  name: 'read-job-excerpt',
  program: workerProgram,
  lane: 'request',
  run: (limits, [memory]) => readExcerpt((memory as TaskMemory).bytes, limits),
};
