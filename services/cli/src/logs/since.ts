import { UsageError } from '../flags.ts';

const unitMs: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

const time = /^\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:?\d\d)?)?$/;

/** Returns the milliseconds of a text such as `10m`, or undefined for any other text. */
export function parseDuration(text: string): number | undefined {
  const [, count, unit = ''] = /^(\d+)([smhd])$/.exec(text) ?? [];
  return count === undefined ? undefined : Number(count) * (unitMs[unit] as number);
}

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
