// Change capture writes a placeholder for a large value that an update has not changed.
import { Decimal } from './decimal.ts';
import { isMoment, parseClock } from './moment.ts';
import { dayMs, fromPhysical } from './physical.ts';
import type { Schema } from './schema.ts';
import { logicalIdOf, nanosecondsOf, unitNs } from './types.ts';
import { isFields } from './values.ts';

/** Returns the placeholder in a form that matches the schema, or undefined for a type whose values are never large. */
export function placeholderOf(schema: Schema, text: string): unknown {
  const { type, items } = schema;
  const bytes = Buffer.from(text);
  if (type === 'string') return text;
  if (type === 'bytes') return fromPhysical(schema, '')(bytes);
  if (logicalIdOf(schema) === 'variableDecimal') return { scale: 0, value: bytes };
  if (items === undefined) return undefined;
  if (items.type === 'boolean') return bitsOf(bytes);
  if (/^(?:int|float|double)/.test(items.type)) return Array.from(bytes, fromPhysical(items, ''));
  const item = placeholderOf(items, text);
  return item === undefined ? undefined : [item];
}

function bitsOf(bytes: Buffer): boolean[] {
  return Array.from({ length: 8 * bytes.length }, (_, i) => ((bytes[i >> 3]! >> (i & 7)) & 1) === 1);
}

/** Returns a test for all forms of the placeholder. Without a schema, it has the readable form of its type. */
export function placeholderTest(text: string): (value: unknown) => boolean {
  if (text === '') return () => false;
  const raw = Buffer.from(text);
  const [base64, bits] = [raw.toString('base64'), bitsOf(raw)];
  const unscaled = BigInt.asIntN(8 * raw.length, BigInt(`0x${raw.toString('hex')}`));
  const digits = BigInt(`0x${Buffer.from(raw).reverse().toString('hex')}`).toString(2);
  const matches = (value: unknown): boolean => {
    if (typeof value === 'string')
      return value.length >= text.length && (value === text || value === base64 || value.endsWith(digits));
    if (typeof value !== 'object' || value === null) return value === unscaled;
    if (value instanceof Decimal) return value.unscaled === unscaled;
    if (value instanceof Uint8Array) return raw.equals(value);
    if (!Array.isArray(value)) return isFields(value) && value.scale === 0 && matches(value.value);
    if (value.length === 1 && matches(value[0])) return true;
    if (value.length === bits.length) return bits.every((bit, i) => bit === value[i]);
    return value.length === raw.length && raw.every((byte, i) => stands(value[i], byte));
  };
  return matches;
}

function stands(item: unknown, byte: number): boolean {
  if (typeof item === 'string') {
    const ns =
      parseClock(item) ?? (item.startsWith('1970-') && isMoment(item) && nanosecondsOf(item, { kind: 'instant' }));
    return Object.values(unitNs).some((unit) => ns === BigInt(byte) * unit);
  }
  return item instanceof Date ? item.getTime() === byte || item.getTime() === byte * dayMs : item === byte;
}
