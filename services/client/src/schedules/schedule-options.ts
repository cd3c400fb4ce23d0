import type { schedules } from '@naru/rpc';
import { checkOptions, isCount, isObject, isText, mustBe } from '../usage.ts';
import { checkRule } from './mistaken-rules.ts';

/** Limits the wait of a call. A change that has already been sent may still be made. */
export interface ScheduleCallOptions {
  /** Default: `delivery.timeout.ms`. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** When a record is due. Specify `at` or `delayMs`, or a rule with `everyMs` or `cron`, or one of each pair. */
export interface ScheduleOptions extends ScheduleCallOptions {
  /** A date, or milliseconds since the epoch. A past time means now. With a rule, it is the start of the rule. */
  readonly at?: Date | number | undefined;
  /** The delay from the arrival of the call at the cluster. */
  readonly delayMs?: number | undefined;
  /** Repeats the record at this interval of at least 100 ms. */
  readonly everyMs?: number | undefined;
  /** Repeats the record at the times of an expression with five fields, or with six if seconds come first. */
  readonly cron?: string | undefined;
  /** The IANA time zone of `cron`. Default: UTC. */
  readonly timeZone?: string | undefined;
  /** Replaces the topic's waiting record with this id. A rule needs an id. Default: a random id. */
  readonly id?: string | undefined;
  /** Moves the next time of a waiting record that has the same rule. Default: that record keeps its time. */
  readonly reschedule?: boolean | undefined;
}

/** A record that the cluster has stored for later. */
export interface ScheduleResult {
  readonly topic: string;
  readonly partition: number;
  readonly id: string;
  /** The time of the next delivery, in milliseconds since the epoch. */
  readonly dueAt: number;
  /** Whether a record with this id was still waiting. That record will not be delivered. */
  readonly replaced: boolean;
  /** Present if a waiting record with the same rule has kept its time, although the call asked for another. */
  readonly timeIgnored?: true;
  /** Present with `timeIgnored`, and says how to move the time. The producer also logs it. */
  readonly warnings?: readonly string[];
}

const known = ['at', 'delayMs', 'everyMs', 'cron', 'timeZone', 'id', 'reschedule', 'timeoutMs', 'signal'];
const usage = "schedule takes a record and its time: schedule({ topic: 'reminders', value }, { delayMs: 60_000 })";

/** Checks the types of the options. The broker checks their values. */
export function timingOf(options: ScheduleOptions): Omit<schedules.NewSchedule, 'partition' | 'content'> {
  mustBe(isObject(options), usage);
  checkOptions('schedule', options);
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new TypeError(`schedule has no option '${unknown}'; its options are ${known.join(', ')}`);
  const { at, delayMs, everyMs, cron, timeZone, id, reschedule } = options;
  mustBe(
    reschedule === undefined || typeof reschedule === 'boolean',
    "schedule's option 'reschedule' is true or false",
  );
  const repeats = everyMs !== undefined || cron !== undefined;
  mustBe(repeats || at !== undefined || delayMs !== undefined, usage);
  mustBe(cron === undefined || (isText(cron) && cron !== ''), "schedule's option 'cron' takes text: '30 2 * * *'");
  const isZone = timeZone === undefined || (isText(timeZone) && timeZone !== '' && cron !== undefined);
  mustBe(isZone, "schedule's option 'timeZone' takes the zone of 'cron': 'Europe/Berlin'");
  mustBe(
    !repeats || id !== undefined,
    "a repeating record needs an 'id', or each start of the program would add another",
  );
  // `instanceof` would not recognize the dates of a test runner's sandbox.
  const atMs = wholeMs('at', typeof at === 'object' ? (at?.getTime?.() ?? Number.NaN) : at);
  const recurrence = { everyMs: wholeMs('everyMs', everyMs) ?? 0, cron: cron ?? '', timeZone: timeZone ?? '' };
  if (cron !== undefined) checkRule(recurrence);
  // A delay that is computed from a deadline is negative once that deadline has passed.
  const delay = wholeMs('delayMs', Number.isFinite(delayMs) ? Math.max(0, delayMs as number) : delayMs);
  return { atMs, delayMs: delay, recurrence: repeats ? recurrence : undefined, reschedule };
}

function wholeMs(name: string, value: unknown): number | undefined {
  if (value === undefined) return undefined;
  if (typeof value === 'number' && isCount(Math.ceil(value))) return Math.ceil(value);
  throw new TypeError(
    `schedule's option '${name}' takes ${name === 'at' ? 'a valid Date or ' : ''}a number of milliseconds`,
  );
}

/** UTF-8 has no lone surrogates, so two ids with them could be equal on the wire. */
export function checkId(id: unknown): void {
  const isId = isText(id) && id !== '' && Buffer.byteLength(id) <= 255 && !/\p{Surrogate}/u.test(id);
  mustBe(isId, "the id of a scheduled record is text of 1 to 255 bytes: 'reminder-42'");
}
