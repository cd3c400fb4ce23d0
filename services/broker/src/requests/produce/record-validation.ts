import { errorCodes } from '@naru/kafka-protocol';
import { type BatchHeader, DecodeBudget, readBatchHeader, validateBatch } from '@naru/record';
import type { broker } from '@naru/rpc';
import { isCompacted, type LogConfig } from '../../log/log-config.ts';
import { codeOf, invalidBatchCodeOf } from '../../replication/error-codes.ts';
import type { BatchChecker } from './batch-checker.ts';
import { partitionResult } from './pending-produce.ts';
import { isWithin, type TimeRange } from './record-check.ts';
import type { CheckStep } from './validation-queue.ts';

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

/**
 * Validates all batches before the first is appended, because the append is atomic. Returns undefined if they are
 * valid. Records are decoded only if the topic requires it, or to list the invalid records. Throws `WorkerError`.
 */
export function* validateRecords(
  requested: broker.PartitionRecords,
  config: LogConfig,
  nowMs: number,
  budget: DecodeBudget,
  checker: BatchChecker,
): Generator<CheckStep, broker.PartitionAppended | undefined> {
  const { records } = requested;
  const limits = { maxBatchBytes: config['max.message.bytes'], source: 'producer' } as const;
  if (records.length === 0) return partitionResult(requested, codeOf['invalid-record'], 'no record batch');
  if (records.length > config['segment.bytes']) {
    const message = `${records.length} bytes in one request are more than segment.bytes ${config['segment.bytes']}`;
    return partitionResult(requested, errorCodes.RECORD_LIST_TOO_LARGE, message);
  }
  // The cleaner must be able to read the records of a compacted topic.
  const rule = isCompacted(config) ? 'keyed' : config['check.records'] ? 'readable' : undefined;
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
      const bad = yield* checker.check(
        records.subarray(position, end),
        header,
        { rule: times, firstIndex: recordsCount },
        budget,
      );
      const message = timeMessage(header, times);
      return {
        ...partitionResult(requested, errorCodes.INVALID_TIMESTAMP, message),
        badRecords: { records: bad.records },
      };
    }
    if (rule !== undefined) {
      const bad = yield* checker.check(
        records.subarray(position, end),
        header,
        { rule, firstIndex: recordsCount },
        budget,
      );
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

interface Times extends TimeRange {
  readonly nowMs: number;
}

function timesAround(nowMs: number, config: LogConfig): Times {
  const firstMs = nowMs - config['message.timestamp.before.max.ms'];
  return { nowMs, firstMs, lastMs: nowMs + config['message.timestamp.after.max.ms'] };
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
