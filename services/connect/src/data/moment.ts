// The text of dates and times in SQL and in ISO 8601, over a larger range and with more digits than a `Date` has.
import { DataError } from '../api/errors.ts';

/** A time as the milliseconds since 1970, the microseconds after them, and the nanoseconds after those. */
export interface Moment {
  readonly ms: number;
  readonly us: number;
  readonly ns: number;
}

const date = /([+-]?\d{4,7})-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])/.source;
const time = /([01]\d|2[0-4]):([0-5]\d)(?::([0-5]\d|60)(?:\.(\d+))?)?/.source;
const zone = /Z| ?([+-])(\d\d)(?::?(\d\d))?(?::(\d\d))?/.source;
const moment = new RegExp(`^(?=[^ ])(?:${date})?(?:[ T]?${time}(?:${zone})?)?( BC)?$`);
/** The calendar repeats every 400 years. */
const cycleSeconds = 146_097 * 86_400;
const secondNs = 1_000_000_000n;

export const isMoment = (text: string): boolean => moment.test(text);

/** Whether the text of a time names its zone. */
export const hasZone = (text: string): boolean => /:\d\d(?:\.\d+)?(?:Z| ?[+-]\d)/.test(text);

/** Parses a date, a time or both. The default date is 1970-01-01, and the default zone is UTC. */
export function parseMoment(text: string): Moment {
  const match = moment.exec(text);
  if (match === null) throw new DataError('the value is not a date or a time');
  const part = (index: number, absent = 0): number => Number(match[index] ?? absent);
  const year = match[12] === undefined ? part(1, 1970) : 1 - part(1);
  const ns = Number(match[7]?.padEnd(9, '0').slice(0, 9) ?? 0);
  const zoneSeconds = (part(9) * 3_600 + part(10) * 60 + part(11)) * (match[8] === '-' ? -1 : 1);
  // `Date.UTC` moves the years before 100, and ends before PostgreSQL's do.
  const cycles = Math.floor(year / 400) - 5;
  const day = part(3, 1);
  const dayMs = Date.UTC(year - cycles * 400, part(2, 1) - 1, day);
  if (day > 28 && new Date(dayMs).getUTCDate() !== day) throw new DataError('the month has no such day');
  const seconds = dayMs / 1_000 + cycles * cycleSeconds + part(4) * 3_600 + part(5) * 60 + part(6) - zoneSeconds;
  // Beyond 2^53, a number holds whole seconds, but not every millisecond.
  const ms = Math.abs(seconds) < 9e12 ? Math.floor(ns / 1e6) : 0;
  return { ms: seconds * 1_000 + ms, us: Math.floor(ns / 1_000) - ms * 1_000, ns: ns % 1_000 };
}

/** Returns the nanoseconds of a time of day or of a duration such as `-30:00:00.5`, or undefined for other text. */
export function parseClock(text: string): bigint | undefined {
  const [, sign, hours, minutes, seconds = 0, fraction = ''] =
    /^(-?)(\d{1,12}):([0-5]\d)(?::([0-5]\d)(?:\.(\d{1,9}))?)?$/.exec(text) ?? [];
  if (hours === undefined) return undefined;
  return BigInt(`${sign}${Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds)}${fraction.padEnd(9, '0')}`);
}

const padded = (number: number, length = 2): string => String(number).padStart(length, '0');

/** The fraction has 0, 3, 6 or 9 digits. */
function clockOf(seconds: number, ns: number): string {
  const digits = ns % 1e6 === 0 ? padded(ns / 1e6, 3) : ns % 1e3 === 0 ? padded(ns / 1e3, 6) : padded(ns, 9);
  const minutes = Math.floor(seconds / 60);
  return `${padded(Math.floor(minutes / 60))}:${padded(minutes % 60)}:${padded(seconds % 60)}${ns ? `.${digits}` : ''}`;
}

/** The inverse of `parseClock`. */
export function clockText(ns: bigint): string {
  return ns < 0n ? `-${clockText(-ns)}` : clockOf(Number(ns / secondNs), Number(ns % secondNs));
}

/** Divides and rounds down, also before 1970. */
export function floorDivide(ns: bigint, unit: bigint): bigint {
  return (ns < 0n ? ns - unit + 1n : ns) / unit;
}

function partsOf(ns: bigint): { year: number; day: string; clock: string } {
  const whole = floorDivide(ns, secondNs);
  const cycles = Math.floor(Number(whole) / cycleSeconds);
  const seconds = Number(whole) - cycles * cycleSeconds;
  const shifted = new Date(seconds * 1_000);
  return {
    year: shifted.getUTCFullYear() + cycles * 400,
    day: `-${padded(shifted.getUTCMonth() + 1)}-${padded(shifted.getUTCDate())}`,
    clock: clockOf(seconds % 86_400, Number(ns - whole * secondNs)),
  };
}

/** Returns the text of SQL for nanoseconds since 1970. */
export function sqlText(ns: bigint, hasTime = true): string {
  const { year, day, clock } = partsOf(ns);
  return `${padded(year > 0 ? year : 1 - year, 4)}${day}${hasTime ? ` ${clock}` : ''}${year > 0 ? '' : ' BC'}`;
}

/** Returns ISO 8601 text without a zone. */
export function isoText(ns: bigint, hasTime = true): string {
  const { year, day, clock } = partsOf(ns);
  const sign = year < 0 ? '-' : year > 9_999 ? '+' : '';
  return `${sign}${padded(Math.abs(year), sign ? 6 : 4)}${day}${hasTime ? `T${clock}` : ''}`;
}
