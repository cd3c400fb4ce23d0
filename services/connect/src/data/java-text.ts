import { DataError } from '../api/errors.ts';
import { Decimal } from './decimal.ts';
import { dayMs, shortestFloat } from './physical.ts';
import type { Schema } from './schema.ts';
import { bufferOf, checkDepth, entriesOf, getField, isFields } from './values.ts';

/**
 * Returns the text that Java's `toString` gives for a value, such as `Struct{id=1,tags=[a, b]}` or `{id=1}`. Bytes are
 * base64, where Java prints an address, and a `Date` is in UTC.
 */
export function javaText(value: unknown, schema?: Schema): string {
  return typeof value === 'string' ? value : textOf(value, schema, 0);
}

function textOf(value: unknown, schema: Schema | undefined, depth: number): string {
  if (typeof value === 'number') return numberText(value, schema);
  if (typeof value !== 'object' || value === null) return String(value ?? null);
  if (value instanceof Uint8Array) return bufferOf(value).toString('base64');
  if (value instanceof Decimal) return decimalText(value);
  if (value instanceof Date) {
    // Java omits the milliseconds. With a schema, `readable` keeps them.
    const fraction = schema === undefined && value.getUTCMilliseconds() > 0 ? value.toISOString().slice(-5, -1) : '';
    return value.toUTCString().replace(/^(\w+), (\d+) (\w+) (\S+) (\S+) GMT$/, `$1 $3 $2 $5${fraction} UTC $4`);
  }
  checkDepth(depth);
  const inner = (part: unknown, partSchema: Schema | undefined): string => textOf(part, partSchema, depth + 1);
  if (Array.isArray(value)) return `[${value.map((item) => inner(item, schema?.items)).join(', ')}]`;
  if (schema?.fields !== undefined && isFields(value)) {
    const present = schema.fields.filter(({ name }) => getField(value, name) !== null);
    return `Struct{${present.map((field) => `${field.name}=${inner(value[field.name], field.schema)}`).join()}}`;
  }
  const entries = entriesOf(value)?.map(([key, item]) => `${inner(key, schema?.keys)}=${inner(item, schema?.values)}`);
  return entries === undefined ? String(value) : `{${entries.join(', ')}}`;
}

/** Returns a number as Java prints it, such as `1.0` or `1.0E10`. Without a schema, a safe integer is an `int64`. */
export function numberText(value: number, schema?: Schema): string {
  const isInteger = schema?.type !== 'float' && schema?.type !== 'double' && Number.isSafeInteger(value);
  if (isInteger) return String(value);
  const number = schema?.type === 'float' ? shortestFloat(value) : value;
  if (!Number.isFinite(number)) return String(number);
  if (number === 0) return Object.is(number, -0) ? '-0.0' : '0.0';
  const size = Math.abs(number);
  if (size >= 1e-3 && size < 1e7) return Number.isInteger(number) ? `${number}.0` : String(number);
  const [digits = '', exponent] = number.toExponential().split('e');
  return `${digits}${digits.includes('.') ? '' : '.0'}E${Number(exponent)}`;
}

/** Returns a decimal as Java prints it: with an exponent if it is tiny or has a negative scale. */
export function decimalText(decimal: Decimal): string {
  const [, first = '', others = ''] = /^(-?\d)(.*)/.exec(String(decimal.unscaled))!;
  const exponent = others.length - decimal.scale;
  if (decimal.scale >= 0 && exponent >= -6) return decimal.toString();
  return `${first}${others && `.${others}`}E${exponent > 0 ? '+' : ''}${exponent}`;
}

/** Returns ISO 8601 text as Connect does: only the time on the first day of 1970, and only the date at midnight. */
export function dateText(date: Date): string {
  const time = date.getTime();
  if (Number.isNaN(time)) throw new DataError('the value has an invalid Date');
  const [day = '', timeOfDay = ''] = date.toISOString().split('T');
  if (time >= 0 && time < dayMs) return timeOfDay;
  return time % dayMs === 0 ? day : `${day}T${timeOfDay}`;
}
