import { DataError } from '../api/errors.ts';
import { type DateFormat, javaDateFormat } from '../data/java-date-format.ts';
import { lossSetting, transformLosses } from '../data/loss.ts';
import { floorDivide, isMoment } from '../data/moment.ts';
import { dateMsMax } from '../data/physical.ts';
import { logicalSchemas, type Schema } from '../data/schema.ts';
import { type Nanoseconds, nanosecondsOf, temporalValue, typeOf, unitNs } from '../data/types.ts';
import { int64, kindOf, placeOf, problemOf } from '../data/values.ts';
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
      doc: "The pattern of Java's `SimpleDateFormat` with which strings are parsed and written. By default, ISO 8601 is parsed.",
      refuse: (pattern) => problemOf(() => javaDateFormat(pattern)),
    },
    'unix.precision': {
      type: 'string',
      oneOf: ['seconds', 'milliseconds', 'microseconds', 'nanoseconds'],
      doc: 'The unit in which numbers without a logical type are read and written. The default is milliseconds. If it is set, smaller units are discarded.',
    },
    ...lossSetting,
    ...defaultSetting,
  },
  validate: (config) =>
    config['target.type'] === 'string' && config.format === ''
      ? { format: "it is required if 'target.type' is string" }
      : {},
  create(config) {
    const { field, format: pattern, 'unix.precision': precision, 'replace.null.with.default': usesDefault } = config;
    const format = pattern === '' ? undefined : javaDateFormat(pattern);
    const unit = nanosecondsIn[precision ?? 'milliseconds'];
    const onLoss = transformLosses(config['lossy.conversions']);
    const inMilliseconds = <T extends Nanoseconds>(ns: T): T => {
      if (typeof ns === 'bigint' && ns % unitNs.milliseconds !== 0n)
        onLoss(
          `${placeOf(field)} has digits below a millisecond: convert it to string, or to unix with unix.precision`,
        );
      return ns;
    };
    const targets: Record<(typeof config)['target.type'], [Schema, (ns: Nanoseconds) => unknown]> = {
      string: [{ type: 'string' }, (ns) => format!.format(dateAt(ns), Number(rest(ns, unitNs.milliseconds)))],
      unix: [{ type: 'int64' }, (ns) => unixTime(precision ? ns : inMilliseconds(ns), unit)],
      Date: [
        logicalSchemas.date,
        (ns) => temporalValue(typeof ns === 'string' ? ns : ns - rest(ns, unitNs.days), 'date'),
      ],
      Time: [logicalSchemas.time, (ns) => dateAt(inMilliseconds(rest(ns, unitNs.days)))],
      Timestamp: [logicalSchemas.timestamp, (ns) => temporalValue(inMilliseconds(ns), 'timestamp')],
    };
    const [targetSchema, convert] = targets[config['target.type']];
    const replacement: Replacement = {
      schema: ({ optional = false }) => ({ ...targetSchema, optional }),
      value: (value, schema) => convert(timeOf(value, schema, format, unit)),
    };
    if (field === '') return replaceWhole(replacement);
    const edit = editFields({ usesDefault, keepsOptional: true, replacements: new Map([[field, replacement]]) });
    return (value, schema, record) =>
      value === null ? { schema: schema && edit.schemaOf(schema), value } : edit(value, schema, record);
  },
});

function finite(ns: Nanoseconds): bigint {
  if (typeof ns === 'string') throw new DataError(`the time ${ns} can be converted only to a Date or a Timestamp`);
  return ns;
}

/** Returns what exceeds the last whole unit, also before 1970. */
const rest = (ns: Nanoseconds, unit: bigint): bigint => ((finite(ns) % unit) + unit) % unit;

const dateAt = (ns: Nanoseconds): Date => temporalValue(finite(ns), 'timestamp') as Date;

function unixTime(ns: Nanoseconds, unit: bigint): number | bigint {
  const time = floorDivide(finite(ns), unit);
  if (BigInt.asIntN(64, time) !== time) throw new DataError('the timestamp in that unit is outside the range of int64');
  return int64(time);
}

/** Reads a time to the millisecond, as the timestamp of a record has it. */
export function dateOf(value: unknown, schema: Schema | undefined, format?: DateFormat): Date {
  return dateAt(timeOf(value, schema, format, unitNs.milliseconds));
}

const nanosecondsMax = BigInt(dateMsMax) * unitNs.milliseconds;

/** A logical type has its own unit or text, and `unit` and `format` are those of other values. */
function timeOf(value: unknown, schema: Schema | undefined, format: DateFormat | undefined, unit: bigint): Nanoseconds {
  const type = typeOf(schema ?? { type: 'int64' });
  if (value instanceof Date || type.unit !== undefined || type.kind === 'instant') return nanosecondsOf(value, type);
  if (typeof value === 'string') {
    if (format !== undefined) return format.parse(value);
    if (isMoment(value)) return nanosecondsOf(value, type);
    throw new DataError("the timestamp is a string, but not ISO 8601: set 'format' to its pattern");
  }
  if (type.kind !== 'int64' || (typeof value !== 'bigint' && !Number.isInteger(value))) {
    throw new DataError(`a timestamp must be a string, an int64 or a Date, but it is ${schema?.type ?? kindOf(value)}`);
  }
  const ns = BigInt(value as number) * unit;
  if (ns > -nanosecondsMax && ns < nanosecondsMax) return ns;
  throw new DataError("the timestamp is outside the range of a Date: check 'unix.precision'");
}
