// The text forms of PostgreSQL's values. MySQL and SQLite write dates and times in the same way.
import { DataError } from '../../api/errors.ts';

const copyEscapes: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/** Parses one line of `COPY TO`. */
export function parseCopyRow(line: Buffer): (string | null)[] {
  const text = line.toString('utf8', 0, line.length - 1);
  const fields = text.split('\t');
  if (!text.includes('\\')) return fields;
  return fields.map((field) => (field === '\\N' ? null : field.replace(/\\(.)/g, (_, c) => copyEscapes[c] ?? c)));
}

/** Parses an array of one dimension. Its bounds are not kept. */
export function parseArray(text: string): (string | null)[] {
  const items: (string | null)[] = [];
  for (let at = text.indexOf('{') + 1; at < text.length - 1; at++) {
    const start = at;
    if (text[at] === '{') throw new DataError('an array with several dimensions has no type in Connect');
    if (text[at] === '"') {
      for (at++; at < text.length && text[at] !== '"'; at++) if (text[at] === '\\') at++;
      items.push(text.slice(start + 1, at++).replace(/\\(.)/g, '$1'));
    } else {
      while (at < text.length - 1 && text[at] !== ',') at++;
      const item = text.slice(start, at);
      items.push(item === 'NULL' ? null : item);
    }
  }
  return items;
}

/** A time as the milliseconds since 1970 and the microseconds after them. */
export interface Moment {
  readonly ms: number;
  readonly us: number;
}

const date = /([+-]?\d{4,7})-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])/.source;
const time = /(\d\d):(\d\d)(?::(\d\d)(?:\.(\d+))?)?(?:Z|([+-])(\d\d)(?::(\d\d))?(?::(\d\d))?)?/.source;
const moment = new RegExp(`^(?=[^ ])(?:${date})?(?:[ T]?${time})?( BC)?$`);
const fourCenturiesMs = 146_097 * 86_400_000;

/** Parses a date, a time or both. The default date is 1970-01-01, and the default zone is UTC. */
export function parseMoment(text: string): Moment {
  const match = moment.exec(text);
  if (match === null) throw new DataError('the value is not a date or a time');
  const part = (index: number, absent = 0): number => Number(match[index] ?? absent);
  const year = match[12] === undefined ? part(1, 1970) : 1 - part(1);
  const us = Number(match[7]?.padEnd(6, '0').slice(0, 6) ?? 0);
  const zoneMs = (part(9) * 3_600 + part(10) * 60 + part(11)) * (match[8] === '-' ? -1_000 : 1_000);
  // The calendar repeats every 400 years. `Date.UTC` moves the years before 100, and ends before PostgreSQL's do.
  const cycles = Math.floor(year / 400) - 5;
  const ms = Date.UTC(year - cycles * 400, part(2, 1) - 1, part(3, 1), part(4), part(5), part(6));
  return { ms: ms + cycles * fourCenturiesMs - zoneMs + Math.floor(us / 1_000), us: us % 1_000 };
}

/** Returns ISO 8601 text with six fractional digits and without a zone. */
export function formatMoment({ ms, us }: Moment): string {
  const value = new Date(ms);
  if (Number.isNaN(value.getTime())) throw new DataError('the date is invalid or out of range');
  return value.toISOString().slice(0, -1) + String(us).padStart(3, '0');
}

/** Parses an ISO 8601 interval into years, months, days, hours, minutes and seconds. */
export function parseInterval(text: string): number[] {
  const match =
    /^P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?(?:T(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?\d+(?:\.\d+)?)S)?)?$/.exec(text);
  if (match === null) throw new DataError('the value is not a finite interval');
  return match.slice(1).map((part) => Number(part ?? 0));
}

export function parseInt64(text: string): number | bigint {
  const number = Number(text);
  return Number.isSafeInteger(number) ? number : BigInt(text);
}

export function parseBytes(text: string): Buffer {
  return Buffer.from(text.slice('\\x'.length), 'hex');
}

/** Returns the precision and the scale, which can be negative, from the type modifier of a `numeric`. */
export function numericSize(modifier: number): { precision: number; scale: number } {
  return { precision: (modifier - 4) >> 16, scale: (((modifier - 4) & 0x7ff) ^ 0x400) - 0x400 };
}
