import { Decimal, Moment } from './json.ts';
import { shortFloat } from './scalars.ts';

interface AvroSchema {
  readonly type?: unknown;
  readonly name?: string;
  readonly namespace?: string;
  readonly fields?: readonly { readonly name: string; readonly type: unknown }[];
  readonly items?: unknown;
  readonly values?: unknown;
  readonly logicalType?: string;
  readonly scale?: number;
}

interface Conversion {
  /** The name of the type as a branch of a union. */
  readonly name: string;
  convert(value: unknown): unknown;
}

type Members = Record<string, unknown>;

/**
 * Returns a function that makes the values of a valid Avro schema readable: it unwraps unions, and gives decimals and
 * floats the digits that were written. The schema is the last of `schemas`, after its dependencies.
 */
export function readableAvro(schemas: readonly unknown[]): (value: unknown) => unknown {
  const named = new Map<string, Conversion>();
  const compile = (schema: unknown, outer: string): Conversion => {
    if (Array.isArray(schema)) return unionOf(schema.map((branch) => compile(branch, outer)));
    if (typeof schema === 'string') {
      const convert = (value: unknown): unknown => (schema === 'float' ? shortFloat(value as number) : value);
      return named.get(`${outer}.${schema}`) ?? named.get(schema) ?? { name: schema, convert };
    }
    const { type, name = '', namespace = outer, fields, items, values, logicalType, scale = 0 } = schema as AvroSchema;
    if (type === 'array' || type === 'map') {
      const inner = compile(type === 'array' ? items : values, outer);
      return { name: type, convert: (value) => convertMembers(value, () => inner) };
    }
    const convert = (value: unknown): unknown => (logicalType === 'decimal' ? decimalOf(value, scale) : value);
    const timeText = type === 'int' || type === 'long' ? timeFormatOf(logicalType) : undefined;
    if (timeText)
      return {
        name: type as string,
        convert: (value) => new Moment(String(value), () => timeText(BigInt(value as number))),
      };
    if (type === 'bytes') return { name: type, convert };
    if (!['record', 'error', 'enum', 'fixed'].includes(type as string)) return compile(type, outer);
    const fullName = name.includes('.') || !namespace ? name : `${namespace}.${name}`;
    const types = new Map<string, Conversion>();
    const convertFields = (value: unknown): unknown => convertMembers(value, (field) => types.get(field));
    const conversion = { name: fullName, convert: fields ? convertFields : convert };
    named.set(fullName, conversion);
    for (const field of fields ?? [])
      types.set(field.name, compile(field.type, fullName.split('.').slice(0, -1).join('.')));
    return conversion;
  };
  return schemas.map((schema) => compile(schema, '')).at(-1)!.convert;
}

function convertMembers(value: unknown, typeOf: (name: string) => Conversion | undefined): unknown {
  if (Array.isArray(value)) return value.map(typeOf('')!.convert);
  const members = value as Members;
  for (const name of Object.keys(members)) members[name] = typeOf(name)?.convert(members[name]);
  return members;
}

function unionOf(branches: readonly Conversion[]): Conversion {
  const byName = new Map(branches.map((branch) => [branch.name, branch]));
  const convert = (value: unknown): unknown => {
    if (value === null) return null;
    const [name, inner] = Object.entries(value as Members)[0]!;
    return byName.get(name)?.convert(inner) ?? inner;
  };
  return { name: 'union', convert };
}

/** Formats the values of a logical type in ISO 8601. A value outside the type's range has no text. */
function timeFormatOf(logicalType = ''): ((value: bigint) => string | undefined) | undefined {
  const iso = (seconds: bigint): string | undefined => new Date(Number(seconds) * 1_000).toJSON()?.slice(0, -5);
  if (logicalType === 'date') return (days) => iso(days * 86_400n)?.slice(0, -9);
  const [, kind, unit] = /^(time|timestamp|local-timestamp)-(millis|micros|nanos)$/.exec(logicalType) ?? [];
  if (kind === undefined) return undefined;
  const digits = unit === 'millis' ? 3 : unit === 'micros' ? 6 : 9;
  const perSecond = 10n ** BigInt(digits);
  return (value) => {
    const fraction = ((value % perSecond) + perSecond) % perSecond;
    const whole = iso((value - fraction) / perSecond);
    const text = whole && `${whole}.${String(fraction).padStart(digits, '0')}${kind === 'timestamp' ? 'Z' : ''}`;
    return kind === 'time' ? text?.split(/^1970-01-01T/)[1] : text;
  };
}

function decimalOf(bytes: unknown, scale: number): unknown {
  const hasScale = Number.isInteger(scale) && scale >= 0 && scale <= 200;
  if (!Buffer.isBuffer(bytes) || bytes.length > 64 || !hasScale) return bytes;
  const unscaled = BigInt.asIntN(8 * bytes.length, BigInt(`0x0${bytes.toString('hex')}`));
  const digits = String(unscaled < 0 ? -unscaled : unscaled).padStart(scale + 1, '0');
  return new Decimal(
    (unscaled < 0 ? '-' : '') + (scale ? `${digits.slice(0, -scale)}.${digits.slice(-scale)}` : digits),
  );
}
