import { errorCodes } from '@naru/kafka-protocol';
import {
  type BatchHeader,
  DecodeBudget,
  elementBytes,
  RecordError,
  RecordReader,
  readBatchHeader,
  validateBatch,
} from '@naru/record';
import type { broker } from '@naru/rpc';
import { isCompacted, type LogConfig } from '../../log/log-config.ts';
import { codeOf, invalidBatchCodeOf } from '../../replication/error-codes.ts';
import { partitionResult } from './pending-produce.ts';

/** Maximum number of invalid records that a response lists. */
const badRecordsMax = 1_000;

/** The number of records that take a few milliseconds to check. */
const recordsPerStep = 10_000;

const noTime = { maxTimestampMs: -1 };

/** A request may always decode to this multiple of its size, so that only extreme compression is rejected. */
const requestExpansionAllowed = 100;

export interface DecodeLimits {
  /** `batch.max.decoded.bytes`. */
  readonly batchBytesMax: number;
  /** `request.max.decoded.bytes`. */
  readonly requestBytesMax: number;
}

/** The budget that all partitions of a request share. */
export function decodeBudgetOf(
  { partitions }: Pick<broker.ProduceRequest, 'partitions'>,
  limits: DecodeLimits,
): DecodeBudget {
  let bytes = 0;
  for (const { records } of partitions) bytes += records.length;
  return new DecodeBudget(Math.max(limits.requestBytesMax, requestExpansionAllowed * bytes), limits.batchBytesMax);
}

/** Returns the reason why a record is invalid; undefined when it is valid. */
type RecordCheck = (record: RecordReader) => string | undefined;

/**
 * Validates all batches before the first is appended, because the append is atomic. Returns undefined if they are
 * valid. Records are decoded only if the topic requires it, or to list the invalid records. The generator yields the
 * number of decoded bytes before and after each batch that it decodes, so that the caller can continue in another turn
 * of the event loop.
 */
export function* validateRecords(
  requested: broker.PartitionRecords,
  config: LogConfig,
  nowMs: number,
  budget: DecodeBudget,
): Generator<number, broker.PartitionAppended | undefined> {
  const { records } = requested;
  const limits = { maxBatchBytes: config['max.message.bytes'], source: 'producer' } as const;
  if (records.length === 0) return partitionResult(requested, codeOf['invalid-record'], 'no record batch');
  if (records.length > config['segment.bytes']) {
    const message = `${records.length} bytes in one request are more than segment.bytes ${config['segment.bytes']}`;
    return partitionResult(requested, errorCodes.RECORD_LIST_TOO_LARGE, message);
  }
  // The cleaner must be able to read the records of a compacted topic.
  const check = isCompacted(config) ? keyError : config['check.records'] ? readable : undefined;
  const times = config['message.timestamp.type'] === 'CreateTime' ? timesAround(nowMs, config) : undefined;
  let recordsCount = 0;
  for (let position = 0; position < records.length; ) {
    const validation = validateBatch(records, position, limits);
    if (validation.kind === 'invalid') {
      const { maxTimestampMs } = validation.reason === 'bad-number' ? readBatchHeader(records, position) : noTime;
      if (maxTimestampMs <= Number.MAX_SAFE_INTEGER) {
        return partitionResult(requested, invalidBatchCodeOf[validation.reason], validation.message);
      }
      const message = `timestamp ${maxTimestampMs} is out of range${unitHint(maxTimestampMs, nowMs)}`;
      return partitionResult(requested, errorCodes.INVALID_TIMESTAMP, message);
    }
    const { header, end } = validation;
    if (times !== undefined && !isWithin(header.maxTimestampMs, times)) {
      const bad = yield* pacedBadRecords(records.subarray(position, end), recordsCount, timeError(times), budget);
      const message = timeMessage(header, times);
      return {
        ...partitionResult(requested, errorCodes.INVALID_TIMESTAMP, message),
        badRecords: { records: bad.records },
      };
    }
    if (check !== undefined) {
      const bad = yield* pacedBadRecords(records.subarray(position, end), recordsCount, check, budget);
      if (bad.message !== undefined) {
        const message = `${bad.message} in topic partition ${requested.topic}-${requested.partition}`;
        // Producers split a batch that is too large, and send the parts.
        if (bad.isTooLarge) return partitionResult(requested, errorCodes.MESSAGE_TOO_LARGE, message);
        return {
          ...partitionResult(requested, codeOf['invalid-record'], message),
          badRecords: { records: bad.records },
        };
      }
    }
    recordsCount += header.recordsCount;
    position = end;
  }
  return undefined;
}

/** The invalid records with the message of the first one, or the reason why the batch cannot be read. */
interface BadRecords {
  readonly records: broker.BadRecord[];
  readonly message: string | undefined;
  readonly isTooLarge?: boolean;
}

function* pacedBadRecords(
  batch: Uint8Array,
  firstIndex: number,
  check: RecordCheck,
  budget: DecodeBudget,
): Generator<number, BadRecords> {
  yield 0;
  const checking = badRecords(batch, firstIndex, check, budget);
  for (;;) {
    const beforeBytes = budget.spentBytes;
    const step = checking.next();
    yield budget.spentBytes - beforeBytes + (step.done ? 0 : step.value);
    if (step.done) return step.value;
  }
}

/** Yields the work of each step that the budget has not counted in that step, in decoded bytes. */
function* badRecords(
  batch: Uint8Array,
  firstIndex: number,
  check: RecordCheck,
  budget: DecodeBudget,
): Generator<number, BadRecords> {
  if (budget.isSpent)
    return tooLarge('The batches of the request exceed request.max.decoded.bytes', budget.totalBytesMax);
  const records: broker.BadRecord[] = [];
  try {
    const reader = new RecordReader(batch, budget);
    for (let index = firstIndex; reader.next(); index++) {
      const message = check(reader);
      if (message !== undefined && records.length < badRecordsMax) records.push({ index, message });
      if ((index - firstIndex + 1) % recordsPerStep === 0) yield recordsPerStep * elementBytes;
    }
    return { records, message: records[0]?.message };
  } catch (error) {
    if (!(error instanceof RecordError)) throw error;
    if (error.code === 'too-large')
      return tooLarge('The batch exceeds batch.max.decoded.bytes', budget.limitFor(batch.length));
    return { records: [], message: `The records cannot be read (${error.message})` };
  }
}

function tooLarge(cause: string, bytesMax: number): BadRecords {
  return { records: [], message: `${cause} (${bytesMax} bytes) after decompression`, isTooLarge: true };
}

/** Accepts every record that can be decoded. */
const readable: RecordCheck = () => undefined;

/** A record without a key could never be replaced by compaction. */
function keyError({ key }: RecordReader): string | undefined {
  return key === null ? 'Compacted topic cannot accept message without key' : undefined;
}

interface Times {
  readonly nowMs: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

function timesAround(nowMs: number, config: LogConfig): Times {
  const firstMs = nowMs - config['message.timestamp.before.max.ms'];
  return { nowMs, firstMs, lastMs: nowMs + config['message.timestamp.after.max.ms'] };
}

/** Records without a timestamp (-1) are always accepted. They are considered as old as their segment. */
function isWithin(timestampMs: number, { firstMs, lastMs }: Times): boolean {
  return timestampMs < 0 || (timestampMs >= firstMs && timestampMs <= lastMs);
}

function timeError(times: Times): RecordCheck {
  return ({ timestampMs }) => (isWithin(timestampMs, times) ? undefined : `timestamp ${timestampMs} is out of range`);
}

function timeMessage({ maxTimestampMs }: BatchHeader, times: Times): string {
  const isAhead = maxTimestampMs > times.lastMs;
  const setting = isAhead ? 'message.timestamp.after.max.ms' : 'message.timestamp.before.max.ms';
  const distance = `${Math.abs(maxTimestampMs - times.nowMs)} ms ${isAhead ? 'ahead of' : 'behind'} the broker's clock`;
  return `timestamp ${maxTimestampMs} is ${distance}, more than ${setting}${unitHint(maxTimestampMs, times.nowMs)}`;
}

/** Units that are often used by mistake, in milliseconds. */
const otherUnits = { seconds: 1_000, microseconds: 1 / 1_000, nanoseconds: 1 / 1_000_000 };
const dayMs = 24 * 60 * 60 * 1000;

/** A hint for a timestamp that is close to now in another unit. */
function unitHint(timestamp: number, nowMs: number): string {
  const unit = Object.entries(otherUnits).find(([, ms]) => Math.abs(timestamp * ms - nowMs) < dayMs)?.[0];
  return unit === undefined ? '' : `; it looks like ${unit}, and must be milliseconds`;
}
