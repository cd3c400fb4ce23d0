import { type LogConfig, unlimited } from './log-config.ts';

/** The properties of a segment that retention depends on. */
export interface RetainedSegment {
  readonly sizeBytes: number;
  /**
   * The timestamp of the newest record, or the time of the last write if the timestamps do not reflect the age of the
   * segment.
   */
  readonly newestMs: number;
}

/**
 * Whether the largest timestamp of a segment reflects its age. This is false if there is no timestamp (-1), or if the
 * timestamp is further in the future than `message.timestamp.after.max.ms` allows, which may not have been enforced
 * when the record was written. Otherwise a single timestamp in microseconds would block time-based retention for its
 * segment and all later segments.
 */
export function showsAge(
  maxTimestampMs: number,
  config: Pick<LogConfig, 'message.timestamp.after.max.ms'>,
  nowMs: number,
): boolean {
  return maxTimestampMs >= 0 && maxTimestampMs <= nowMs + config['message.timestamp.after.max.ms'];
}

/** Live records reach a file within this time, even on a follower that lags. */
export const arrivalMsMax = 3_600_000;

/**
 * Whether the largest timestamp of a segment confirms the time of its last write. Otherwise the records were imported
 * or copied later, or the clock of this host was wrong.
 */
export function showsArrival(maxTimestampMs: number, writtenMs: number): boolean {
  return Math.abs(writtenMs - maxTimestampMs) <= arrivalMsMax;
}

/**
 * Whether the oldest segment of a log of `logBytes` bytes has exceeded `retention.ms` or `retention.bytes`. As in
 * Kafka, a segment is deleted by size only if the remaining log is at least as large as the limit.
 */
export function isExpired(
  segment: RetainedSegment,
  logBytes: number,
  config: Pick<LogConfig, 'retention.ms' | 'retention.bytes'>,
  nowMs: number,
): boolean {
  if (config['retention.ms'] !== unlimited && nowMs - segment.newestMs > config['retention.ms']) return true;
  return config['retention.bytes'] !== unlimited && logBytes - segment.sizeBytes >= config['retention.bytes'];
}
