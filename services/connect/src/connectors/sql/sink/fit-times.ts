import { hasZone, isMoment, parseClock, sqlText } from '../../../data/moment.ts';
import { TimeZone } from '../../../data/time-zone.ts';
import { type Kind, logical, nanosecondsOf } from '../../../data/types.ts';
import { parseInterval } from '../../postgres/text.ts';
import type { ColumnType } from '../database.ts';
import { type Fit, finerFraction, Misfit, notA } from './misfit.ts';

/** The zone of all sessions. */
const utc = new TimeZone();
/** No database has more digits for the fraction of a second. */
const digitsMax = 6;
const hasDate = /\d-\d\d?-\d|\//;
/** A database would guess the unit of a number. */
const bareNumber = /^\s*[+-]?[\d.]+(?:e[+-]?\d+)?\s*$/i;
const noUnit = 'is a number without a unit, so its record needs a schema or TimestampConverter';

function fractionDigits(text: string): number {
  return text.includes('.') ? (/(?::\d\d\.|\.(?=\d+ ?s))(\d*[1-9])/i.exec(text)?.[1]?.length ?? 0) : 0;
}

function withFraction(text: string, { scale = digitsMax }: ColumnType, kind: Kind): unknown {
  const digits = fractionDigits(text);
  if (digits <= scale) return text;
  return new Misfit(finerFraction, text, digits <= digitsMax ? { kind } : undefined);
}

/** Text in other formats than those of ISO 8601 is left to the database. */
export const fitMoment: Fit = (given, encoding, column, scope) => {
  const { kind } = encoding;
  const isZoned = column.kind === 'timestamptz';
  const zone = isZoned ? utc : scope.zone;
  let text = String(encoding.encode(given, zone));
  if (kind !== 'instant' && kind !== 'timestamp' && kind !== 'date') {
    if (bareNumber.test(text) && !/^[12]\d{7}$/.test(text)) return new Misfit(noUnit, text);
    if (/^-?\d+:/.test(text) || (scope.isEvent && !hasDate.test(text) && !text.endsWith('infinity')))
      return notA('a date', text, encoding, scope);
  }
  // PostgreSQL would ignore the zone of a value for a column that has none.
  if (kind !== 'instant' && (kind === 'string' || isZoned) && isMoment(text)) {
    const ns = nanosecondsOf(text, logical.zonedTimestamp) as bigint;
    text = sqlText(hasZone(text) ? zone.localOf(ns) : isZoned ? scope.zone.instantOf(ns) : ns);
  }
  if (column.kind !== 'date') return withFraction(text, column, isZoned ? 'instant' : 'timestamp');
  if (kind === 'date' || !/[1-9]/.test(/\d\d?:[\d:.]+/.exec(text)?.[0] ?? '')) return text;
  return new Misfit('has a time of day', text, { kind: encoding.type.kind === 'instant' ? 'instant' : 'timestamp' });
};

export const fitTime: Fit = (given, encoding, column, scope) => {
  const text = String(encoding.encode(given, utc)).replace(/^1970-01-01[ T]/, '');
  if (bareNumber.test(text)) return new Misfit(noUnit, text);
  if (hasDate.test(text) || !text.includes(':')) return notA('a time of day', text, encoding, scope);
  if (column.kind === 'timetz') return withFraction(text, column, 'zonedTime');
  const local = text.replace(/(?:Z|\+00(?::00)?)$/, '');
  return hasZone(local) ? new Misfit('has a zone', text, { kind: 'zonedTime' }) : withFraction(local, column, 'time');
};

export const fitInterval: Fit = (given, encoding, column, scope) => {
  const text = String(encoding.encode(given, utc));
  if (bareNumber.test(text)) return new Misfit(noUnit, text);
  const { intervalFields = 6 } = column;
  if (intervalFields === 6) return withFraction(text, column, 'interval');
  // A column such as `interval day` discards the fields after its last one, and does not carry hours into days.
  const ns = parseClock(text);
  if (ns === undefined && !text.startsWith('P'))
    return text.endsWith('infinity') ? text : notA('ISO 8601 text', text, encoding, scope);
  const minutes = ns === undefined ? 0n : ns / 60_000_000_000n;
  const parts =
    ns === undefined
      ? parseInterval(text)
      : [0, 0, minutes / 1_440n, (minutes / 60n) % 24n, minutes % 60n, ns % 60_000_000_000n];
  if (parts.slice(intervalFields).some(Boolean)) return new Misfit('has smaller units', text, { kind: 'interval' });
  return ns !== undefined && intervalFields === 3 ? `${parts[2]} days` : text;
};
