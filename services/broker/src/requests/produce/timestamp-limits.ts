import { type BatchHeader, none } from '@naru/record';
import { type LogConfig, unlimited } from '../../log/log-config.ts';

/** The timestamps that a topic accepts at one moment. */
export interface TimestampLimits {
  readonly nowMs: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

/** Covers the time for which a busy producer holds its batches, so that a full load does not cause further work. */
const clockDistanceMsMax = 10_000;
/** A believed header shortens the life of a new record by at most this share of the retention. */
const retentionShareMax = 0.01;

/** Returns undefined if the broker sets the timestamps. */
export function timestampLimitsOf(config: LogConfig, nowMs: number): TimestampLimits | undefined {
  if (config['message.timestamp.type'] !== 'CreateTime') return undefined;
  return {
    nowMs,
    firstMs: Math.max(nowMs - config['message.timestamp.before.max.ms'], Number.MIN_SAFE_INTEGER),
    lastMs: Math.min(nowMs + config['message.timestamp.after.max.ms'], Number.MAX_SAFE_INTEGER),
  };
}

/** Accepts every timestamp that a log can store. */
export function withoutLimits({ nowMs }: TimestampLimits): TimestampLimits {
  return { nowMs, firstMs: Number.MIN_SAFE_INTEGER, lastMs: Number.MAX_SAFE_INTEGER };
}

/** Records without a timestamp are always accepted. They are considered as old as their segment. */
export function isWithin(timestampMs: number, limits: TimestampLimits | undefined): boolean {
  if (limits === undefined || timestampMs === none) return true;
  return timestampMs >= limits.firstMs && timestampMs <= limits.lastMs;
}

/**
 * Whether the timestamps in a header are so close to the broker's clock that an error in them does little harm. This
 * spares the decompression of live traffic, which would cost more than the rest of an append. A header says nothing
 * about the oldest record, so it never suffices if the topic limits the age of records.
 */
export function isCurrent(header: BatchHeader, limits: TimestampLimits, config: LogConfig): boolean {
  const retentionMs = config['retention.ms'] === unlimited ? Number.POSITIVE_INFINITY : config['retention.ms'];
  const distanceMs = Math.min(clockDistanceMsMax, retentionShareMax * retentionMs);
  return (
    limits.firstMs < 0 &&
    limits.nowMs - distanceMs <= header.baseTimestampMs &&
    header.baseTimestampMs <= header.maxTimestampMs &&
    header.maxTimestampMs <= Math.min(limits.lastMs, limits.nowMs + distanceMs)
  );
}

/** Explains why a timestamp is not within the limits. */
export function timestampMessage(timestampMs: number, { nowMs, lastMs }: TimestampLimits): string {
  const hint = unitHint(timestampMs, nowMs);
  if (!Number.isSafeInteger(timestampMs)) return `timestamp ${timestampMs} is out of range${hint}`;
  const isAhead = timestampMs > lastMs;
  const setting = isAhead ? 'message.timestamp.after.max.ms' : 'message.timestamp.before.max.ms';
  const distance = `${Math.abs(timestampMs - nowMs)} ms ${isAhead ? 'ahead of' : 'behind'} the broker's clock`;
  return `timestamp ${timestampMs} is ${distance}, more than ${setting}${hint}`;
}

/** Units that are often used by mistake, in milliseconds. */
const otherUnits = { seconds: 1_000, microseconds: 1 / 1_000, nanoseconds: 1 / 1_000_000 };
const dayMs = 24 * 60 * 60 * 1000;

/** A hint for a timestamp that is close to now in another unit. */
function unitHint(timestamp: number, nowMs: number): string {
  const unit = Object.entries(otherUnits).find(([, ms]) => Math.abs(timestamp * ms - nowMs) < dayMs)?.[0];
  return unit === undefined ? '' : `; it looks like ${unit}, and must be milliseconds`;
}
