// The bytes from which `partition.by=key.values` computes a partition. A change here would move the keys of all topics.
import { Decimal } from './decimal.ts';
import type { Schema } from './schema.ts';
import { decimalOf, nanosecondsOf, typeOf } from './types.ts';
import { checkDepth, entriesOf, getField, isFields } from './values.ts';

const separator = Buffer.of(0);

/** Returns bytes that do not depend on the names of the key's fields, or on the types that represent their values. */
export function keyValues(key: unknown, schema: Schema | undefined, depth = 0): Uint8Array {
  checkDepth(depth);
  if (key === null || key === undefined) return separator;
  if (key instanceof Uint8Array) return key;
  const text = textOf(key, schema);
  if (text !== undefined) return Buffer.from(withoutTrailingZeros(text));
  const parts = partsOf(key, schema).map(([part, type]) => keyValues(part, type, depth + 1));
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts.flatMap((part) => [part, separator]));
}

function textOf(value: unknown, schema: Schema | undefined): string | undefined {
  const type = typeOf(schema ?? { type: 'string' });
  if (value instanceof Date || type.unit || type.kind === 'instant') return String(nanosecondsOf(value, type));
  if (value instanceof Decimal || type.kind === 'decimal') return String(decimalOf(value));
  if (typeof value === 'object') return undefined;
  return String(typeof value === 'boolean' ? Number(value) : value);
}

/** This applies to strings too, because a decimal column may become text. */
function withoutTrailingZeros(text: string): string {
  if (!/^-?\d+\.\d*0$/.test(text)) return text;
  let end = text.length;
  while (text[end - 1] === '0') end--;
  return text.slice(0, text[end - 1] === '.' ? end - 1 : end);
}

function partsOf(value: unknown, schema: Schema | undefined): [unknown, Schema | undefined][] {
  if (Array.isArray(value)) return value.map((item) => [item, schema?.items]);
  if (schema?.fields && isFields(value)) return schema.fields.map((one) => [getField(value, one.name), one.schema]);
  return (entriesOf(value) ?? []).map(([, part]) => [part, schema?.values]);
}
