// Rules that the brokers accept, but that probably do not mean what their author has intended.
import type { schedules } from '@naru/rpc';

/** The IANA names with three letters, except for EST and MST, which are mistaken for zones with summer time. */
const plainZones = ['UTC', 'UCT', 'GMT', 'CET', 'EET', 'MET', 'WET', 'HST', 'PRC', 'ROC', 'ROK'];
/** What an abbreviation usually stands for, if that is not the zone that Node.js gives it. */
const usualZones: Readonly<Record<string, string>> = {
  ACT: 'Australia/Adelaide',
  ART: 'America/Argentina/Buenos_Aires',
  AST: 'America/Halifax',
  BST: 'Europe/London',
  ECT: 'America/Guayaquil',
  EST: 'America/New_York',
  MST: 'America/Denver',
  NST: 'America/St_Johns',
  SST: 'Pacific/Pago_Pago',
};
const days = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];

/** Throws a `TypeError` with the actual meaning of such a rule, and the spelling of the probable one. */
export function checkRule({ cron, timeZone }: schedules.Recurrence): void {
  const mistakes = [zoneMistake(timeZone), dialectMistake(cron.trim().split(/\s+/))].filter(
    (text) => text !== undefined,
  );
  if (mistakes.length > 0) throw new TypeError(mistakes.join('. Also, '));
}

function zoneMistake(timeZone: string): string | undefined {
  const name = timeZone.toUpperCase();
  if (!/^[A-Z]{3}$/.test(name) || plainZones.includes(name)) return undefined;
  const usual = usualZones[name];
  if (name === 'EST' || name === 'MST')
    return `the time zone '${timeZone}' has no summer time; for a zone that has, write '${usual}', and otherwise 'Etc/GMT+${name === 'EST' ? 5 : 7}'`;
  const actual = resolved(timeZone);
  if (actual === undefined) return undefined;
  const spelling = usual === undefined ? `'${actual}'` : `'${usual}' if you mean that zone, and otherwise '${actual}'`;
  return `the time zone '${timeZone}' is not an IANA name, and means ${actual}; write ${spelling}`;
}

/** Returns undefined for an unknown zone, which the broker refuses. */
function resolved(timeZone: string): string | undefined {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  } catch {
    return undefined;
  }
}

function dialectMistake(fields: readonly string[]): string | undefined {
  const named = `the cron expression '${fields.join(' ')}'`;
  // AWS requires `?` in one of its fields for days, which are the hour and the month if seconds come first.
  if (fields.length === 6 && (fields[2] === '?' || fields[4] === '?')) {
    const [second, minute, hour, day, weekday = ''] = fields.map((field) => (field === '?' ? '*' : field));
    const meaning = `second ${second} of minute ${minute} of ${hour === '*' ? 'every hour' : `hour ${hour}`}`;
    const spelling = [second, minute, hour, day, dayNames(weekday, 1)].join(' ');
    return `${named} begins with seconds, and means ${meaning}; for its meaning on AWS, write '${spelling}'`;
  }
  const weekdayAt = fields.length === 5 ? 4 : 5;
  const [day = '', , weekday = '*'] = fields.slice(weekdayAt - 2);
  const withWeekday = (text: string): string => fields.map((field, i) => (i === weekdayAt ? text : field)).join(' ');
  // Quartz has no day 0.
  if (day === '?' && dayNames(weekday, 0) !== weekday && !/(?<![#/\d])0/.test(weekday)) {
    const spelling = `for its meaning in Quartz, write '${withWeekday(dayNames(weekday, 1))}'`;
    return `${named} means ${dayNames(weekday, 0)}, because Sunday is 0; ${spelling}. Names of days are never ambiguous`;
  }
  const isRestricted = (field: string): boolean => field !== '*' && field !== '?' && !field.startsWith('+');
  if ([day, weekday].every(isRestricted) && [day, weekday].some((field) => field.startsWith('*'))) {
    const spelling = `to require both, as Debian's cron does here, write '${withWeekday(`+${weekday}`)}'`;
    return `${named} matches if either the day of the month or the day of the week does; ${spelling}. For either, replace '*' with a range`;
  }
  return undefined;
}

/** Replaces the numbers of days, but not the steps after `/` or the weeks after `#`. */
function dayNames(field: string, sunday: number): string {
  return field.replace(/(?<![#/\d])\d(?!\d)/g, (digit) => days[(Number(digit) + 7 - sunday) % 7] as string);
}
