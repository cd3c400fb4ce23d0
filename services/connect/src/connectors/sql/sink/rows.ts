import { ConnectError, DataError } from '../../../api/errors.ts';
import type { SinkRecord } from '../../../api/record.ts';
import { placeholderTest } from '../../../data/placeholder.ts';
import type { Schema, SchemaAndValue } from '../../../data/schema.ts';
import { type Fields, getField, isFields, kindOf } from '../../../data/values.ts';
import type { TableName } from '../database.ts';
import { type Cell, cellOf } from './cells.ts';
import { type Config, namePlaceholder } from './settings.ts';

/** What a record does to a table. */
export interface Row {
  readonly record: SinkRecord;
  readonly action: Config['insert.mode'] | 'delete' | 'truncate';
  table: TableName;
  readonly keys: readonly Cell[];
  /** The columns that are not part of the key. */
  cells: readonly Cell[];
  readonly isEvent: boolean;
  /** Whether the key is only a part of the table's primary key. */
  hasPartialKey: boolean;
}

/** If a table does not match a schema or the table of a change event, it fails all records alike and is at fault. */
export function mismatchOf({ record, isEvent }: Row, message: string): ConnectError {
  const schema = record.value === null ? record.keySchema : record.valueSchema;
  return isEvent || schema?.type === 'struct' ? new ConnectError(message) : new DataError(message);
}

const coordinateNames = ['__connect_topic', '__connect_partition', '__connect_offset'];

/** Returns a function that maps a record to its row, or to undefined if the settings skip it. It throws `DataError`. */
export function rowMapper(config: Config, warn: (message: string) => void): (record: SinkRecord) => Row | undefined {
  const { 'fields.whitelist': included, 'field.exclude.list': excluded } = config;
  const isPlaceholder = placeholderTest(config['unavailable.value.placeholder']);
  // The format is split first, so that a topic cannot select another schema.
  const [nameFormat = '', schemaFormat] = config['table.name.format'].split(/(?<!\$\{source)\./).reverse();
  return (record) => {
    const { topic, value, valueSchema } = record;
    const event = isChangeEvent(value) ? value : undefined;
    const content = event
      ? { value: event.after ?? null, schema: valueSchema?.fields?.find(({ name }) => name === 'after')?.schema }
      : { value, schema: valueSchema };
    const action = event?.op === 't' ? 'truncate' : content.value === null ? 'delete' : config['insert.mode'];
    if (action === 'delete' && config['delete.enabled'] === undefined)
      throw new DataError('the record deletes a row: set delete.enabled to true, or to false to skip such records');
    if (action === 'truncate' && !config['truncate.enabled'])
      warn(`the source of ${topic} was truncated, but its copy keeps its rows unless truncate.enabled=true`);
    if ((action === 'delete' || action === 'truncate') && !config[`${action}.enabled`]) return undefined;
    // The delete event before this tombstone has named the table and deleted the row.
    if (value === null && config['table.name.format'].includes('{source.')) return undefined;

    const table = {
      schema: schemaFormat && expand(schemaFormat, topic, event),
      name: expand(nameFormat, topic, event),
    };
    const rowOf = (keys: Cell[], cells: Cell[]): Row => ({
      record,
      action,
      table,
      keys,
      cells,
      isEvent: event !== undefined,
      hasPartialKey: false,
    });
    if (action === 'truncate') return rowOf([], []);
    const keys = keyCells(record, content, config);
    if (action === 'delete') return rowOf(keys, []);
    const isIn = (list: readonly string[], name: string): boolean =>
      list.length > 0 && (list.includes(name) || list.includes(`${topic}:${name}`));
    const isWritten = (name: string): boolean =>
      (included.length === 0 || isIn(included, name)) &&
      !isIn(excluded, name) &&
      !keys.some((key) => key.name === name);
    return rowOf(keys, cellsOf(content, isWritten, isPlaceholder));
  };
}

function isChangeEvent(value: unknown): value is Fields {
  return (
    isFields(value) &&
    'before' in value &&
    'after' in value &&
    isFields(value.source) &&
    /^[crudt]$/.test(typeof value.op === 'string' ? value.op : '')
  );
}

function expand(format: string, topic: string, event: Fields | undefined): string {
  return format.replace(namePlaceholder, (placeholder, field?: string) => {
    const text = field === undefined ? topic.replaceAll('.', '_') : event && getField(event.source as Fields, field);
    if (typeof text === 'string') return text;
    throw new DataError(`the name of the table needs ${placeholder}, but the record is not a change event with it`);
  });
}

function cellsOf(
  { value, schema }: SchemaAndValue,
  isWanted: (name: string) => boolean,
  isPlaceholder?: (value: unknown) => boolean,
): Cell[] {
  if (!isFields(value))
    throw new DataError(`the value is ${kindOf(value)} and has no fields: check value.converter, or use HoistField`);
  const fields: readonly { name: string; schema?: Schema | undefined }[] =
    schema?.fields ?? Object.keys(value).map((name) => ({ name, schema: schema?.values }));
  return fields
    .filter(({ name }) => isWanted(name))
    .map((field) => {
      const item = getField(value, field.name);
      return cellOf(field.name, item, field.schema, isPlaceholder?.(item));
    });
}

function keyCells({ key, keySchema, origin }: SinkRecord, content: SchemaAndValue, config: Config): Cell[] {
  const { 'pk.mode': mode, 'pk.fields': names } = config;
  if (mode === 'none') return [];
  if (mode === 'kafka') {
    const values = [origin.topic, origin.partition, origin.offset];
    return coordinateNames.map((name, i) => cellOf(names[i] ?? name, values[i], undefined));
  }
  if (mode === 'record_key' && !isFields(key)) {
    if (key === null) throw new DataError('the record has no key, which pk.mode=record_key needs');
    if (names.length === 1) return [cellOf(names[0] as string, key, keySchema)];
    throw new DataError(`the key is ${kindOf(key)}: set pk.fields to the name of its column`);
  }
  const holder = mode === 'record_key' ? { value: key, schema: keySchema } : content;
  const cells = cellsOf(holder, (name) => names.length === 0 || names.includes(name));
  const keys = (names.length > 0 ? names : cells.map(({ name }) => name)).map((name) => {
    const cell = cells.find((one) => one.name === name);
    if (cell !== undefined && cell.given !== null) return cell;
    throw new DataError(`the key field '${name}' is null or missing`);
  });
  if (keys.length === 0) throw new DataError('the key has no fields');
  return keys;
}
