import { DataError } from '../api/errors.ts';
import type { PluginConfig } from '../api/plugin.ts';
import type { ConnectRecord, Header } from '../api/record.ts';
import { transform } from '../api/transform.ts';
import type { Schema } from '../data/schema.ts';
import { bySchema, type Fields, getField, isFields, kindOf, setField } from '../data/values.ts';
import { schemaOfField } from './field-path.ts';
import { basicsOf, defaultSetting, editFields, fieldsOf, requireFields, structLike } from './parts.ts';

const metadataList = (target: string) =>
  ({
    type: 'list',
    default: [],
    doc: `Fields of the event that are added ${target}, such as \`op\`, \`table\` or \`source.ts_ms:NEW_NAME\`.`,
    refuse: (items: readonly string[]) =>
      items.every((item) => /^[^.:]+(?:\.[^.:]+)?(?::[^:]+)?$/.test(item))
        ? undefined
        : 'each item must be [struct.]field[:name]',
  }) as const;

const settings = {
  'delete.tombstone.handling.mode': {
    type: 'string',
    oneOf: ['drop', 'tombstone', 'rewrite', 'rewrite-with-tombstone', 'delete-to-tombstone'],
    anyCase: true,
    doc:
      'What a delete event becomes: nothing, a tombstone, or the old row with the field `__deleted`. Only ' +
      '`rewrite-with-tombstone` keeps the tombstone that follows the event. The default is `tombstone`.',
  },
  'delete.handling.mode': {
    type: 'string',
    oneOf: ['drop', 'rewrite', 'none'],
    anyCase: true,
    doc: 'The setting of Debezium 2 for delete events. It applies unless `delete.tombstone.handling.mode` is set.',
  },
  'drop.tombstones': {
    type: 'boolean',
    doc: 'The setting of Debezium 2 for tombstones. It applies unless `delete.tombstone.handling.mode` is set.',
  },
  'route.by.field': { type: 'string', default: '', doc: 'A field of the row whose value replaces the topic.' },
  'add.fields': metadataList('to the row'),
  'add.fields.prefix': { type: 'string', default: '__', doc: 'The prefix of the names of added fields.' },
  'add.headers': metadataList('as headers'),
  'add.headers.prefix': { type: 'string', default: '__', doc: 'The prefix of the names of added headers.' },
  ...defaultSetting,
} as const;

/** Debezium's `ExtractNewRecordState`, which replaces a change event with the row that it contains. */
export const ExtractNewRecordState = transform({
  config: settings,
  unsupported: { 'drop.fields.header.name': 'fields cannot be dropped by a header: use ReplaceField' },
  create(config) {
    const { onDelete, keepsTombstones } = modeOf(config);
    const fields = config['add.fields'].map((item) => new Metadata(item, config['add.fields.prefix']));
    const headers = config['add.headers'].map((item) => new Metadata(item, config['add.headers.prefix']));
    const tombstoneHeaders = headers
      .filter(({ field }) => field === 'op')
      .map(({ name }) => ({ key: name, value: 'd', schema: string }));
    const rows = { before: rowReader('before', fields, config), after: rowReader('after', fields, config) };
    return (record) => {
      const { value: event = null, valueSchema } = record;
      if (event === null)
        return keepsTombstones ? { ...record, headers: [...record.headers, ...tombstoneHeaders] } : null;
      if (!isEvent(event, valueSchema)) return record;
      const isDelete = getField(event, 'after') === null;
      if (isDelete && onDelete === 'drop') return null;
      if (event.op === 't')
        throw new DataError(
          'a truncate event has no row, so copies would keep theirs: add t to skipped.operations of the source, ' +
            "or drop such events with Filter$Value and the condition $[?(@.op == 't')]",
        );
      const hasRow = !isDelete || getField(event, 'before') !== null;
      if (!hasRow && event.op !== 'd') return null;
      if (!hasRow && onDelete === 'rewrite')
        throw new DataError('the delete event has no old row to rewrite: set delete.tombstone.handling.mode=tombstone');
      const side = isDelete ? 'before' : 'after';
      return {
        ...record,
        ...(isDelete && onDelete !== 'rewrite' ? { value: null, valueSchema: undefined } : rows[side](event, record)),
        topic: topicOf(event[side], config['route.by.field']) ?? record.topic,
        headers: [...record.headers, ...headers.flatMap((one) => one.headerOf(event, valueSchema))],
      };
    };
  },
});

type Config = PluginConfig<typeof settings>;

const string: Schema = { type: 'string' };

function modeOf(config: Config): { readonly onDelete: string; readonly keepsTombstones: boolean } {
  const { 'delete.tombstone.handling.mode': mode, 'delete.handling.mode': old, 'drop.tombstones': drops } = config;
  if (mode === 'rewrite-with-tombstone') return { onDelete: 'rewrite', keepsTombstones: true };
  if (mode !== undefined || (old ?? drops) === undefined)
    return { onDelete: mode ?? 'tombstone', keepsTombstones: false };
  return { onDelete: old === 'none' ? 'tombstone' : (old ?? 'drop'), keepsTombstones: drops === false };
}

/** Debezium recognizes events only by the name of their schema, which plain JSON lacks and Protobuf shortens. */
export function isEvent(value: unknown, schema: Schema | undefined): value is Fields {
  if (!isFields(value)) return false;
  if (schema?.name?.endsWith('.Envelope')) return true;
  return typeof value.op === 'string' && isFields(value.source) && ('after' in value || 'before' in value);
}

function topicOf(given: unknown, field: string): string | undefined {
  if (field === '') return undefined;
  const row = requireFields(given ?? {}, undefined);
  if (!Object.hasOwn(row, field)) throw new DataError(`the row has no field '${field}' to route it by`);
  const topic = row[field] ?? '';
  if (typeof topic !== 'string')
    throw new DataError(`the field '${field}' is ${kindOf(topic)}, so it cannot be a topic`);
  return topic.trim() === '' ? undefined : topic;
}

/** Returns a function that gives the old or new row of an event, with the added fields. */
function rowReader(
  side: 'before' | 'after',
  metadata: readonly Metadata[],
  config: Config,
): (event: Fields, record: ConnectRecord) => Pick<ConnectRecord, 'value' | 'valueSchema'> {
  const marks = modeOf(config).onDelete === 'rewrite';
  const mark = { name: '__deleted', schema: { ...string, optional: true }, value: () => String(side === 'before') };
  const copy = editFields({
    usesDefault: marks && config['replace.null.with.default'],
    additions: marks ? [mark] : [],
  });
  const planOf = bySchema((envelope) => {
    const row = schemaOfField(envelope, side);
    if (row === undefined) throw new DataError(`the schema of the change event has no field '${side}'`);
    const added = metadata.flatMap((one) => {
      const schema = one.schemaIn(envelope);
      return schema === undefined ? [] : [{ name: one.name, schema }];
    });
    return { row, schema: structLike(row, [...fieldsOf(copy.schemaOf(row)), ...added]) };
  });
  return (event, record) => {
    const plan = record.valueSchema && planOf(record.valueSchema);
    const value = copy(event[side], plan?.row, record).value as Fields;
    for (const one of metadata) {
      if (one.isIn(event, record.valueSchema)) setField(value, one.name, one.valueIn(event));
    }
    return { value, valueSchema: plan?.schema };
  };
}

/** An item of `add.fields` or `add.headers`. */
class Metadata {
  readonly name: string;
  readonly field: string;
  /** The struct of the event that has the field. If it lacks the field, the event itself is searched. */
  readonly #parent: string;
  readonly #found = bySchema((envelope) => {
    const schema =
      schemaOfField(schemaOfField(envelope, this.#parent), this.field) ?? schemaOfField(envelope, this.field);
    return { schema: schema && { ...basicsOf(schema), optional: true } };
  });

  constructor(item: string, prefix: string) {
    const [path = '', alias] = item.split(':');
    const [first = '', second] = path.split('.');
    this.name = prefix + (alias ?? path.replace('.', '_'));
    this.field = second ?? first;
    if (second !== undefined) this.#parent = first;
    else if (['id', 'total_order', 'data_collection_order'].includes(first)) this.#parent = 'transaction';
    else this.#parent = /^(?:op|ts_[mun]s)$/.test(first) ? '' : 'source';
  }

  schemaIn(envelope: Schema): Schema | undefined {
    return this.#found(envelope).schema;
  }

  isIn(event: Fields, envelope: Schema | undefined): boolean {
    return envelope === undefined ? this.valueIn(event) !== null : this.schemaIn(envelope) !== undefined;
  }

  valueIn(event: Fields): unknown {
    const parent = this.#parent === '' ? event : getField(event, this.#parent);
    if (!isFields(parent)) return null;
    return getField(Object.hasOwn(parent, this.field) ? parent : event, this.field);
  }

  headerOf(event: Fields, envelope: Schema | undefined): Header[] {
    if (!this.isIn(event, envelope)) return [];
    return [{ key: this.name, value: this.valueIn(event), schema: envelope && this.schemaIn(envelope) }];
  }
}
