import type { scheduleState, schedules } from '@naru/rpc';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { hasFixedTimes, nextCronTime } from './cron-times.ts';

const everyMsMin = 100;
const yearMs = 365 * 86_400_000;
const aheadMsMax = 100 * yearMs;
const textLengthMax = 256;
/** Longer than a failover or a restart. */
const catchUpMs = 600_000;
/** After a smaller step back of the clocks, a rule simply waits for its next time. */
export const clockErrorMs = 60_000;
/** As with Debian's cron, a smaller step back must not repeat a time of day. */
const fixedTimesErrorMs = 3 * 3_600_000;

/** The first occurrence after the one at `anchorMs` that a delivery at `afterMs` does not cover, if there is one. */
export function nextOccurrence(rule: schedules.Recurrence, anchorMs: number, afterMs: number): number | undefined {
  const { everyMs, cron, timeZone } = rule;
  if (cron === '') return anchorMs + (Math.floor((afterMs - anchorMs) / everyMs) + 1) * everyMs;
  const nextMs = nextCronTime(cron, timeZone, anchorMs);
  return nextMs !== undefined && covers(rule, afterMs, nextMs) ? nextCronTime(cron, timeZone, afterMs) : nextMs;
}

/**
 * Whether a late delivery at `sentMs` also stands for the occurrence at `dueMs`. The times of a skipped hour are only a
 * millisecond apart, so without an allowance even a prompt delivery of the first would cover the others.
 */
export function covers({ cron }: schedules.Recurrence, sentMs: number, dueMs: number): boolean {
  const isCatchingUp = cron !== '' && dueMs % 1_000 !== 0;
  return dueMs + (isCatchingUp ? catchUpMs : 0) <= sentMs;
}

/** Whether two due times of a rule lead to the same occurrences after `nowMs`. */
export function isSameTiming(rule: schedules.Recurrence, oneMs: number, otherMs: number, nowMs: number): boolean {
  const coming = (dueMs: number): number | undefined => (dueMs > nowMs ? dueMs : nextOccurrence(rule, dueMs, nowMs));
  return oneMs === otherMs || coming(oneMs) === coming(otherMs);
}

/**
 * The next time of a rule whose stored time was computed before the clocks were set back, or undefined if that time
 * stands. It stands if only one occurrence precedes it, because that occurrence may have been delivered early.
 */
export function correctedDueMs(stored: scheduleState.StoredSchedule, nowMs: number): number | undefined {
  const { recurrence: rule, regularMs: dueMs = stored.dueMs, computedMs = 0, startMs = 0, expiresMs } = stored;
  if (rule === undefined || expiresMs !== undefined) return undefined;
  const isCron = rule.cron !== '';
  if (computedMs - nowMs <= (isCron && hasFixedTimes(rule.cron) ? fixedTimesErrorMs : clockErrorMs)) return undefined;
  const after = (ms: number): number => nextOccurrence(rule, isCron ? ms : dueMs, ms) ?? dueMs;
  const firstMs = after(Math.max(nowMs, startMs - 1));
  return after(firstMs) < dueMs ? firstMs : undefined;
}

/** Equal for two declarations of the same rule. */
export function ruleText({ everyMs, cron, timeZone }: schedules.Recurrence): string {
  return cron === '' ? String(everyMs) : `${cron.trim().replace(/\s+/g, ' ')} ${timeZone || 'UTC'}`.toLowerCase();
}

/** Validates the timing of a new schedule, and returns the time of its first occurrence. */
export function firstDueMs({ atMs, delayMs, recurrence }: schedules.NewSchedule, nowMs: number): number | Refusal {
  if (atMs !== undefined && delayMs !== undefined) return invalid('A schedule has a time or a delay, but not both.');
  const startMs = delayMs === undefined ? atMs : nowMs + delayMs;
  if (startMs !== undefined && (startMs < 3 * yearMs || startMs > nowMs + aheadMsMax)) {
    return invalid(`The time ${startMs} is before 1973 or over 100 years ahead. Specify it in milliseconds.`);
  }
  if (recurrence === undefined) return startMs ?? invalid('A schedule needs a time, a delay or a recurrence.');
  const { everyMs, cron, timeZone } = recurrence;
  if (cron !== '') {
    if (everyMs !== 0) return invalid('A schedule has an interval or a cron expression, but not both.');
    return firstByCron(recurrence, Math.max(nowMs, (startMs ?? 0) - 1));
  }
  if (timeZone !== '') return invalid('A time zone applies only to a cron expression.');
  if (everyMs < everyMsMin || everyMs > aheadMsMax) {
    return invalid(`The interval must be between ${everyMsMin} ms and 100 years, not ${everyMs} ms.`);
  }
  if (startMs !== undefined && startMs >= nowMs) return startMs;
  return nextOccurrence(recurrence, startMs ?? nowMs, nowMs) as number;
}

function firstByCron(rule: schedules.Recurrence, afterMs: number): number | Refusal {
  const { cron, timeZone } = rule;
  if (cron.length > textLengthMax || timeZone.length > textLengthMax) {
    return invalid(`A cron expression and a time zone can each have up to ${textLengthMax} characters.`);
  }
  if (timeZone !== '' && !isTimeZone(timeZone)) {
    return invalid(`The time zone ${JSON.stringify(timeZone)} is unknown. Use an IANA name, such as Europe/Berlin.`);
  }
  const named = `The cron expression ${JSON.stringify(cron)}`;
  const example = 'For example, "30 2 * * *" means every day at 02:30.';
  // The library would read such a text as a date.
  if (cron.includes(':')) return invalid(`${named} must not contain a colon. ${example}`);
  try {
    return nextOccurrence(rule, afterMs, afterMs) ?? invalid(`${named} matches no future time.`);
  } catch (error) {
    return invalid(`${named} is invalid: ${(error as Error).message.replace(/^Cron\w+: |\.$/g, '')}. ${example}`);
  }
}

function isTimeZone(timeZone: string): boolean {
  try {
    return new Date(0).toLocaleString('en', { timeZone }) !== '';
  } catch {
    return false;
  }
}

export function invalid(message: string): Refusal {
  return refuse('INVALID_CONFIG', message);
}
