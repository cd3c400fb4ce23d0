import { ConnectError, DataError } from '../api/errors.ts';
import { Decimal } from '../data/decimal.ts';
import { dateText, javaText } from '../data/java-text.ts';
import { dayMs, shortestFloat } from '../data/physical.ts';
import { logicalTypes, type Schema, type SchemaType } from '../data/schema.ts';
import { int64, kindOf, problemOf } from '../data/values.ts';
import { defaultSetting, editFields, type Replacement, replaceWhole, skippingNull, variants } from './parts.ts';

const targets: ReadonlyMap<string, SchemaType> = new Map([
  ...(['int8', 'int16', 'int32', 'int64', 'boolean', 'string'] as const).map((type) => [type, type] as const),
  ['float32', 'float'],
  ['float64', 'double'],
]);

/** Kafka's `Cast`. */
export const Cast = variants({
  config: {
    spec: {
      type: 'list',
      required: true,
      doc: `Pairs of the form \`field:type\`, or one type for the whole key or value. The types are ${[...targets.keys()].join(', ')}.`,
      refuse: (spec) => problemOf(() => parseSpec(spec)),
    },
    ...defaultSetting,
  },
  create({ spec, 'replace.null.with.default': usesDefault }, _log, warnings) {
    const message = 'Cast has changed numbers that are outside the range of their type';
    const parsed = parseSpec(spec, (place) => warnings?.reportGap({ id: 'transform', message, place }));
    return skippingNull(
      parsed instanceof Map
        ? editFields({ usesDefault, keepsOptional: true, replacements: parsed })
        : replaceWhole(parsed),
    );
  },
});

function parseSpec(
  spec: readonly string[],
  onOverflow?: (item: string) => void,
): Replacement | Map<string, Replacement> {
  const pairs = spec.map((item) => item.split(':').map((part) => part.trim()));
  if (pairs.length === 1 && pairs[0]!.length === 1) return castTo(pairs[0]![0]!, true, () => onOverflow?.(spec[0]!));
  if (pairs.length > 0 && pairs.every((pair) => pair.length === 2)) {
    return new Map(
      pairs.map(([field, type]) => [field!, castTo(type!, false, () => onOverflow?.(`${field}:${type}`))]),
    );
  }
  throw new ConnectError('it must be a single type, or a list of field:type pairs');
}

function castTo(typeName: string, isWhole: boolean, onOverflow: () => void): Replacement {
  const type = targets.get(typeName.toLowerCase());
  if (type === undefined)
    throw new ConnectError(`the type '${typeName}' is not one of ${[...targets.keys()].join(', ')}`);
  return {
    schema: (schema) => ({
      // The name of a logical type would contradict the new type.
      ...(isWhole && !Object.values<unknown>(logicalTypes).includes(schema.name) && schema),
      type,
      optional: schema.optional === true,
      ...((schema.default ?? null) !== null && { default: cast(schema.default, schema, type) }),
    }),
    value(value, schema) {
      const result = cast(value, schema, type);
      if (result !== value && type.startsWith('int') && overflows(numberOf(value, schema), result)) onOverflow();
      return result;
    },
  };
}

/** A cast to an integer is meant to drop the fraction, and nothing else. */
function overflows(value: number | bigint | Decimal | undefined, result: unknown): boolean {
  if (typeof value === 'number') return Math.trunc(value) !== Number(result);
  return value !== undefined && truncated(value, 64) !== BigInt(result as number | bigint);
}

/** Converts a value that is not null to a primitive type, with the results of Java's conversions. */
export function cast(given: unknown, schema: Schema | undefined, type: SchemaType): unknown {
  if (type === 'string' && given instanceof Date) return dateText(given);
  if (type === 'string' && (typeof given !== 'object' || given instanceof Decimal || given instanceof Uint8Array)) {
    return javaText(given, schema);
  }
  if (typeof given === 'string') return parsed(given, type);
  const value = numberOf(given, schema);
  if (value === undefined) throw new DataError(`${kindOf(given)} cannot be cast to ${type}`);
  if (type === 'double') return Number(value);
  if (type === 'float') return shortestFloat(Number(value));
  if (type === 'boolean') return truncated(value, 64) !== 0n;
  const bits = Number(type.slice('int'.length));
  const isFloat = schema?.type === 'float' || schema?.type === 'double' || !Number.isSafeInteger(value);
  // Java limits a floating-point number to the range of an int or a long, and otherwise keeps the low bits.
  return int64(BigInt.asIntN(bits, truncated(value, isFloat ? Math.max(bits, 32) : 64)));
}

function numberOf(value: unknown, schema: Schema | undefined): number | bigint | Decimal | undefined {
  if (typeof value === 'number') return schema?.type === 'float' ? Math.fround(value) : value;
  if (typeof value === 'boolean') return Number(value);
  if (value instanceof Date) return value.getTime() / (schema?.name === logicalTypes.date ? dayMs : 1);
  return typeof value === 'bigint' || value instanceof Decimal ? value : undefined;
}

function truncated(value: number | bigint | Decimal, bits: number): bigint {
  if (typeof value === 'bigint') return value;
  if (value instanceof Decimal) return BigInt(value.toString().split('.')[0]!);
  const limit = 2 ** (bits - 1);
  if (value >= limit) return BigInt(limit) - 1n;
  return Number.isNaN(value) ? 0n : BigInt(Math.trunc(Math.max(value, -limit)));
}

function parsed(text: string, type: SchemaType): unknown {
  if (type === 'boolean') return text.toLowerCase() === 'true';
  if (type === 'float' || type === 'double') {
    const isNumber = /^[+-]?(?:NaN|Infinity|(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?[fFdD]?)$/.test(text.trim());
    if (isNumber) return cast(Number.parseFloat(text), undefined, type);
  } else if (/^[+-]?\d{1,100}$/.test(text)) {
    const integer = BigInt(text);
    if (BigInt.asIntN(Number(type.slice('int'.length)), integer) === integer) return int64(integer);
  }
  throw new DataError(`a string cannot be cast to ${type}, because it is not a number in the range of that type`);
}
