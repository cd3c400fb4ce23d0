import { DataError } from '../api/errors.ts';
import { type DateFormat, javaDateFormat } from '../data/java-date-format.ts';
import { dayMs } from '../data/physical.ts';
import { logicalSchemas, type Schema } from '../data/schema.ts';
import { nanosecondsOf, typeOf } from '../data/types.ts';
import { int64, kindOf, problemOf } from '../data/values.ts';
import { defaultSetting, editFields, type Replacement, replaceWhole, variants } from './parts.ts';

const nanosecondsIn = { seconds: 1_000_000_000n, milliseconds: 1_000_000n, microseconds: 1_000n, nanoseconds: 1n };

/** Kafka's `TimestampConverter`. */
export const TimestampConverter = variants({
  config: {
    field: {
      type: 'string',
      default: '',
      doc: 'The field with the timestamp. By default, it is the whole key or value.',
    },
    'target.type': {
      type: 'string',
      required: true,
      oneOf: ['string', 'unix', 'Date', 'Time', 'Timestamp'],
      doc: 'The representation of the result.',
    },
    format: {
      type: 'string',
      default: '',
      doc: "The pattern of Java's `SimpleDateFormat` with which strings are parsed and written.",
      refuse: (pattern) => problemOf(() => javaDateFormat(pattern)),
    },
    'unix.precision': {
      type: 'string',
      default: 'milliseconds',
      oneOf: ['seconds', 'milliseconds', 'microseconds', 'nanoseconds'],
      doc: 'The unit in which numbers without a logical type are read and written. Fractions of a millisecond are discarded.',
    },
    ...defaultSetting,
  },
  validate: (config) =>
    config['target.type'] === 'string' && config.format === ''
      ? { format: "it is required if 'target.type' is string" }
      : {},
  create({
    field,
    'target.type': type,
    format: pattern,
    'unix.precision': precision,
    'replace.null.with.default': usesDefault,
  }) {
    const format = pattern === '' ? undefined : javaDateFormat(pattern);
    const unit = nanosecondsIn[precision];
    const targets: Record<typeof type, [Schema, (date: Date) => unknown]> = {
      string: [{ type: 'string' }, (date) => format!.format(date)],
      unix: [{ type: 'int64' }, (date) => unixTime(date, unit)],
      Date: [logicalSchemas.date, (date) => new Date(date.getTime() - timeOfDay(date))],
      Time: [logicalSchemas.time, (date) => new Date(timeOfDay(date))],
      Timestamp: [logicalSchemas.timestamp, (date) => date],
    };
    const [targetSchema, convert] = targets[type];
    const replacement: Replacement = {
      schema: ({ optional = false }) => ({ ...targetSchema, optional }),
      value: (value, schema) => convert(dateOf(value, schema, format, unit)),
    };
    if (field === '') return replaceWhole(replacement);
    const edit = editFields({ usesDefault, keepsOptional: true, replacements: new Map([[field, replacement]]) });
    return (value, schema, record) =>
      value === null ? { schema: schema && edit.schemaOf(schema), value } : edit(value, schema, record);
  },
});

function timeOfDay(date: Date): number {
  return ((date.getTime() % dayMs) + dayMs) % dayMs;
}

function unixTime(date: Date, unit: bigint): number | bigint {
  const time = (BigInt(date.getTime()) * nanosecondsIn.milliseconds) / unit;
  if (BigInt.asIntN(64, time) !== time)
    throw new DataError('the timestamp in nanoseconds is outside the range of int64');
  return int64(time);
}

/** Reads a time. The logical types of change capture have their own unit, and `unit` is that of other numbers. */
export function dateOf(
  value: unknown,
  schema: Schema | undefined,
  format?: DateFormat,
  unit: bigint = nanosecondsIn.milliseconds,
): Date {
  const type = schema && !(value instanceof Date) ? typeOf(schema) : undefined;
  if (type && (type.unit !== undefined || (type.kind === 'instant' && format === undefined))) {
    const nanoseconds = nanosecondsOf(value, type);
    if (typeof nanoseconds === 'string') throw new DataError(`the time ${nanoseconds} cannot be converted`);
    return dateOf(nanoseconds, undefined, undefined, 1n);
  }
  if (typeof value === 'string') {
    if (format === undefined) throw new DataError("the timestamp is a string: set 'format' to its pattern");
    return format.parse(value);
  }
  const isUnix = (typeof value === 'bigint' || Number.isInteger(value)) && (schema?.type ?? 'int64') === 'int64';
  const date = isUnix ? new Date(Number((BigInt(value as number) * unit) / nanosecondsIn.milliseconds)) : value;
  if (!(date instanceof Date)) {
    throw new DataError(`a timestamp must be a string, an int64 or a Date, but it is ${schema?.type ?? kindOf(value)}`);
  }
  if (Number.isNaN(date.getTime()))
    throw new DataError("the timestamp is outside the range of a Date: check 'unix.precision'");
  return date;
}
