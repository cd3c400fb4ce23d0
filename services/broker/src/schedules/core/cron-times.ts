// The times of a cron expression in a zone. A local time is what the zone's clock shows, counted as if it were UTC.
import { Cron, CronDate, CronPattern } from 'croner';

const dayMs = 86_400_000;
/** Limits the records that a skipped hour makes due together. */
const fixedTimesPerHourMax = 60;
const syntax = { sloppyRanges: true };

/**
 * The first time after `afterMs`, or undefined if there is none. Times are whole seconds, except that fixed times which
 * meet at the end of a skipped hour are a millisecond apart. The stored time thus says how many of them have run.
 */
export function nextCronTime(cron: string, timeZone: string, afterMs: number): number | undefined {
  // The library keeps a formatter for each spelling of a zone.
  const timezone = timeZone.toUpperCase() || 'UTC';
  // Without a function to run, the library starts no timer and reads no clock.
  if (timezone === 'UTC' || !hasFixedTimes(cron))
    return new Cron(cron, { ...syntax, timezone }).nextRun(new Date(afterMs))?.getTime();
  // The library's own `fixedTimeRule` merges the times that meet, and drops those of a skipped hour before midnight.
  const localRule = new Cron(cron, { ...syntax, utcOffset: 0 });
  let reachedMs = afterMs - (afterMs % 1_000) - 1_000;
  let dueMs = reachedMs;
  let local: Date | null = new Date(localTimeAt(reachedMs, timezone));
  while (dueMs <= afterMs) {
    local = localRule.nextRun(local);
    if (local === null) return undefined;
    if (local.getTime() > localTimeAt(reachedMs, timezone)) reachedMs = whenReached(local.getTime(), timezone);
    dueMs = Math.max(reachedMs, dueMs + 1);
  }
  return dueMs;
}

/** Whether the expression names times of day, rather than a pace that continues while the clocks change. */
export function hasFixedTimes(cron: string): boolean {
  const { pattern, second, minute, hour } = new CronPattern(cron, undefined, syntax);
  const fields = pattern.trim().split(/\s+/);
  const minuteAndHour = fields.length === 5 ? fields.slice(0, 2) : fields.slice(1, 3);
  const hasWildcard = minuteAndHour.some((field) => /[*?]/.test(field));
  const count = (values: readonly number[]): number => values.filter(Boolean).length;
  return !hasWildcard && count(hour) < 24 && count(second) * count(minute) <= fixedTimesPerHourMax;
}

/** The first second in which the zone's clock shows this local time or a later one. */
function whenReached(localMs: number, zone: string): number {
  const withOffsetAt = (timeMs: number): number => localMs - (localTimeAt(timeMs, zone) - timeMs);
  const [byOldOffset, byNewOffset] = [withOffsetAt(localMs - dayMs), withOffsetAt(localMs + dayMs)];
  const shownMs = [byOldOffset, byNewOffset].find((timeMs) => localTimeAt(timeMs, zone) === localMs);
  if (shownMs !== undefined) return shownMs;
  let [earlyMs, reachedMs] = [byNewOffset, byOldOffset];
  while (reachedMs - earlyMs > 1_000) {
    const middleMs = Math.floor((earlyMs + reachedMs) / 2_000) * 1_000;
    if (localTimeAt(middleMs, zone) < localMs) earlyMs = middleMs;
    else reachedMs = middleMs;
  }
  return reachedMs;
}

function localTimeAt(timeMs: number, zone: string): number {
  const { year, month, day, hour, minute, second } = new CronDate(new Date(timeMs), zone);
  return Date.UTC(year, month, day, hour, minute, second);
}
