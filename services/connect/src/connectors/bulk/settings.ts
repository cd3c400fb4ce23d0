import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import { javaDateFormat } from '../../data/java-date-format.ts';
import { lossSetting } from '../../data/loss.ts';
import { problemOf } from '../../data/values.ts';

/** Returns `json` for `Json`, `JsonFormat` and `io.confluent.connect.s3.format.json.JsonFormat`. */
export function shortName(className: string): string {
  return className.replace(/^io\.confluent\.connect\..*\.|(?:Format|Partitioner)$/g, '').toLowerCase();
}

function oneOfClasses(...names: string[]): (className: string) => string | undefined {
  return (className) => (names.map(shortName).includes(shortName(className)) ? undefined : `use ${names.join(', ')}`);
}

function refuseDirectory(path: string): string | undefined {
  return /(^|\/)\.\.?(\/|$)|:|\$\{/.test(path) ? "use a path without '.', '..', colons and placeholders" : undefined;
}

/** The settings that all stores share. */
export const rollingSettings = {
  'format.class': {
    type: 'string',
    default: 'JsonFormat',
    refuse: oneOfClasses('JsonFormat', 'AvroFormat', 'ParquetFormat', 'ByteArrayFormat', 'StringFormat'),
    doc: "JsonFormat, AvroFormat, ParquetFormat, ByteArrayFormat or StringFormat, with or without Java's package.",
  },
  'avro.codec': {
    type: 'string',
    oneOf: ['null', 'deflate', 'snappy'],
    default: 'null',
    doc: 'The compression of Avro files.',
  },
  'parquet.codec': {
    type: 'string',
    oneOf: ['none', 'snappy', 'gzip'],
    anyCase: true,
    default: 'snappy',
    doc: 'The compression of Parquet files.',
  },
  'double.fields': {
    type: 'list',
    default: [],
    doc: 'The fields of values without a schema whose whole numbers are doubles in Avro and Parquet, such as items[].price.',
  },
  ...lossSetting,
  'topics.dir': {
    type: 'string',
    default: 'topics',
    refuse: refuseDirectory,
    doc: 'The directory that contains one directory for each topic.',
  },
  'logs.dir': {
    type: 'string',
    refuse: refuseDirectory,
    doc: 'The directory for offsets and staged files. The default is _commits in topics.dir.',
  },
  'flush.size': {
    type: 'int',
    default: 100_000,
    min: 1,
    doc: 'The number of records of a partition after which its files are rolled.',
  },
  'rotate.interval.ms': {
    type: 'long',
    default: -1,
    min: -1,
    doc: 'Rolls files before a record whose time is this much later than that of their first record. -1 disables it.',
  },
  'rotate.schedule.interval.ms': {
    type: 'long',
    default: 600_000,
    min: -1,
    doc: 'Rolls files when the clock reaches a multiple of this interval, even if no records arrive. -1 disables it.',
  },
  'rotate.buffer.bytes': {
    type: 'int',
    default: 64 << 20,
    min: 1,
    max: 1 << 30,
    doc: 'The approximate memory for the open files of a task. Above it, the largest partition is rolled.',
  },
  'partitioner.class': {
    type: 'string',
    default: 'DefaultPartitioner',
    refuse: oneOfClasses(...['Default', 'Field', 'TimeBased', 'Daily', 'Hourly'].map((name) => `${name}Partitioner`)),
    doc: 'DefaultPartitioner, FieldPartitioner, TimeBasedPartitioner, DailyPartitioner or HourlyPartitioner.',
  },
  'partition.field.name': { type: 'list', default: [], doc: 'The fields by which FieldPartitioner names directories.' },
  'path.format': {
    type: 'string',
    default: '',
    refuse: (pattern: string) => problemOf(() => javaDateFormat(pattern)),
    doc: "The directories of TimeBasedPartitioner as a date pattern, such as 'year'=YYYY/'month'=MM.",
  },
  'partition.duration.ms': {
    type: 'long',
    default: -1,
    min: -1,
    doc: 'TimeBasedPartitioner rounds times down to a multiple of this duration. -1 disables the rounding.',
  },
  timezone: {
    type: 'string',
    default: 'UTC',
    refuse: (timeZone: string) => problemOf(() => new Intl.DateTimeFormat('en', { timeZone })),
    doc: 'The time zone of directories and of the schedule, such as Asia/Seoul.',
  },
  locale: { type: 'string', withoutEffect: 'months and days have English names', doc: 'The language of dates.' },
  'timestamp.extractor': {
    type: 'string',
    oneOf: ['Wallclock', 'Record', 'RecordField'],
    default: 'Wallclock',
    doc: "The time of a record: the worker's clock, the record's timestamp, or timestamp.field.",
  },
  'timestamp.field': {
    type: 'string',
    default: 'timestamp',
    doc: 'The field with a Timestamp, milliseconds since 1970 or ISO 8601 text. Dots separate nested fields.',
  },
  'file.delim': {
    type: 'string',
    default: '+',
    refuse: (text: string) => (/^[-+_.#=@~]+$/.test(text) ? undefined : 'use one of - + _ . # = @ ~'),
    doc: 'The separator of topic, partition and offset in file names.',
  },
  'filename.offset.zero.pad.width': {
    type: 'int',
    default: 10,
    min: 0,
    max: 20,
    doc: 'The minimum number of digits of an offset in a file name.',
  },
  'behavior.on.null.values': {
    type: 'string',
    oneOf: ['fail', 'ignore'],
    anyCase: true,
    default: 'fail',
    doc: 'Whether a tombstone is an error, which follows errors.tolerance, or is skipped.',
  },
  'schema.compatibility': {
    type: 'string',
    oneOf: ['NONE', 'BACKWARD', 'FORWARD', 'FULL'],
    anyCase: true,
    withoutEffect: 'records keep their schema, and each change of the schema starts a new file',
    doc: 'The rule for projecting records to one schema.',
  },
  'storage.class': { type: 'string', withoutEffect: 'connector.class selects the store', doc: "The store's class." },
  'store.timeout.ms': { type: 'int', default: 120_000, min: 1, doc: 'The time limit of a request to the store.' },
} as const satisfies PluginSettings;

export type RollingConfig = PluginConfig<typeof rollingSettings>;

export function validateRolling(config: RollingConfig): Record<string, string> {
  const partitioner = shortName(config['partitioner.class']);
  if (partitioner === 'field' && config['partition.field.name'].length === 0) {
    return { 'partition.field.name': 'FieldPartitioner needs at least one field' };
  }
  const lacksPattern = partitioner === 'timebased' && config['path.format'] === '';
  return lacksPattern ? { 'path.format': "TimeBasedPartitioner needs a pattern, such as 'day'=YYYY-MM-dd" } : {};
}

/** Defines a switch of Java's connector that is accepted only if it is off. */
export function onlyFalse(fix: string) {
  const refuse = (isOn: boolean): string | undefined => (isOn ? fix : undefined);
  return { type: 'boolean', refuse, doc: `Only false is supported: ${fix}.` } as const;
}
