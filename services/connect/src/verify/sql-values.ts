import { isUtf8 } from 'node:buffer';
import { parseArray, parseInterval, parseMoney } from '../connectors/postgres/text.ts';
import type { ColumnType, TableColumn } from '../connectors/sql/database.ts';
import { Decimal } from '../data/decimal.ts';
import { jsonText, parseJson } from '../data/json.ts';
import { bufferOf, isFields } from '../data/values.ts';

/** Returns the same text for all spellings of a value, and different texts for different values. */
export type Spelling = (value: unknown) => string;

const withoutZeros = (text: string): string => text.replace(/(\.\d*[1-9])0+(?!\d)|\.0+(?!\d)/, '$1');
const plain: Spelling = (value) => {
  if (value instanceof Uint8Array) return isUtf8(value) ? String(bufferOf(value)) : `\\x${hex(value)}`;
  // MySQL's driver parses geometries.
  return typeof value === 'object' ? jsonText(value) : String(value);
};
const unpadded: Spelling = (value) => plain(value).replace(/(?<! ) +$/, '');
const hex: Spelling = (value) =>
  (value instanceof Uint8Array ? bufferOf(value) : Buffer.from(plain(value))).toString('hex');

const number: Spelling = (value) => {
  const text = value instanceof Uint8Array ? String(BigInt(`0x${hex(value)}`)) : String(value);
  return /^-?[1-9]\d*$/.test(text) ? text : withoutZeros(String(Decimal.parse(text)));
};

const floating =
  (round: (value: number) => number): Spelling =>
  (value) =>
    Number.isNaN(Number.parseFloat(String(value)) + Number(value))
      ? plain(value)
      : Object.is(Number(value), -0)
        ? '-0'
        : String(round(Number(value)));

/** Sessions are in UTC. */
const time: Spelling = (value) =>
  withoutZeros(
    plain(value)
      .replace(/(?<=\d)T/, ' ')
      .replace(/(Z|\+00(:00)?)(?=$| BC)/, '')
      .replace(/(?<=:[\d.]+[+-]\d\d):00$/, ''),
  );
const moment: Spelling = (value) => time(value).replace(/^(\d+-\d\d-\d\d)(?=$| BC)/, '$1 00:00:00');

/** As in PostgreSQL's `=`, a month has 30 days. Databases without intervals have microseconds. */
const interval: Spelling = (value) => {
  if (!plain(value).startsWith('P')) return number(value);
  const [years = 0, months = 0, days = 0, hours = 0, minutes = 0, seconds = 0] = parseInterval(plain(value));
  const whole = BigInt(((years * 12 + months) * 30 + days) * 1_440 + hours * 60 + minutes);
  return String(whole * 60_000_000n + BigInt(Math.round(seconds * 1e6)));
};

function sortedJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(sortedJson)}]`;
  if (value instanceof Decimal || typeof value === 'number') return number(value);
  if (!isFields(value)) return jsonText(value);
  const names = Object.keys(value).sort();
  return `{${names.map((name) => `${JSON.stringify(name)}:${sortedJson(value[name])}`)}}`;
}

const truths = new Map(Object.entries({ t: '1', true: '1', f: '0', false: '0' }));

/** The first kind that one of two columns has decides. Exact numbers precede floats, so that rounding is noticed. */
const spellings: Readonly<Record<ColumnType['kind'], Spelling>> = {
  boolean: (value) => truths.get(String(value)) ?? number(value),
  interval,
  money: (value) => number(String(value).includes('$') ? parseMoney(String(value), 2) : value),
  ...{ integer: number, decimal: number, year: number },
  double: floating((value) => value),
  float: floating(Math.fround),
  ...{ timestamptz: moment, timestamp: moment, date: moment, timetz: time, time },
  json: (value) => sortedJson(parseJson(plain(value), true)),
  bytes: hex,
  bits: (value) => (value instanceof Uint8Array ? BigInt(`0x${hex(value)}`).toString(2) : plain(value)),
  ...{ string: plain, enum: plain, set: plain, affinity: plain, other: plain },
};

export interface ComparedColumn extends TableColumn {
  readonly product: string;
}

/** Returns the spellings of the values of a column and of those of its copy. */
export function spellingsOf(source: ComparedColumn, copy: ComparedColumn): [Spelling, Spelling] {
  // A copy of padded text may have kept the padding or not.
  const own = isPadded(source) ? unpadded : plain;
  const copied = isPadded(copy) ? unpadded : own;
  const type = needsSameText(source, copy) ? source.type : copy.type;
  return [spellingOf(source.type, type, own), spellingOf(type, source.type, copied)];
}

function isPadded({ declared, product }: ComparedColumn): boolean {
  return product !== 'sqlite' && /^(char\(|character\(|bpchar)/.test(declared);
}

/** The number 1234 has lost a part of the text `01234`. Text stands for another type only if that type is missing. */
function needsSameText({ type, declared, product }: ComparedColumn, { type: copied }: ComparedColumn): boolean {
  if (copied.kind === 'bytes') return false;
  if (copied.kind === 'json' || copied.isArray) {
    if (product !== 'postgresql' || declared.startsWith('json')) return false;
  }
  if (product === 'sqlite' && /^(date|time|interval)/.test(copied.kind)) return false;
  // The kind `other` includes PostgreSQL's enums and `citext`.
  return ['string', 'enum', 'set'].includes(type.kind) || (type.kind === 'other' && product === 'postgresql');
}

/** Returns the spelling of the values of a column that is compared with a column of the type `other`. */
function spellingOf(own: ColumnType, other: ColumnType, ofText: Spelling): Spelling {
  const array = [own, other].find(({ isArray }) => isArray);
  const kinds = [own, other].filter(({ isArray }) => !array || isArray).map(({ kind }) => kind);
  const isWidened = kinds.includes('float') && kinds.includes('double');
  const [kind, spell] = Object.entries(spellings).find(([one]) => kinds.includes(one as never)) as [string, Spelling];
  // A float is printed with the fewest digits that identify it, and a copy may have widened either it or that text.
  const single = orPlain(isWidened ? widenedFloat : kind === 'string' ? ofText : spell);
  if (kind === 'bits' && !array)
    return (value) => single(value).padStart(value instanceof Uint8Array ? (own.length ?? 0) : 0, '0');
  if (!array) return single;
  return orPlain((value) => {
    const text = plain(value);
    // Arrays with bounds or several dimensions keep their text.
    if (/^(\[-?\d+:|\{\{)/.test(text)) return text;
    const items = text.startsWith('{') ? parseArray(text) : (parseJson(text, true) as unknown[]);
    return JSON.stringify(items.map((item) => (item === null ? null : single(item))));
  });
}

const widenedFloat = floating((value) => {
  for (let digits = 1; digits <= 9 && Math.fround(value) === value; digits++) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return short;
  }
  return value;
});

/** A value such as `NaN`, or any value of SQLite, need not have the form of its type. */
function orPlain(spell: Spelling): Spelling {
  return (value) => {
    try {
      return spell(value);
    } catch {
      return plain(value);
    }
  };
}
