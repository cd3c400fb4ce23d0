import { parseDuration } from '@naru/runtime/units';
import { UsageError } from '../flags.ts';

const time = /^\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:?\d\d)?)?$/;

/** Parses `10m` or a time. Without a zone the time is in UTC, as in the logs. */
export function sinceMs(text: string | undefined, nowMs: number, flag = 'since'): number {
  if (text === undefined) return Number.NEGATIVE_INFINITY;
  const agoMs = parseDuration(text);
  if (agoMs !== undefined) return nowMs - agoMs;
  const match = time.exec(text);
  const hasZone = match?.[1] === undefined || match[4] !== undefined;
  const parsed = match === null ? Number.NaN : Date.parse(hasZone ? text : `${text}Z`);
  if (!Number.isNaN(parsed)) return parsed;
  throw new UsageError(`--${flag} must be 30s, 10m, 2h, 1d or a time such as 2026-03-01T14:05, not '${text}'`);
}
