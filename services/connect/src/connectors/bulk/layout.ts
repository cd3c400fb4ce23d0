import type { TopicPartition } from '@naru/client';
import { DataError } from '../../api/errors.ts';
import type { SinkRecord } from '../../api/record.ts';
import { Decimal } from '../../data/decimal.ts';
import { type DateFormat, javaDateFormat } from '../../data/java-date-format.ts';
import { clockText, floorDivide, isoText } from '../../data/moment.ts';
import type { Schema } from '../../data/schema.ts';
import { TimeZone } from '../../data/time-zone.ts';
import { decimalOf, nanosecondsOf, typeOf, unitNs } from '../../data/types.ts';
import { getField, isFields, mismatch } from '../../data/values.ts';
import { type RollingConfig, shortName } from './settings.ts';

const daily = "'year'=yyyy/'month'=MM/'day'=dd";
const patterns: Readonly<Record<string, string>> = { daily, hourly: `${daily}/'hour'=HH` };
/** The limits of HDFS for a name and of S3 for a key. */
const nameBytesMax = 255;
const pathBytesMax = 1_024;

/** Decides the directories of records, with the layout of Java's connectors. */
export class Layout {
  readonly #config: RollingConfig;
  readonly #partitioner: string;
  readonly #dates: DateFormat;
  readonly #zone: TimeZone;

  constructor(config: RollingConfig) {
    this.#config = config;
    this.#partitioner = shortName(config['partitioner.class']);
    // In the patterns of Java's connectors, Y is the calendar year and not the year of the week.
    const pattern = config['path.format'].replace(/'[^']*'|Y/g, (token) => (token === 'Y' ? 'y' : token));
    this.#dates = javaDateFormat(patterns[this.#partitioner] ?? pattern);
    this.#zone = new TimeZone(config.timezone);
  }

  journalOf(connector: string, { topic, partition }: TopicPartition): string {
    return `${this.#commitsOf(connector)}/${escaped(topic)}/${partition}`;
  }

  /** No topic has such a name. */
  columnsOf(connector: string): string {
    return `${this.#commitsOf(connector)}/=columns`;
  }

  directoryOf(record: SinkRecord, timeMs: number): string {
    return normalized(`${this.#config['topics.dir']}/${escaped(record.topic)}/${this.#partitionOf(record, timeMs)}`);
  }

  /** The name has the topic that was read, so it is unique even if a transform merges topics. */
  nameOf({ topic, partition }: TopicPartition, offsets: readonly bigint[]): string {
    const width = this.#config['filename.offset.zero.pad.width'];
    const padded = offsets.map((offset) => String(offset).padStart(width, '0'));
    return [topic, partition, ...padded].join(this.#config['file.delim']);
  }

  timeOf(record: SinkRecord, nowMs: number): number {
    const { 'timestamp.extractor': extractor, 'timestamp.field': field } = this.#config;
    if (extractor === 'Wallclock') return nowMs;
    const time = extractor === 'Record' ? record.timestamp : fieldOf(record.value, field);
    const timeMs = this.#millisecondsOf(time, extractor === 'Record' ? undefined : schemaAt(record.valueSchema, field));
    if (!Number.isNaN(timeMs)) return timeMs;
    if (extractor === 'Record') throw new DataError('the record has no timestamp: use another timestamp.extractor');
    throw mismatch(field, 'a Timestamp, milliseconds since 1970 or ISO 8601 text', time);
  }

  /** Returns the next time at which the schedule rolls files. */
  nextRollMs(nowMs: number): number {
    const intervalMs = this.#config['rotate.schedule.interval.ms'];
    return intervalMs > 0 ? nowMs + intervalMs - (this.#localMs(nowMs) % intervalMs) : Number.POSITIVE_INFINITY;
  }

  #commitsOf(connector: string): string {
    const root = this.#config['logs.dir'] || `${this.#config['topics.dir']}/_commits`;
    return normalized(`${root}/${escaped(connector)}`);
  }

  /** A date or a timestamp without a zone names its directory as it is. */
  #millisecondsOf(time: unknown, schema: Schema | undefined): number {
    const type = schema && typeOf(schema);
    if (type?.unit === undefined || time === null) return millisecondsOf(time);
    const ns = nanosecondsOf(time, type);
    if (typeof ns === 'string' || type.kind === 'time' || type.kind === 'duration') return Number.NaN;
    const instant = type.kind === 'instant' ? ns : this.#zone.instantOf(ns);
    return millisecondsOf(Number(floorDivide(instant, unitNs.milliseconds)));
  }

  #partitionOf({ origin, value, valueSchema }: SinkRecord, timeMs: number): string {
    if (this.#partitioner === 'default') return `partition=${origin.partition}`;
    if (this.#partitioner === 'field') {
      return this.#config['partition.field.name'].map((name) => fieldDirectory(value, valueSchema, name)).join('/');
    }
    const stepMs = this.#partitioner === 'timebased' ? Math.max(1, this.#config['partition.duration.ms']) : 1;
    const text = this.#dates.format(new Date(Math.floor(this.#localMs(timeMs) / stepMs) * stepMs));
    return text.replace(/[^/=]+/g, escaped);
  }

  /** Returns the time whose fields in UTC are those of `timeMs` in the time zone. */
  #localMs(timeMs: number): number {
    return timeMs + this.#zone.offsetMs(timeMs);
  }
}

/** Throws for a path that a store would refuse. After the commit, it would be too late to skip the record. */
export function checkPath(path: string): void {
  if (Buffer.byteLength(path) > pathBytesMax || path.split('/').some((one) => Buffer.byteLength(one) > nameBytesMax)) {
    throw new DataError(`the path of the file exceeds ${pathBytesMax} bytes, or a name in it ${nameBytesMax} bytes`);
  }
}

function normalized(path: string): string {
  return path.replace(/^\/+|\/+(?=\/|$)/g, '');
}

/** Makes text one name of a path, with the percent-encoding that Hive and Spark decode. */
function escaped(text: string): string {
  const encoded = (character: string): string => `%${Buffer.from(character).toString('hex').toUpperCase()}`;
  return text.toWellFormed().replace(/^\.|[^\w. \u0080-\uffff-]/g, encoded);
}

function fieldOf(value: unknown, path: string): unknown {
  if (isFields(value) && Object.hasOwn(value, path)) return getField(value, path);
  return path.split('.').reduce((part, name) => (isFields(part) ? getField(part, name) : null), value);
}

function schemaAt(schema: Schema | undefined, path: string): Schema | undefined {
  const step = (part: Schema | undefined, name: string) => part?.fields?.find((one) => one.name === name)?.schema;
  return step(schema, path) ?? path.split('.').reduce(step, schema);
}

/** A directory must have the value that the file has, because query engines let it replace the column. */
function logicalText(field: unknown, schema: Schema | undefined): unknown {
  if (schema === undefined || field === null || field instanceof Date) return field;
  const type = typeOf(schema);
  if (type.kind === 'decimal') return decimalOf(field);
  if (type.unit === undefined || type.kind === 'duration') return field;
  const ns = nanosecondsOf(field, type);
  return typeof ns === 'string' ? ns : type.kind === 'time' ? clockText(ns) : isoText(ns, type.kind !== 'date');
}

function fieldDirectory(value: unknown, schema: Schema | undefined, name: string): string {
  if (!isFields(value)) throw mismatch('', 'an object for FieldPartitioner', value);
  const field = logicalText(fieldOf(value, name), schemaAt(schema, name)) ?? '__HIVE_DEFAULT_PARTITION__';
  const scalar = field instanceof Date || field instanceof Decimal ? field.toJSON() : field;
  if (typeof scalar === 'object') throw mismatch(name, 'a string, a number, a boolean or a date', field);
  return `${escaped(name)}=${escaped(String(scalar))}`;
}

function millisecondsOf(time: unknown): number {
  if (typeof time === 'number' || time instanceof Date) return new Date(time).getTime();
  if (typeof time !== 'string' || !/^\d{4}-\d\d-\d\d/.test(time)) return Number.NaN;
  // Without a zone, JavaScript would use that of the machine.
  return Date.parse(/^.{11}[\d:.]+$/.test(time) ? `${time}Z` : time);
}
