import { errorCodes } from '@naru/kafka-protocol';
import {
  type BatchHeader,
  batchHeaderBytes,
  DecodeBudget,
  none,
  RecordError,
  RecordFrames,
  RecordReader,
  readBatchHeader,
  reframeBatch,
  summarizeRecords,
} from '@naru/record';
import type { Task, TaskMemory } from '@naru/runtime/workers';
import { workerProgram } from '../../log/worker-program.ts';
import { isWithin, type TimestampLimits, timestampMessage } from './timestamp-limits.ts';

/** Maximum number of invalid records that a response lists. */
const badRecordsMax = 1_000;

export interface RecordRules {
  /** Whether all fields of each record must be readable, and whether it also needs a key. */
  readonly fields?: 'readable' | 'keyed' | undefined;
  /** Undefined if the timestamps of the records are not used. */
  readonly times?: TimestampLimits | undefined;
  /** The index of the batch's first record among the records of the partition. */
  readonly firstIndex: number;
}

export interface BatchCheck extends RecordRules {
  readonly decodedBytesMax: number;
}

export interface Acceptance {
  readonly kind: 'accepted';
  readonly maxTimestampMs: number;
  /** The same records in a form that every release can read, if the batch does not have that form. */
  readonly replacement?: Uint8Array;
}

export interface Refusal {
  /** `undecoded`: the batch is too large or cannot be decompressed, so nothing is known about its records. */
  readonly kind: 'refused' | 'undecoded';
  readonly errorCode: number;
  readonly message: string;
  readonly records: { index: number; message: string }[];
}

export type Verdict = Acceptance | Refusal;

export interface CheckedBatch {
  readonly verdict: Verdict;
  readonly decodedBytes: number;
}

/** The budget of one batch, whose limit is already known. */
class BatchBudget extends DecodeBudget {
  override limitFor(): number {
    return this.totalBytesMax;
  }
}

/**
 * The common case: accepts a batch whose records agree with its header, apart from the largest timestamp, and are
 * within the limits. Returns undefined for other batches, which need `checkBatch`.
 */
export function acceptPlainBatch(
  header: BatchHeader,
  content: Uint8Array,
  times: TimestampLimits | undefined,
): Acceptance | undefined {
  try {
    const { minTimestampMs, maxTimestampMs, hasConsecutiveOffsets } = summarizeRecords(header, content);
    const isPlain = hasConsecutiveOffsets && header.baseTimestampMs >= none;
    const isAccepted = isPlain && isWithin(minTimestampMs, times) && isWithin(maxTimestampMs, times);
    return isAccepted ? { kind: 'accepted', maxTimestampMs } : undefined;
  } catch (error) {
    if (error instanceof RecordError) return undefined;
    throw error;
  }
}

/** Decodes the records of a batch, and applies the rules to them. */
export function checkBatch(batch: Uint8Array, check: BatchCheck): CheckedBatch {
  const budget = new BatchBudget(check.decodedBytesMax);
  return { verdict: verdictOf(batch, check, budget), decodedBytes: budget.spentBytes };
}

/** Applies `checkBatch` to the batch at the start of the memory. */
export const checkBatchTask: Task<BatchCheck, CheckedBatch> = {
  name: 'check-batch',
  program: workerProgram,
  lane: 'request',
  run: (check, [memory]) => checkBatch((memory as TaskMemory).bytes, check),
};

/** Producers split a batch that is too large, and send the parts. */
export function tooLarge(cause: string, bytesMax: number): Refusal {
  const message = `${cause} (${bytesMax} bytes) after decompression`;
  return { kind: 'undecoded', errorCode: errorCodes.MESSAGE_TOO_LARGE, message, records: [] };
}

export function isTooLarge(verdict: Verdict): boolean {
  return verdict.kind === 'undecoded' && verdict.errorCode === errorCodes.MESSAGE_TOO_LARGE;
}

function verdictOf(batch: Uint8Array, check: BatchCheck, budget: BatchBudget): Verdict {
  const header = readBatchHeader(batch);
  let content: Uint8Array | undefined;
  try {
    const reader = check.fields && new RecordReader(batch, budget);
    const stored = batch.subarray(batchHeaderBytes, header.sizeBytes);
    content = reader?.content ?? budget.decompress(header.compression, stored, check.decodedBytesMax);
    const verdict: Verdict = acceptPlainBatch(header, content, check.times) ??
      refusalOfTimes(new RecordFrames(header, content), check) ?? {
        kind: 'accepted',
        maxTimestampMs: summarizeRecords(header, content).maxTimestampMs,
        replacement: reframeBatch(batch, content),
      };
    if (reader === undefined || verdict.kind !== 'accepted') return verdict;
    const { replacement } = verdict;
    return refusalOfFields(replacement ? new RecordReader(replacement, budget) : reader, check) ?? verdict;
  } catch (error) {
    if (!(error instanceof RecordError)) throw error;
    if (error.code === 'too-large') return tooLarge('The batch exceeds batch.max.decoded.bytes', check.decodedBytesMax);
    const kind = content === undefined || error.code !== 'corrupt' ? 'undecoded' : 'refused';
    const message = `The records cannot be read (${error.message})`;
    return { kind, errorCode: errorCodes.INVALID_RECORD, message, records: [] };
  }
}

function refusalOfTimes(frames: RecordFrames, { times, firstIndex }: RecordRules): Refusal | undefined {
  if (times === undefined) return undefined;
  const records: Refusal['records'] = [];
  let message: string | undefined;
  while (frames.next() && records.length < badRecordsMax) {
    if (isWithin(frames.timestampMs, times)) continue;
    message ??= timestampMessage(frames.timestampMs, times);
    records.push({ index: firstIndex + frames.index, message: `timestamp ${frames.timestampMs} is out of range` });
  }
  return message ? { kind: 'refused', errorCode: errorCodes.INVALID_TIMESTAMP, message, records } : undefined;
}

function refusalOfFields(reader: RecordReader, { fields, firstIndex }: RecordRules): Refusal | undefined {
  // A record without a key could never be replaced by compaction.
  const message = 'Compacted topic cannot accept message without key';
  const records: Refusal['records'] = [];
  for (let index = firstIndex; reader.next(); index++) {
    if (fields === 'keyed' && reader.key === null && records.length < badRecordsMax) records.push({ index, message });
  }
  return records.length > 0 ? { kind: 'refused', errorCode: errorCodes.INVALID_RECORD, message, records } : undefined;
}
