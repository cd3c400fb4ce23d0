// The types of Protobuf that have a direct counterpart in Connect.
import type { ProtobufFormat } from '@naru/schema-registry/codecs';
import { Decimal } from '../../data/decimal.ts';
import type { LossHandler } from '../../data/loss.ts';
import { isoText } from '../../data/moment.ts';
import { dateMsMax, dayMs, decimalOfBytes, scaleOf, towardScale, unscaledBytes } from '../../data/physical.ts';
import { logicalSchemas, logicalTypes, type Schema, type SchemaType } from '../../data/schema.ts';
import { schemaOf, unitNs } from '../../data/types.ts';
import { int64, isFields, mismatch, placeOf } from '../../data/values.ts';
import type { ExactDate } from '../registry/adapt.ts';
import { nanosecondsParameter } from '../registry/annotations.ts';
import { type Binding, bindSimple } from '../registry/binding.ts';

export const scalars = new Map<string, SchemaType>([
  ...(['float', 'double', 'string', 'bytes'] as const).map((type) => [type, type] as const),
  ...['int32', 'sint32', 'sfixed32'].map((type) => [type, 'int32'] as const),
  ...['uint32', 'fixed32', 'int64', 'sint64', 'sfixed64', 'uint64', 'fixed64'].map((type) => [type, 'int64'] as const),
  ['bool', 'boolean'],
]);

/** The messages in the package `google.protobuf` that wrap a scalar. */
export const wrappers: ReadonlyMap<string, string> = new Map(
  'Double Float Int64 UInt64 Int32 UInt32 Bool String Bytes'
    .split(' ')
    .map((name) => [name.toLowerCase(), `${name}Value`]),
);

/** Returns the parameters in the option `confluent.field_meta`. */
export function parametersOf({
  parsedOptions,
}: ProtobufFormat['type']['fieldsArray'][number]): Partial<Record<string, string>> {
  const all = (parsedOptions ?? []).flatMap((option) => option['(confluent.field_meta)']?.params ?? []);
  return Object.fromEntries(all.filter(isFields).map(({ key, value }) => [key, String(value)]));
}

interface LogicalMessage {
  /** The name of Connect's logical type. */
  readonly name: string;
  readonly message: string;
  readonly file: string;
  bind(path: string, scale: number, onLoss: LossHandler, isFine: boolean): Binding;
}

/** The type that holds a time with all its nanoseconds, and their conversion to it. */
type Finer = readonly [Schema, (ns: bigint) => unknown];

/** `split` and `join` convert between the physical value and the fields of the message. */
function time<Parts>(
  schema: Schema,
  message: string,
  split: (time: number, ns: number) => Parts,
  join: (parts: Parts) => number,
  finer?: Finer,
) {
  const limit = dateMsMax / (schema === logicalSchemas.date ? dayMs : 1);
  const bind: LogicalMessage['bind'] = (path, _, onLoss, isFine) => {
    const { read, write } = bindSimple(schema, path);
    return {
      schema: finer ? { ...(isFine ? finer[0] : schema), parameters: { [nanosecondsParameter]: 'true' } } : schema,
      read(parts) {
        const whole = read(join(parts as Parts)) as Date;
        const { nanos = 0 } = parts as { nanos?: number };
        const rest = nanos - floor(nanos / 1e6) * 1e6;
        if (isFine && finer) return finer[1](BigInt(whole.getTime()) * unitNs.milliseconds + BigInt(rest));
        if (rest > 0) onLoss(`${placeOf(path)} is shortened to milliseconds`);
        return whole;
      },
      // Infinity becomes the last or the first `Date`.
      write: (value) =>
        split(Math.max(-limit, Math.min(Number(write(value)), limit)), (value as ExactDate).nanoseconds ?? 0),
    };
  };
  return { name: schema.name!, message, file: `${message.toLowerCase().replaceAll('.', '/')}.proto`, bind };
}

const { floor } = Math;

export const logicalMessages: readonly LogicalMessage[] = [
  time(
    logicalSchemas.timestamp,
    'google.protobuf.Timestamp',
    (ms, ns) => ({ seconds: floor(ms / 1000), nanos: (ms - floor(ms / 1000) * 1000) * 1e6 + ns }),
    ({ seconds, nanos }) => Number(seconds) * 1000 + floor(nanos / 1e6),
    // A count of nanoseconds would end in the year 2262.
    [schemaOf('zonedTimestamp'), (ns) => `${isoText(ns)}Z`],
  ),
  time(
    logicalSchemas.date,
    'google.type.Date',
    (days) => {
      const date = new Date(days * dayMs);
      return { year: date.getUTCFullYear(), month: date.getUTCMonth() + 1, day: date.getUTCDate() };
    },
    // Zero stands for a part that is left open.
    ({ year, month, day }) => new Date(0).setUTCFullYear(year, (month || 1) - 1, day || 1) / dayMs,
  ),
  time(
    logicalSchemas.time,
    'google.type.TimeOfDay',
    (ms, ns) => ({
      hours: floor(ms / 3_600_000),
      minutes: floor(ms / 60_000) % 60,
      seconds: floor(ms / 1000) % 60,
      nanos: (ms % 1000) * 1e6 + ns,
    }),
    ({ hours, minutes, seconds, nanos }) => ((hours * 60 + minutes) * 60 + seconds) * 1000 + floor(nanos / 1e6),
    [schemaOf('nanoTime'), int64],
  ),
  {
    name: logicalTypes.decimal,
    message: 'confluent.type.Decimal',
    file: 'confluent/type/decimal.proto',
    bind: bindDecimal,
  },
];

/** Each message has a scale of its own, which is kept if the scale of the field would lose digits. */
function bindDecimal(path: string, declaredScale: number): Binding {
  const schema = logicalSchemas.decimal(declaredScale);
  const fieldScale = scaleOf(schema);
  return {
    schema,
    read(native) {
      const { value, scale } = native as { value: Uint8Array; scale: number };
      const decimal = decimalOfBytes(value.length === 0 ? Buffer.of(0) : value, scale);
      return towardScale(decimal, fieldScale);
    },
    write(given) {
      const decimal = typeof given === 'number' ? Decimal.parse(String(given)) : given;
      if (!(decimal instanceof Decimal)) throw mismatch(path, 'a Decimal', given);
      const { unscaled, scale } = towardScale(decimal, fieldScale);
      return { value: unscaledBytes(unscaled), precision: String(unscaled).replace('-', '').length, scale };
    },
  };
}
