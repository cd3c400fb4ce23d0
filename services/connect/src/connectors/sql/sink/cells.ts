// The parameter for a value of each kind, before its column is known.
import { Decimal } from '../../../data/decimal.ts';
import { jsonText } from '../../../data/json.ts';
import { clockText, sqlText } from '../../../data/moment.ts';
import { scaleOf } from '../../../data/physical.ts';
import { logicalSchemas, logicalTypes, type Schema } from '../../../data/schema.ts';
import type { TimeZone } from '../../../data/time-zone.ts';
import { bitsOf, decimalOf, type Kind, nanosecondsOf, schemaOf, typeOf } from '../../../data/types.ts';
import { arrayAt, bufferOf, bySchema } from '../../../data/values.ts';
import type { TableColumn, ValueType } from '../database.ts';

export interface Cell {
  name: string;
  /** Undefined for a null without a schema. */
  readonly encoding: Encoding | undefined;
  /** The value of the record. */
  readonly given: unknown;
  /** Whether the value is the placeholder for one that has not changed. */
  readonly isUnchanged: boolean;
  /** `Tables` sets the column, and the parameter for it. */
  column: TableColumn | undefined;
  value: unknown;
  /** Whether the column rounds the parameter, which is a time. */
  isRounded: boolean;
}

type Encode = (value: unknown, zone: TimeZone) => unknown;

export interface Encoding {
  readonly schema: Schema;
  readonly kind: Kind;
  /** The type of a new column. */
  readonly type: ValueType;
  readonly items: Encoding | undefined;
  readonly encode: Encode;
}

const same = (): Encode => (value) => value;

const temporal =
  (text: (ns: bigint, zone: TimeZone) => string) =>
  (schema: Schema): Encode => {
    const type = typeOf(schema);
    return (value, zone) => {
      const ns = nanosecondsOf(value, type);
      return typeof ns === 'string' ? ns : text(ns, zone);
    };
  };

const encoders: Readonly<Record<Kind, (schema: Schema) => Encode>> = {
  ...{ int8: same, int16: same, int32: same, int64: same, float: same, double: same, boolean: same },
  ...{ string: same, json: same, uuid: same, zonedTime: same, interval: same },
  bytes: () => (value) => bufferOf(value as Uint8Array),
  bits: (schema) => (value) => bitsOf(value, schema),
  decimal: () => (value) => String(decimalOf(value)),
  date: temporal((ns) => sqlText(ns, false)),
  time: temporal(clockText),
  duration: temporal(clockText),
  timestamp: temporal((ns) => sqlText(ns)),
  instant: temporal((ns, zone) => sqlText(zone.localOf(ns))),
  struct: () => jsonText,
  map: () => jsonText,
  array({ items }) {
    if (items === undefined) return jsonText;
    const { kind, encode } = encodingOf(items);
    const textOf = (item: unknown, zone: TimeZone): unknown =>
      item !== null && (kind === 'json' || isNested(kind))
        ? encode(item, zone)
        : jsonText(item === null ? null : encode(item, zone));
    return (value, zone) => `[${arrayAt('', value).map((item) => textOf(item, zone))}]`;
  },
};

const isNested = (kind: Kind): boolean => kind === 'struct' || kind === 'map' || kind === 'array';

/** Connect has one type for times with and without a zone, and capture has the digits of bits as text. */
const columnKinds = new Map<string, Kind>([
  [`${logicalTypes.timestamp} instant`, 'timestamp'],
  ['naru.data.BitString string', 'bits'],
]);

export const encodingOf: (schema: Schema) => Encoding = bySchema((schema): Encoding => {
  const { kind } = typeOf(schema);
  const items = schema.items && encodingOf(schema.items);
  const type = {
    kind: columnKinds.get(`${schema.name} ${kind}`) ?? kind,
    scale: schema.name === logicalTypes.decimal ? scaleOf(schema) : undefined,
    items: items === undefined || isNested(items.kind) ? undefined : items.type.kind,
  };
  return { schema, kind, type, items, encode: encoders[kind](schema) };
});

const [string, boolean, integer, double, bytes, array, struct] = (
  ['string', 'boolean', 'int64', 'double', 'bytes', 'array', 'struct'] as const
).map((type) => encodingOf({ type }));
const [decimal, timestamp] = [schemaOf('variableDecimal'), logicalSchemas.timestamp].map(encodingOf);

/** Returns the encoding of a value without a schema. */
export function inferred(value: unknown): Encoding | undefined {
  if (value === null) return undefined;
  if (typeof value === 'string') return string;
  if (typeof value === 'boolean') return boolean;
  if (typeof value === 'number') return Number.isSafeInteger(value) ? integer : double;
  if (typeof value === 'bigint') return BigInt.asIntN(64, value) === value ? integer : decimal;
  if (value instanceof Decimal) return decimal;
  if (value instanceof Date) return timestamp;
  return value instanceof Uint8Array ? bytes : Array.isArray(value) ? array : struct;
}

export function cellOf(name: string, given: unknown, schema: Schema | undefined, isUnchanged = false): Cell {
  const encoding = schema ? encodingOf(schema) : inferred(given);
  return { name, encoding, given, isUnchanged, column: undefined, value: null, isRounded: false };
}
