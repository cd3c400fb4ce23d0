import { DecodeBudget, RecordError, RecordReader } from '@naru/record';
import type { Task, TaskMemory } from '@naru/runtime/workers';
import { workerProgram } from '../../log/worker-program.ts';

/** Maximum number of invalid records that a response lists. */
const badRecordsMax = 1_000;

export interface TimeRange {
  readonly firstMs: number;
  readonly lastMs: number;
}

/** What each record must satisfy: it can be decoded, it also has a key, or its timestamp is within a range. */
export type RecordRule = 'readable' | 'keyed' | TimeRange;

export interface BatchCheck {
  readonly rule: RecordRule;
  /** The index of the batch's first record among the records of the partition. */
  readonly firstIndex: number;
  readonly decodedBytesMax: number;
}

/** The invalid records with the message of the first one, or the reason why the batch cannot be read. */
export interface BadRecords {
  readonly records: { index: number; message: string }[];
  readonly message: string | undefined;
  readonly isTooLarge?: boolean;
}

export interface CheckedBatch extends BadRecords {
  readonly decodedBytes: number;
}

/** The budget of one batch, whose limit is already known. */
class BatchBudget extends DecodeBudget {
  override limitFor(): number {
    return this.totalBytesMax;
  }
}

/** Decodes the records of a batch, and lists those that violate the rule. */
export function checkBatch(batch: Uint8Array, { rule, firstIndex, decodedBytesMax }: BatchCheck): CheckedBatch {
  const budget = new BatchBudget(decodedBytesMax);
  const records: BadRecords['records'] = [];
  try {
    const reader = new RecordReader(batch, budget);
    for (let index = firstIndex; reader.next(); index++) {
      const message = violationOf(rule, reader);
      if (message !== undefined && records.length < badRecordsMax) records.push({ index, message });
    }
    return { records, message: records[0]?.message, decodedBytes: budget.spentBytes };
  } catch (error) {
    if (!(error instanceof RecordError)) throw error;
    const bad: BadRecords =
      error.code === 'too-large'
        ? tooLarge('The batch exceeds batch.max.decoded.bytes', decodedBytesMax)
        : { records: [], message: `The records cannot be read (${error.message})` };
    return { ...bad, decodedBytes: budget.spentBytes };
  }
}

/** Applies `checkBatch` to the batch at the start of the memory. */
export const checkBatchTask: Task<BatchCheck, CheckedBatch> = {
  name: 'check-batch',
  program: workerProgram,
  lane: 'request',
  run: (check, [memory]) => checkBatch((memory as TaskMemory).bytes, check),
};

export function tooLarge(cause: string, bytesMax: number): BadRecords {
  return { records: [], message: `${cause} (${bytesMax} bytes) after decompression`, isTooLarge: true };
}

/** Records without a timestamp (-1) are always accepted. They are considered as old as their segment. */
export function isWithin(timestampMs: number, { firstMs, lastMs }: TimeRange): boolean {
  return timestampMs < 0 || (timestampMs >= firstMs && timestampMs <= lastMs);
}

function violationOf(rule: RecordRule, { key, timestampMs }: RecordReader): string | undefined {
  if (rule === 'readable') return undefined;
  // A record without a key could never be replaced by compaction.
  if (rule === 'keyed') return key === null ? 'Compacted topic cannot accept message without key' : undefined;
  return isWithin(timestampMs, rule) ? undefined : `timestamp ${timestampMs} is out of range`;
}
