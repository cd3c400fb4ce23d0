// The text forms of PostgreSQL's values.
import { DataError } from '../../api/errors.ts';
import { Decimal } from '../../data/decimal.ts';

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

/** Changes the elements in the text of an array, which keeps its dimensions, its bounds and its nulls. */
export function mapArrayText(text: string, change: (item: string) => string): string {
  const start = text.indexOf('{');
  if (start < 0) throw new DataError('the text is not an array');
  const items = text
    .slice(start)
    .replace(/"([^"\\]*(?:\\.[^"\\]*)*)"?|[^ \t-\r{},"]+(?:[ \t-\r]+[^ \t-\r{},"]+)*/gs, (token, quoted?: string) => {
      if (/^null$/i.test(token)) return token;
      return `"${change((quoted ?? token).replace(/\\(.)/gs, '$1')).replace(/["\\]/g, '\\$&')}"`;
    });
  return text.slice(0, start) + items;
}

/** Parses `money` in any locale. Its digits are always those of the stored integer. */
export function parseMoney(text: string, scale: number): Decimal {
  return new Decimal(BigInt(text.replace(/\D/g, '')) * (/[(−-]/.test(text) ? -1n : 1n), scale);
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
