import type { AvroField, AvroType } from './avro-schema.ts';
import { isObject, JsonNumber, mapValues } from './json-text.ts';

const defaults = new WeakMap<AvroField, unknown>();

/** Returns the default of a field, with all unions wrapped. It is undefined if it is missing or invalid. */
export function defaultOf(field: AvroField): unknown {
  if (!defaults.has(field)) {
    // A default that needs itself is invalid.
    defaults.set(field, undefined);
    const { type, json } = field;
    const isSpecial =
      /^(float|double)$/.test(type.kind) && ['NaN', 'Infinity', '-Infinity'].includes(json.default as string);
    const exact = isSpecial ? Number(json.default) : convert(type, json.default, false);
    defaults.set(field, exact === undefined ? convert(type, json.default, true) : exact);
  }
  return defaults.get(field);
}

/** `isLenient` accepts a long in quotes and a fixed value of another size, which stored schemas have. */
function convert(type: AvroType, json: unknown, isLenient: boolean): unknown {
  const number = json instanceof JsonNumber ? Number(json.text === '-0' ? 0 : json.text) : undefined;
  switch (type.kind) {
    case 'null':
      return json === null ? null : undefined;
    case 'boolean':
      return typeof json === 'boolean' ? json : undefined;
    case 'string':
      return typeof json === 'string' ? json.replace(/\p{Surrogate}/gu, '?') : undefined;
    case 'int':
      return number === (number! | 0) ? number : undefined;
    case 'long':
      return longOf(isLenient && typeof json === 'string' && /^-?\d+$/.test(json) ? new JsonNumber(json) : json);
    case 'float':
      return number && Math.fround(number);
    case 'double':
      return number;
    case 'enum':
      return type.symbols.find((symbol) => symbol === json);
    case 'bytes':
    case 'fixed': {
      if (typeof json !== 'string') return undefined;
      // Java substitutes a question mark for a character that it cannot encode.
      const bytes = Buffer.from(json.replace(/[\u{100}-\u{10ffff}]/gu, '?'), 'latin1');
      if (type.kind !== 'fixed' || bytes.length === type.size) return bytes;
      return isLenient && type.size <= paddedBytesMax ? Buffer.concat([bytes], type.size) : undefined;
    }
    case 'array':
      return Array.isArray(json) ? complete(json.map((item) => convert(type.element, item, isLenient))) : undefined;
    case 'map':
      return isObject(json) ? complete(mapValues(json, (part) => convert(type.element, part, isLenient))) : undefined;
    case 'record': {
      if (!isObject(json)) return undefined;
      const partOf = (field: AvroField): unknown =>
        Object.hasOwn(json, field.name) ? convert(field.type, json[field.name], isLenient) : defaultOf(field);
      return complete(Object.fromEntries(type.fields.map((field) => [field.name, partOf(field)])));
    }
    case 'union':
      for (const branch of type.branches) {
        const value = convert(branch, json, isLenient);
        if (value !== undefined) return value === null ? null : { [branch.name]: value };
      }
      return undefined;
  }
}

/** Keeps a short schema from allocating gigabytes. */
const paddedBytesMax = 1_024;

function complete(parts: object): object | undefined {
  return Object.values(parts).includes(undefined) ? undefined : parts;
}

function longOf(json: unknown): bigint | undefined {
  if (!(json instanceof JsonNumber)) return undefined;
  const rounded = Number(json.text);
  if (!Number.isInteger(rounded) || Math.abs(rounded) > 2 ** 63) return undefined;
  const value = BigInt(json.isInteger ? json.text : rounded);
  // In a schema that has passed through JSON.parse, the largest and smallest longs are rounded out of the range.
  return BigInt.asIntN(64, value) === value ? value : value > 0 ? 2n ** 63n - 1n : -(2n ** 63n);
}
