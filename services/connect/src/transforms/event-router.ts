import { ConnectError, DataError } from '../api/errors.ts';
import type { PluginConfig } from '../api/plugin.ts';
import type { ConnectRecord, Header } from '../api/record.ts';
import { transform } from '../api/transform.ts';
import { jsonText } from '../data/json.ts';
import type { Schema, SchemaAndValue } from '../data/schema.ts';
import { type Fields, getField, kindOf } from '../data/values.ts';
import { expandJson } from './expand-json.ts';
import { schemaOfField } from './field-path.ts';
import { isEvent } from './new-record-state.ts';
import { requireFields } from './parts.ts';
import { patternSetting, RegexRouter, replacementProblem } from './routing.ts';
import { dateOf } from './timestamp-converter.ts';

const settings = {
  'table.field.event.id': { type: 'string', default: 'id', doc: 'The column for the header `id`.' },
  'table.field.event.key': { type: 'string', default: 'aggregateid', doc: 'The column for the key.' },
  'table.field.event.payload': { type: 'string', default: 'payload', doc: 'The column for the value.' },
  'table.field.event.timestamp': {
    type: 'string',
    doc: "The column for the record's timestamp. The default is the time of capture.",
  },
  'table.field.event.schema.version': { type: 'string', doc: "The column with the version of the envelope's schema." },
  'table.fields.additional.placement': {
    type: 'list',
    default: [],
    doc: 'Further columns, as `COLUMN:PLACE` or `COLUMN:PLACE:NAME`. The place is `header`, `envelope` or `partition`.',
    refuse: (items: readonly string[]) =>
      items.every((item) => /^[^:]+:(?:header|envelope|partition)(?::[^:]+)?$/i.test(item))
        ? undefined
        : 'each item must be column:header, column:envelope or column:partition, optionally followed by :name',
  },
  'table.fields.additional.error.on.missing': {
    type: 'boolean',
    default: true,
    doc: 'Whether it is an error if the table lacks one of these columns.',
  },
  'table.expand.json.payload': {
    type: 'boolean',
    default: false,
    doc: 'Whether the JSON text of the payload becomes a struct or an array.',
  },
  'table.json.payload.null.behavior': {
    type: 'string',
    default: 'optional_string',
    oneOf: ['ignore', 'optional_bytes', 'optional_string'],
    anyCase: true,
    doc: 'Whether a null in an expanded payload is left out, or is a field of the type `bytes` or `string`.',
  },
  'table.op.invalid.behavior': {
    type: 'string',
    default: 'fatal',
    oneOf: ['warn', 'error', 'fatal'],
    anyCase: true,
    doc: 'Whether an update of the table is skipped and logged at this level, or fails the task.',
  },
  'route.by.field': { type: 'string', default: 'aggregatetype', doc: 'The column that selects the topic.' },
  'route.topic.regex': {
    type: 'string',
    default: '(?<routedByValue>.*)',
    refuse: patternSetting.refuse,
    doc: 'A regular expression for the value of that column. A value that does not match is the topic itself.',
  },
  'route.topic.replacement': { type: 'string', default: `outbox.event.\${routedByValue}`, doc: 'The topic.' },
  'route.tombstone.on.empty.payload': {
    type: 'boolean',
    default: false,
    doc: 'Whether a payload that is null or blank becomes a tombstone.',
  },
} as const;

type Config = PluginConfig<typeof settings>;

/** Debezium's `EventRouter`, which turns the inserts into an outbox table into the application's own events. */
export const EventRouter = transform({
  config: settings,
  validate: (config) =>
    replacementProblem('route.topic.', config['route.topic.regex'], config['route.topic.replacement']),
  create(config, log) {
    const { 'route.topic.regex': regex, 'route.topic.replacement': replacement } = config;
    const route = RegexRouter.create({ regex, replacement });
    const messageOf = messageReader(config);
    const onUpdate = config['table.op.invalid.behavior'];
    return (record) => {
      const { value: event = null, topic } = record;
      if (event === null) return null;
      if (!isEvent(event, record.valueSchema)) return record;
      if (event.op === 'c' || event.op === 'r') return route(messageOf(event, record));
      if (event.op !== 'u') return null;
      if (onUpdate === 'fatal')
        throw new ConnectError(
          `an outbox row of ${topic} was updated, but only inserts are events: ` +
            'set table.op.invalid.behavior=warn to skip updates',
        );
      log?.[onUpdate]({ topic }, 'skipped the update of an outbox row');
      return null;
    };
  },
});

function messageReader(config: Config): (event: Fields, record: ConnectRecord) => ConnectRecord {
  const { 'table.field.event.timestamp': timeColumn, 'table.field.event.schema.version': versionColumn } = config;
  const payloadColumn = config['table.field.event.payload'];
  const placements = config['table.fields.additional.placement'].map((item) => {
    const [name = '', place = '', key = name] = item.split(':');
    return { name, place: place.toLowerCase(), key };
  });
  const hasEnvelope = placements.some(({ place }) => place === 'envelope');
  const shared = schemaPool();
  return (event, record) => {
    const row = requireFields(event.after, undefined);
    const rowSchema = schemaOfField(record.valueSchema, 'after');
    const column = (name: string): SchemaAndValue => {
      if (Object.hasOwn(row, name)) return { value: getField(row, name), schema: schemaOfField(rowSchema, name) };
      throw new DataError(
        `the row has no column '${name}': correct the setting, or select the outbox with a predicate`,
      );
    };
    const placed = (where: string): Header[] =>
      placements
        .filter(({ place }) => place === where)
        .filter(({ name }) => config['table.fields.additional.error.on.missing'] || Object.hasOwn(row, name))
        .map(({ name, key }) => ({ key, ...column(name) }));
    const topic = column(config['route.by.field']).value;
    if (typeof topic !== 'string')
      throw new DataError(`the column '${config['route.by.field']}' is ${kindOf(topic)}, so it cannot select a topic`);
    const payload = column(payloadColumn);
    const isEmpty = payload.value === null || (typeof payload.value === 'string' && payload.value.trim() === '');
    let content = payload;
    if (config['table.expand.json.payload'] && typeof payload.value === 'string' && /^\s*[[{]/.test(payload.value))
      content = expandJson(payload.value, payloadColumn, config['table.json.payload.null.behavior']);
    if (hasEnvelope) {
      const parts = [{ key: 'payload', ...content }, ...placed('envelope')];
      const fields = parts.flatMap(({ key: name, schema }) => (schema ? [{ name, schema }] : []));
      const name = rowSchema?.name?.replace(/[^.]*$/, (last) => `${topic}.${last}`) ?? topic;
      const version = versionColumn ? naturalOf(column(versionColumn), 'version') : undefined;
      const schema: Schema = { type: 'struct', name, fields, ...(version !== undefined && { version }) };
      const value = Object.fromEntries(parts.map((part) => [part.key, part.value]));
      content = { value, schema: fields.length === parts.length ? schema : undefined };
    }
    if (isEmpty && config['route.tombstone.on.empty.payload']) content = { value: null };
    const key = column(config['table.field.event.key']);
    const time = timeColumn ? column(timeColumn) : { value: null };
    return {
      ...record,
      topic,
      partition: naturalOf(placed('partition').at(-1), 'partition'),
      key: key.value,
      keySchema: key.schema,
      value: content.value,
      valueSchema: content === payload ? payload.schema : content.schema && shared(content.schema),
      timestamp:
        time.value === null ? Number(event.ts_ms) || record.timestamp : dateOf(time.value, time.schema).getTime(),
      headers: [...record.headers, { key: 'id', ...column(config['table.field.event.id']) }, ...placed('header')],
    };
  };
}

function naturalOf(column: SchemaAndValue | undefined, role: string): number | undefined {
  const value = column?.value ?? undefined;
  if (value === undefined || (typeof value === 'number' && Number.isInteger(value) && value >= 0)) return value;
  throw new DataError(`the column for the ${role} must have an integer that is not negative`);
}

const schemasMax = 1_000;

/** Returns the same object for equal schemas, because converters cache their work by identity. */
function schemaPool(): (schema: Schema) => Schema {
  const known = new Map<string, Schema>();
  return (schema) => {
    const text = jsonText(schema);
    if (known.size === schemasMax) known.clear();
    if (!known.has(text)) known.set(text, schema);
    return known.get(text) as Schema;
  };
}
