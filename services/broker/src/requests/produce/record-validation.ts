import { errorCodes } from '@naru/kafka-protocol';
import {
  attributeBits,
  type BatchHeader,
  batchHeaderBytes,
  batchLayout,
  DecodeBudget,
  hasValidNumbers,
  none,
  readBatchHeader,
  understatesTimestamp,
  updateBatchCrc,
  validateBatch,
  writeInt16,
  writeInt64,
} from '@naru/record';
import type { broker } from '@naru/rpc';
import { WorkerError } from '@naru/runtime';
import { isCompacted, type LogConfig } from '../../log/log-config.ts';
import { codeOf, invalidBatchCodeOf } from '../../replication/error-codes.ts';
import type { BatchChecker } from './batch-checker.ts';
import { partitionResult } from './pending-produce.ts';
import { acceptPlainBatch, type RecordRules, type Refusal, type Verdict } from './record-check.ts';
import {
  isCurrent,
  isWithin,
  type TimestampLimits,
  timestampLimitsOf,
  timestampMessage,
  withoutLimits,
} from './timestamp-limits.ts';
import type { CheckStep } from './validation-queue.ts';

/** A request may always decode to this multiple of its size, so that only extreme compression is rejected. */
const requestExpansionAllowed = 100;
/** The frames of this many uncompressed records are read in less than a millisecond, so no other work comes between. */
const uninterruptedRecordsMax = 16_384;

export interface DecodeLimits {
  /** `batch.max.decoded.bytes`. */
  readonly batchBytesMax: number;
  /** `request.max.decoded.bytes`. */
  readonly requestBytesMax: number;
}

/** The budgets that all partitions of a request share. */
export interface DecodeBudgets {
  /** For the topics that refuse a batch unless all its fields were checked. */
  readonly fields: DecodeBudget;
  /** For the other topics, whose batches must not cause such a refusal. */
  readonly times: DecodeBudget;
}

export function decodeBudgetsOf(
  { partitions }: Pick<broker.ProduceRequest, 'partitions'>,
  { requestBytesMax, batchBytesMax }: DecodeLimits,
): DecodeBudgets {
  let bytes = 0;
  for (const { records } of partitions) bytes += records.length;
  const bytesMax = Math.max(requestBytesMax, requestExpansionAllowed * bytes);
  return { fields: new DecodeBudget(bytesMax, batchBytesMax), times: new DecodeBudget(bytesMax, batchBytesMax) };
}

/**
 * Validates all batches before the first is appended, because the append is atomic. Returns a refusal, or the batches
 * to append. As in Kafka, their headers are corrected from their records, usually in place: retention and searches
 * rely on the largest timestamp, which several libraries get wrong (row 110). Throws `WorkerError`.
 */
export function* validateRecords(
  requested: broker.PartitionRecords,
  config: LogConfig,
  nowMs: number,
  budgets: DecodeBudgets,
  checker: BatchChecker,
): Generator<CheckStep, broker.PartitionAppended | Uint8Array> {
  const { records } = requested;
  const limits = { maxBatchBytes: config['max.message.bytes'], source: 'producer' } as const;
  if (records.length === 0) return partitionResult(requested, codeOf['invalid-record'], 'no record batch');
  if (records.length > config['segment.bytes']) {
    const message = `${records.length} bytes in one request are more than segment.bytes ${config['segment.bytes']}`;
    return partitionResult(requested, errorCodes.RECORD_LIST_TOO_LARGE, message);
  }
  // The cleaner must be able to read the records of a compacted topic.
  const fields = isCompacted(config) ? 'keyed' : config['check.records'] ? 'readable' : undefined;
  const timesOfTopic = timestampLimitsOf(config, nowMs);
  /** All batches so far, once one of them has been replaced. */
  let parts: Uint8Array[] | undefined;
  for (let position = 0, firstIndex = 0; position < records.length; ) {
    const validation = validateBatch(records, position, limits);
    if (validation.kind === 'invalid' && validation.reason !== 'bad-number') {
      return partitionResult(requested, invalidBatchCodeOf[validation.reason], validation.message);
    }
    let header = validation.kind === 'valid' ? validation.header : readBatchHeader(records, position);
    const end = position + header.sizeBytes;
    let times = timesOfTopic;
    const claimsAppendTime = header.timestampType === 'LogAppendTime';
    // For such a batch, Kafka applies the limits only to the header.
    if (claimsAppendTime && times !== undefined && isWithin(header.maxTimestampMs, times)) times = withoutLimits(times);
    if (claimsAppendTime || validation.kind === 'invalid') header = resetIgnored(records.subarray(position), times);
    let verdict: Verdict | undefined;
    if (fields === undefined && header.compression !== 'none') {
      if (times === undefined || isCurrent(header, times, config)) verdict = verdictOfHeader(header, times);
    } else if (fields === undefined && firstIndex + header.recordsCount <= uninterruptedRecordsMax) {
      verdict = acceptPlainBatch(header, records.subarray(position + batchHeaderBytes, end), times);
    }
    verdict ??= yield* decode(records.subarray(position, end), header, { fields, times, firstIndex }, budgets, checker);
    if (verdict.kind !== 'accepted') return resultOf(requested, verdict);

    const { maxTimestampMs, replacement } = verdict;
    const [bytes, at] = replacement === undefined ? [records, position] : [replacement, 0];
    if (times !== undefined && maxTimestampMs !== header.maxTimestampMs) {
      writeInt64(bytes, at + batchLayout.maxTimestamp, maxTimestampMs);
      updateBatchCrc(bytes, at);
    }
    if (validation.kind === 'invalid' && !hasValidNumbers(readBatchHeader(bytes, at))) {
      return partitionResult(requested, invalidBatchCodeOf[validation.reason], validation.message);
    }
    if (replacement !== undefined) parts ??= [records.subarray(0, position)];
    parts?.push(replacement ?? records.subarray(position, end));
    firstIndex += header.recordsCount;
    position = end;
  }
  return parts === undefined ? records : Buffer.concat(parts);
}

/** Kafka ignores these values of a header, but a stored batch must not have them. Returns the new header. */
function resetIgnored(batch: Uint8Array, times: TimestampLimits | undefined): BatchHeader {
  const { attributes, producerId } = readBatchHeader(batch);
  writeInt16(batch, batchLayout.attributes, attributes & ~attributeBits.logAppendTime);
  if (producerId < none) writeInt64(batch, batchLayout.producerId, none);
  if (times === undefined) {
    writeInt64(batch, batchLayout.baseTimestamp, none);
    writeInt64(batch, batchLayout.maxTimestamp, none);
  }
  updateBatchCrc(batch, 0);
  return readBatchHeader(batch);
}

/** The limits and failures of this broker's decoder refuse a batch only if its topic requires readable records. */
function* decode(
  batch: Uint8Array,
  header: BatchHeader,
  rules: RecordRules,
  budgets: DecodeBudgets,
  checker: BatchChecker,
): Generator<CheckStep, Verdict> {
  if (rules.fields !== undefined) return yield* checker.check(batch, header, rules, budgets.fields);
  try {
    const verdict = yield* checker.check(batch, header, rules, budgets.times);
    if (verdict.kind !== 'undecoded') return verdict;
  } catch (error) {
    if (!(error instanceof WorkerError)) throw error;
  }
  return verdictOfHeader(header, rules.times);
}

/** Judges a batch without its records. If its header is evidently wrong, the batch counts as new. */
function verdictOfHeader(header: BatchHeader, times: TimestampLimits | undefined): Verdict {
  const isWrong = times !== undefined && understatesTimestamp(header);
  const maxTimestampMs = isWrong ? Math.max(header.baseTimestampMs, Math.floor(times.nowMs)) : header.maxTimestampMs;
  if (times === undefined || isWithin(maxTimestampMs, times)) return { kind: 'accepted', maxTimestampMs };
  const message = timestampMessage(maxTimestampMs, times);
  return { kind: 'refused', errorCode: errorCodes.INVALID_TIMESTAMP, message, records: [] };
}

function resultOf(requested: broker.PartitionRecords, refusal: Refusal): broker.PartitionAppended {
  const { errorCode, message, records } = refusal;
  const place = ` in topic partition ${requested.topic}-${requested.partition}`;
  const text = errorCode === errorCodes.INVALID_TIMESTAMP ? message : message + place;
  const result = partitionResult(requested, errorCode, text);
  return errorCode === errorCodes.MESSAGE_TOO_LARGE ? result : { ...result, badRecords: { records } };
}
