import { isUtf8 } from 'node:buffer';
import type { ConsumerRecord, Deserializer } from '@naru/client';
import { serdeNamed } from '@naru/client/internal';
import type { SchemaType } from '@naru/schema-registry';
import { UsageError } from '../flags.ts';
import { type GroupRecordText, groupRecordText } from '../group-record-text.ts';
import { checkProperties } from './known-properties.ts';
import { isTrue } from './line-parser.ts';

export type Formatted = readonly (string | Uint8Array)[];
/** Returns the output for a record. Throws the errors of the deserializers. */
export type RecordFormat = (record: ConsumerRecord) => Formatted;

const defaults = {
  'print.timestamp': 'false',
  'print.partition': 'false',
  'print.offset': 'false',
  'print.delivery': 'false',
  'print.epoch': 'false',
  'print.headers': 'false',
  'print.key': 'false',
  'print.value': 'true',
  'key.separator': '\t',
  'line.separator': '\n',
  'headers.separator': ',',
  'null.literal': 'null',
  'key.deserializer': '',
  'value.deserializer': '',
  'headers.deserializer': '',
};
type FormatProperties = typeof defaults;

export const formatPropertyNames = Object.keys(defaults).join(', ');

/** The formatters by the last part of their class names. Kafka has moved the classes to other packages. */
const formatters: Readonly<Record<string, (property: FormatProperties) => RecordFormat>> = {
  DefaultMessageFormatter: lineFormat,
  LoggingMessageFormatter: loggingFormat,
  NoOpMessageFormatter: () => () => [],
  OffsetsMessageFormatter: () => groupRecordFormat('offset'),
  GroupMetadataMessageFormatter: () => groupRecordFormat('group'),
};

/** Confluent's formatters, which `loadFormat` creates. */
export const registryFormatters: ReadonlyMap<string, SchemaType> = new Map([
  ['AvroMessageFormatter', 'AVRO'],
  ['ProtobufMessageFormatter', 'PROTOBUF'],
  ['JsonSchemaMessageFormatter', 'JSON'],
]);

export const formatterNames = [...Object.keys(formatters), ...registryFormatters.keys()].join(', ');

/** `formatter` is the name of Kafka's class, with any package. */
export function recordFormat(given: Readonly<Record<string, string>>, formatter?: string): RecordFormat {
  checkProperties('formatter', Object.keys(given), Object.keys(defaults));
  const name = formatter?.split(/[.$]/).at(-1) ?? 'DefaultMessageFormatter';
  const make = Object.hasOwn(formatters, name) ? formatters[name] : undefined;
  if (make === undefined) {
    throw new UsageError(`unknown formatter '${formatter}'; available: ${formatterNames}`);
  }
  return make({ ...defaults, ...given });
}

/** Prints the fields in the order of Kafka's DefaultMessageFormatter. */
function lineFormat(property: FormatProperties): RecordFormat {
  const nullLiteral = property['null.literal'];
  const [keyText, valueText, headerText] = (['key', 'value', 'headers'] as const).map((part) =>
    textOf(part === 'key' ? 'key' : 'value', property[`${part}.deserializer`], `${part}.deserializer`, nullLiteral),
  ) as [TextOf, TextOf, TextOf];
  const all: Readonly<Record<string, (record: ConsumerRecord) => Formatted>> = {
    'print.timestamp': (record) => [`${record.timestampType}:${record.timestamp}`],
    'print.partition': (record) => [`Partition:${record.partition}`],
    'print.offset': (record) => [`Offset:${record.offset}`],
    'print.delivery': (record) => [`Delivery:${'deliveryCount' in record ? record.deliveryCount : 'NOT_PRESENT'}`],
    'print.epoch': (record) => [`Epoch:${record.leaderEpoch}`],
    'print.headers': (record) => headersOf(record, property['headers.separator'], headerText),
    'print.key': (record) => [keyText(record, record.key)],
    'print.value': (record) => [valueText(record, record.value)],
  };
  const fields = Object.entries(all)
    .filter(([name]) => isTrue(property[name as keyof FormatProperties]))
    .map(([, field]) => field);
  return (record) => {
    const parts = fields.flatMap((field, i) =>
      i === 0 ? field(record) : [property['key.separator'], ...field(record)],
    );
    return parts.length === 0 ? [] : [...parts, property['line.separator']];
  };
}

type TextOf = (record: ConsumerRecord, bytes: Buffer | null) => string | Uint8Array;

function textOf(part: 'key' | 'value', name: string, setting: string, nullLiteral: string): TextOf {
  if (name === '') return (_, bytes) => bytes ?? nullLiteral;
  const serde = serdeNamed(setting, name) as Deserializer<unknown>;
  // The output is for display, so invalid text is shown with U+FFFD, as by Kafka's tool.
  const isText = /string|json/i.test(name);
  const readable = (bytes: Buffer): Buffer => (isText && !isUtf8(bytes) ? Buffer.from(bytes.toString()) : bytes);
  return ({ topic, headers }, bytes) =>
    bytes === null ? nullLiteral : shown(serde.deserialize(readable(bytes), { topic, part, headers }));
}

function shown(value: unknown): string | Uint8Array {
  if (value instanceof Uint8Array) return value;
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

function headersOf(record: ConsumerRecord, separator: string, text: TextOf): Formatted {
  if (record.headers.length === 0) return ['NO_HEADERS'];
  return record.headers.flatMap(([name, value], i) => [`${i === 0 ? '' : separator}${name}:`, text(record, value)]);
}

/** Prints the line that Kafka's LoggingMessageFormatter writes to its log. */
function loggingFormat(): RecordFormat {
  return ({ timestampType, timestamp, key, value }) => [
    `${timestampType}:${timestamp}, key:${key ?? 'null'}, value:${value ?? 'null'}\n`,
  ];
}

/**
 * Prints the records of one kind in `__consumer_offsets` as JSON, and skips all others. Each object has its own line,
 * while Kafka's tool prints them without a separator.
 */
function groupRecordFormat(kind: GroupRecordText['kind']): RecordFormat {
  return (record) => {
    const text = record.key === null ? undefined : groupRecordText(record.key, record.value, { decodeMembers: false });
    return text?.kind === kind ? [`${JSON.stringify({ key: text.key, value: text.value })}\n`] : [];
  };
}
