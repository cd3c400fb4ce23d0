import { ConnectError, DataError } from '../api/errors.ts';
import { Decimal } from '../data/decimal.ts';
import { dateText, javaText } from '../data/java-text.ts';
import { type LossHandler, lossSetting, transformLosses } from '../data/loss.ts';
import { dateMsMax, dayMs, exactDouble, shortestFloat, withScale } from '../data/physical.ts';
import { readable } from '../data/readable.ts';
import { logicalSchemas, logicalTypes, type Schema, type SchemaType } from '../data/schema.ts';
import { decimalOf, typeOf } from '../data/types.ts';
import { int64, kindOf, placeOf, problemOf } from '../data/values.ts';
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
      refuse: (spec) => problemOf(() => parseSpec(spec, () => {})),
    },
    ...lossSetting,
    ...defaultSetting,
  },
  create({ spec, 'lossy.conversions': mode, 'replace.null.with.default': usesDefault }) {
    const parsed = parseSpec(spec, transformLosses(mode));
    return skippingNull(
      parsed instanceof Map
        ? editFields({ usesDefault, keepsOptional: true, replacements: parsed })
        : replaceWhole(parsed),
    );
  },
});

function parseSpec(spec: readonly string[], onLoss: LossHandler): Replacement | Map<string, Replacement> {
  const pairs = spec.map((item) => item.split(':').map((part) => part.trim()));
  if (pairs.length === 1 && pairs[0]!.length === 1) return castTo(pairs[0]![0]!, '', onLoss);
  if (pairs.length > 0 && pairs.every((pair) => pair.length === 2))
    return new Map(pairs.map(([field, type]) => [field!, castTo(type!, field!, onLoss)]));
  throw new ConnectError('it must be a single type, or a list of field:type pairs');
}

function castTo(typeName: string, field: string, onLoss: LossHandler): Replacement {
  const type = targets.get(typeName.toLowerCase());
  if (type === undefined)
    throw new ConnectError(`the type '${typeName}' is not one of ${[...targets.keys()].join(', ')}`);
  const onRounded = (): void => onLoss(`${placeOf(field)} would change as ${typeName}: cast it to another type`);
  const value: Replacement['value'] = (given, schema) => cast(given, schema, type, field, onRounded);
  return {
    schema: (schema) => ({
      // The name of a logical type would contradict the new type.
      ...(field === '' && !schema.fields && !Object.values<unknown>(logicalTypes).includes(schema.name) && schema),
      type,
      optional: schema.optional === true,
      ...((schema.default ?? null) !== null && { default: value(schema.default, schema) }),
    }),
    value,
  };
}

type Numeric = number | bigint | Decimal;

/** The spellings of PostgreSQL. */
const booleans: ReadonlyMap<string, boolean> = new Map([
  ...['true', 't', 'yes', 'y', 'on', '1'].map((text) => [text, true] as const),
  ...['false', 'f', 'no', 'n', 'off', '0'].map((text) => [text, false] as const),
]);

/** Converts a value that is not null to a primitive type. Calls `onRounded` if the result is another number. */
export function cast(
  given: unknown,
  schema: Schema | undefined,
  type: SchemaType,
  field: string,
  onRounded: () => void,
): unknown {
  const refuse = (reason: string): never => {
    throw new DataError(`${placeOf(field)} cannot be cast to ${type}, because it is ${reason}`);
  };
  if (type === 'string') return textOf(given, schema) ?? refuse(kindOf(given));
  if (type === 'boolean' && typeof given === 'string')
    return booleans.get(given.trim().toLowerCase()) ?? refuse(`none of ${[...booleans.keys()].join(', ')}`);
  const value = numberOf(given, schema) ?? refuse(typeof given === 'string' ? 'not a number' : kindOf(given));
  const outside = 'outside the range of that type: choose a wider type';
  const isReal = typeof value !== 'number' || Number.isFinite(value);
  if (type === 'double' || type === 'float') {
    const exact = typeof value === 'number' ? value : exactDouble(value);
    const double = exact ?? Number(String(value));
    const result = type === 'float' ? shortestFloat(double) : double;
    if (isReal && !Number.isFinite(result)) refuse(outside);
    if (isReal && result !== exact && (type === 'double' || Math.fround(double) !== exact)) onRounded();
    return result;
  }
  if (!isReal) refuse('not a finite number');
  const whole = truncated(value, onRounded);
  if (type === 'boolean') {
    if (whole !== 0n && whole !== 1n) onRounded();
    return whole !== 0n;
  }
  return BigInt.asIntN(Number(type.slice('int'.length)), whole) === whole ? int64(whole) : refuse(outside);
}

function textOf(given: unknown, schema: Schema | undefined): string | undefined {
  // Java's text has only the time of day for every value on the first day of 1970.
  const isAmbiguous = given instanceof Date && schema?.name !== logicalTypes.time && +given >= 0 && +given < dayMs;
  if (given instanceof Date && !isAmbiguous && Math.abs(+given) < dateMsMax) return dateText(given);
  const value = given instanceof Date ? readable(given, schema ?? logicalSchemas.timestamp) : readable(given, schema);
  const isSimple = typeof value !== 'object' || value instanceof Decimal || value instanceof Uint8Array;
  return isSimple ? javaText(value, schema) : undefined;
}

function numberOf(value: unknown, schema: Schema | undefined): Numeric | undefined {
  if (typeof value === 'number') return schema?.type === 'float' ? Math.fround(value) : value;
  if (typeof value === 'boolean') return Number(value);
  if (typeof value === 'string') return parsed(value.trim());
  if (value instanceof Date) return value.getTime() / (schema?.name === logicalTypes.date ? dayMs : 1);
  if (typeof value === 'bigint' || value instanceof Decimal) return value;
  return schema && typeOf(schema).kind === 'decimal' ? decimalOf(value) : undefined;
}

function parsed(text: string): Numeric | undefined {
  if (/^[+-]?(?:NaN|Infinity)$|^-0(?:\.0+)?$/.test(text)) return Number(text);
  const [, digits] = /^([+-]?(?:\d{1,1000}(?:\.\d{0,1000})?|\.\d{1,1000})(?:e[+-]?\d{1,3})?)[fd]?$/i.exec(text) ?? [];
  return digits === undefined ? undefined : Decimal.parse(digits);
}

function truncated(value: Numeric, onRounded: () => void): bigint {
  if (typeof value === 'bigint') return value;
  if (typeof value === 'number' ? !Number.isInteger(value) : withScale(value, 0) === undefined) onRounded();
  return BigInt(typeof value === 'number' ? Math.trunc(value) : value.toString().split('.')[0]!);
}
