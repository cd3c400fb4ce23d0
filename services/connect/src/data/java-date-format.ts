// Java's `SimpleDateFormat` in UTC, with English names and the Gregorian calendar. Unlike Java's, it is not lenient,
// and `S` after the seconds is their fraction.
import { ConnectError, DataError } from '../api/errors.ts';
import { dayMs } from './physical.ts';

/** A compiled date pattern. */
export interface DateFormat {
  /** Returns the text of a date, which may have nanoseconds after its last millisecond. */
  format(date: Date, nanoseconds?: number): string;
  /** Returns the nanoseconds since 1970. Throws a `DataError` unless the whole text is a date that exists. */
  parse(text: string): bigint;
}

/** A run of one pattern letter, or literal text. The letter f stands for the fraction of a second. */
type Part = { readonly letter: string; readonly count: number } | string;

const months = 'January February March April May June July August September October November December'.split(' ');
const weekdays = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');

const dayOfYear = (date: Date): number => Math.floor((date.getTime() - new Date(date).setUTCMonth(0, 1)) / dayMs) + 1;
/** A week begins on Sunday, and belongs to the year in which it ends. */
const endOfWeek = (date: Date): Date => new Date(date.getTime() + (6 - date.getUTCDay()) * dayMs);

const numbers: Readonly<Record<string, (date: Date) => number>> = {
  y: (date) => date.getUTCFullYear(),
  Y: (date) => endOfWeek(date).getUTCFullYear(),
  M: (date) => date.getUTCMonth() + 1,
  w: (date) => Math.ceil(dayOfYear(endOfWeek(date)) / 7),
  W: (date) => Math.ceil((date.getUTCDate() + 6 - date.getUTCDay()) / 7),
  F: (date) => Math.ceil(date.getUTCDate() / 7),
  D: dayOfYear,
  d: (date) => date.getUTCDate(),
  u: (date) => date.getUTCDay() || 7,
  H: (date) => date.getUTCHours(),
  k: (date) => date.getUTCHours() || 24,
  K: (date) => date.getUTCHours() % 12,
  h: (date) => date.getUTCHours() % 12 || 12,
  m: (date) => date.getUTCMinutes(),
  s: (date) => date.getUTCSeconds(),
  S: (date) => date.getUTCMilliseconds(),
};

/** Compiles a pattern such as `yyyy-MM-dd'T'HH:mm`. Throws a `ConnectError` that names an unsupported letter. */
export function javaDateFormat(pattern: string): DateFormat {
  let hasSeconds = false;
  const parts = Array.from(
    pattern.matchAll(/''|'((?:[^']|'')*)'|([a-zA-Z])\2*|./gs),
    ([token, quoted, letter]): Part => {
      if (token === "'") throw new ConnectError('the date pattern has a quote that is not closed');
      if (letter === undefined) return (quoted ?? token).replaceAll("''", "'");
      if (!(letter in numbers || 'GLEazZX'.includes(letter)) || token.startsWith('XXXX')) {
        throw new ConnectError(`'${token}' is not supported in a date pattern: put literal text in single quotes`);
      }
      hasSeconds ||= letter === 's';
      return { letter: letter === 'L' ? 'M' : letter === 'S' && hasSeconds ? 'f' : letter, count: token.length };
    },
  );
  return {
    format(date, nanoseconds = 0) {
      if (!(date.getUTCFullYear() > 0)) throw new DataError('the timestamp is before the year 1, or is out of range');
      let text = '';
      for (const part of parts) text += typeof part === 'string' ? part : formatted(date, nanoseconds, part);
      return text;
    },
    parse: (text) => momentOf(fieldsOf(text, parts, pattern), pattern),
  };
}

function formatted(date: Date, nanoseconds: number, { letter, count }: Exclude<Part, string>): string {
  if (letter === 'f')
    return String(date.getUTCMilliseconds() * 1e6 + nanoseconds)
      .padStart(9, '0')
      .padEnd(count, '0')
      .slice(0, count);
  const name = (full: string): string => (count < 4 ? full.slice(0, 3) : full);
  if (letter === 'M' && count > 2) return name(months[date.getUTCMonth()]!);
  if (letter === 'E') return name(weekdays[date.getUTCDay()]!);
  if (letter === 'G') return 'AD';
  if (letter === 'a') return date.getUTCHours() < 12 ? 'AM' : 'PM';
  if (letter === 'z') return count < 4 ? 'UTC' : 'Coordinated Universal Time';
  if (letter === 'Z') return '+0000';
  if (letter === 'X') return 'Z';
  const number = numbers[letter]!(date);
  return String('yY'.includes(letter) && count === 2 ? number % 100 : number).padStart(count, '0');
}

function isNumeric(part: Part | undefined): boolean {
  if (typeof part !== 'object') return false;
  return part.letter === 'f' || (part.letter in numbers && !(part.letter === 'M' && part.count > 2));
}

/** Returns the number of each letter. The offset of the time zone, in minutes, has the letter Z. */
function fieldsOf(text: string, parts: readonly Part[], pattern: string): Partial<Record<string, number>> {
  const fields: Partial<Record<string, number>> = {};
  const failure = (reason = 'does not match'): DataError =>
    new DataError(`the timestamp ${reason} the pattern ${pattern}`);
  let rest = text;
  for (const [index, part] of parts.entries()) {
    if (typeof part === 'string') {
      if (!rest.startsWith(part)) throw failure();
      rest = rest.slice(part.length);
      continue;
    }
    const { letter, count } = part;
    // The width of a number matters only if another number follows without a separator.
    const available = isNumeric(part) && isNumeric(parts[index + 1]) ? rest.slice(0, count) : rest;
    const trimmed = available.replace(/^[ \t]+/, '');
    const [found, number] =
      (isNumeric(part) ? parsedNumber(trimmed, letter) : parsedText(trimmed, letter, count)) ?? [];
    if (found === undefined) throw failure();
    // Fewer digits are another number than the writer has meant: the year 29, or a part of the neighbouring field.
    const isFixed = letter === 'y' || isNumeric(parts[index + 1]) || (letter !== 'f' && isNumeric(parts[index - 1]));
    if (isNumeric(part) && isFixed && found.length < Math.min(count, 4)) throw failure();
    if ('YwWF'.includes(letter)) throw failure(`cannot be parsed, because '${letter}' denotes weeks in`);
    // Java's century moves with the current date, so a record could change when it is read again.
    const century = letter === 'y' && count <= 2 && /^\d\d$/.test(found) ? (number! < 50 ? 2000 : 1900) : 0;
    const name = 'zX'.includes(letter) ? 'Z' : letter;
    if ((fields[name] ?? century + number!) !== century + number!) throw failure('contradicts itself in');
    fields[name] = century + number!;
    rest = rest.slice(available.length - trimmed.length + found.length);
  }
  if (rest.trim() !== '') throw failure('has more text than');
  return fields;
}

function parsedNumber(text: string, letter: string): [string, number] | undefined {
  const [found] = (letter === 'f' ? /^\d{1,9}0*/ : /^\d+/).exec(text) ?? [];
  return found === undefined ? undefined : [found, Number(letter === 'f' ? found.padEnd(9, '0').slice(0, 9) : found)];
}

const isoZones = [/^(?:Z|([+-])(\d\d))/, /^(?:Z|([+-])(\d\d)(\d\d))/, /^(?:Z|([+-])(\d\d):(\d\d))/];
/** The abbreviations of North America and of most of Europe. Many others are ambiguous. */
const zoneHours: Readonly<Record<string, number>> = {
  ...{ EST: -5, EDT: -4, CST: -6, CDT: -5, MST: -7, MDT: -6, PST: -8, PDT: -7 },
  ...{ WET: 0, WEST: 1, CET: 1, CEST: 2, EET: 2, EEST: 3 },
};
const generalZones = [
  /^([+-])(\d\d)(\d\d)/,
  /^GMT([+-])(\d\d?):(\d\d)/,
  /^(?:GMT(?![+-])|UTC|Coordinated Universal Time)/i,
];

function parsedText(text: string, letter: string, count: number): [string, number] | undefined {
  const names = { M: months, E: weekdays, a: ['AM', 'PM'], G: ['AD'] }[letter];
  if (names !== undefined) {
    const start = text.slice(0, 9).toLowerCase();
    const forms = [...names, ...names.map((name) => name.slice(0, 3))];
    const index = forms.findIndex((form) => start.startsWith(form.toLowerCase()));
    return index < 0 ? undefined : [forms[index]!, (index % names.length) + 1];
  }
  const [abbreviation = ''] = letter === 'X' ? [] : (/^[A-Z]+/.exec(text) ?? []);
  if (abbreviation in zoneHours) return [abbreviation, zoneHours[abbreviation]! * 60];
  for (const zone of letter === 'X' ? [isoZones[count - 1]!] : generalZones) {
    const [found, sign, hours = 0, minutes = 0] = zone.exec(text) ?? [];
    if (found === undefined || Number(hours) > 23 || Number(minutes) > 59) continue;
    return [found, (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes))];
  }
  return undefined;
}

function momentOf(fields: Partial<Record<string, number>>, pattern: string): bigint {
  const { y = 1970, M = 1, d, D, H, k, K, h, a, m = 0, s = 0, S = 0, f = 0, Z = 0 } = fields;
  if (h === 12 && (a ?? H ?? k) === undefined)
    throw new DataError(`the hour 12 is noon or midnight in the pattern ${pattern}: write HH, or add 'a'`);
  const date = new Date(0);
  if (D !== undefined && d === undefined) date.setUTCFullYear(y, 0, D);
  else date.setUTCFullYear(y, M - 1, d ?? 1);
  // ISO 8601 and SQL allow 24:00:00 for the end of a day.
  const isEnd = H === 24 && m + s + S + f === 0;
  const hours = isEnd ? 0 : (H ?? (k === 24 ? 0 : k) ?? (K ?? (h === 12 ? 0 : h) ?? 0) + (a === 2 ? 12 : 0));
  date.setUTCHours(hours, m, s, S);
  // A field that is out of range has carried over into its neighbour, and so no longer has its number.
  for (const letter in fields) {
    if ('fZG'.includes(letter) || (letter === 'H' && isEnd)) continue;
    // Without a full date, the weekday says nothing.
    if ('Eu'.includes(letter) && (fields.y === undefined || (d ?? D) === undefined)) continue;
    const actual =
      letter === 'E' ? date.getUTCDay() + 1 : letter === 'a' ? (hours < 12 ? 1 : 2) : numbers[letter]!(date);
    if (actual !== fields[letter])
      throw new DataError(`the timestamp is no date or time that exists in the pattern ${pattern}`);
  }
  return BigInt(date.getTime() + (isEnd ? dayMs : 0) - Z * 60_000) * 1_000_000n + BigInt(f);
}
