import { type ConnectError, DataError } from '../../../api/errors.ts';
import { CopyError } from '../../../api/keyed-sink.ts';
import type { SinkRecord } from '../../../api/record.ts';
import type { RepairStep } from '../../../api/warnings.ts';
import { placeholderTest } from '../../../data/placeholder.ts';
import type { Schema, SchemaAndValue } from '../../../data/schema.ts';
import { type Fields, getField, isFields, kindOf } from '../../../data/values.ts';
import type { Dialect, TableName } from '../database.ts';
import { type Cell, cellOf } from './cells.ts';
import { type Config, keepsCopies, namePlaceholder } from './settings.ts';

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
  /** Whether the source table has no key, so that a delete identifies its row by all of its cells. */
  readonly isKeyless: boolean;
  isInRepair: boolean;
  /** Where a running repair collects the keys of the table. */
  seenTable: TableName | undefined;
  /** The copy that counts the rows which this one adds or deletes. */
  copyId: string | undefined;
}

/** If a table does not match a schema or the table of a change event, it fails all records alike and is at fault. */
export function mismatchOf({ record, isEvent }: Row, message: string, steps: readonly RepairStep[] = []): ConnectError {
  const schema = record.value === null ? record.keySchema : record.valueSchema;
  return isEvent || schema?.type === 'struct' ? new CopyError(message, steps) : new DataError(message);
}

const coordinateNames = ['__connect_topic', '__connect_partition', '__connect_offset'];

/** Returns a function that maps a record to its rows, which are none if the settings skip it. It throws `DataError`. */
export function rowMapper(config: Config): (record: SinkRecord) => Row[] {
  const { 'fields.whitelist': included, 'field.exclude.list': excluded } = config;
  const isPlaceholder = placeholderTest(config['unavailable.value.placeholder']);
  const [nameFormat, schemaFormat] = formatsOf(config);
  const allowsKeyless = keepsCopies(config) && config['pk.fields'].length === 0;
  return (record) => {
    const { topic, value, valueSchema } = record;
    const event = isChangeEvent(value) ? value : undefined;
    const content = event
      ? { value: event.after ?? null, schema: valueSchema?.fields?.find(({ name }) => name === 'after')?.schema }
      : { value, schema: valueSchema };
    const action = event?.op === 't' ? 'truncate' : content.value === null ? 'delete' : config['insert.mode'];
    if (action === 'delete' && config['delete.enabled'] === undefined)
      throw new DataError('the record deletes a row: set delete.enabled to true, or to false to skip such records');
    if (action === 'truncate' && config['truncate.enabled'] === undefined && config['delete.enabled'] !== false)
      throw new DataError('the record deletes all rows: set truncate.enabled to true, or to false to keep them');
    if ((action === 'delete' || action === 'truncate') && !config[`${action}.enabled`]) return [];
    // The delete event before this tombstone has named the table and deleted the row.
    if (value === null && config['table.name.format'].includes('{source.')) return [];

    const table = {
      schema: schemaFormat && expand(schemaFormat, topic, event),
      name: expand(nameFormat, topic, event),
    };
    const isKeyless = allowsKeyless && record.key === null && event !== undefined && action !== 'truncate';
    const rowOf = (kind: Row['action'], keys: Cell[], cells: Cell[]): Row => ({
      record,
      action: kind,
      table,
      keys,
      cells,
      isEvent: event !== undefined,
      hasPartialKey: false,
      isKeyless,
      isInRepair: false,
      seenTable: undefined,
      copyId: undefined,
    });
    if (action === 'truncate') return [rowOf(action, [], [])];
    const keys = isKeyless ? [] : keyCells(record, content, config);
    if (action === 'delete' && !isKeyless) return [rowOf(action, keys, [])];
    const isIn = (list: readonly string[], name: string): boolean =>
      list.length > 0 && (list.includes(name) || list.includes(`${topic}:${name}`));
    const isWritten = (name: string): boolean =>
      (included.length === 0 || isIn(included, name)) &&
      !isIn(excluded, name) &&
      !keys.some((key) => key.name === name);
    if (!isKeyless) return [rowOf(action, keys, cellsOf(content, isWritten, isPlaceholder))];
    const added = action === 'delete' ? [] : [rowOf('insert', [], cellsOf(content, isWritten, isPlaceholder))];
    if (event.op === 'c' || event.op === 'r') return added;
    if (!event.before) throw new DataError('the record has no key and no old row: give the source table a primary key');
    return [rowOf('delete', [], cellsOf({ ...content, value: event.before }, isWritten)), ...added];
  };
}

/** The format is split before it is expanded, so that a topic cannot select another schema. */
function formatsOf(config: Config): [name: string, schema?: string] {
  return config['table.name.format'].split(/(?<!\$\{source)\./).reverse() as [string, string?];
}

export function foldedTable(table: TableName, config: Config, { fold }: Dialect): TableName {
  if (config['quote.sql.identifiers'] === 'always') return table;
  return { schema: table.schema && fold(table.schema), name: fold(table.name) };
}

/** Returns the schema of all tables, if the format names one. */
export function fixedSchema(config: Config, dialect: Dialect): string | undefined {
  const [name, schema] = formatsOf(config);
  return schema?.includes('${') ? undefined : foldedTable({ schema, name }, config, dialect).schema;
}

/** Returns the table of a topic without a record of it. Change capture names a topic after its schema and table. */
export function likelyTable(topic: string, routed: string, config: Config, dialect: Dialect): TableName | undefined {
  const [table, schema] = topic.split('.').reverse();
  try {
    const [name = '', ownSchema] = formatsOf(config).map((format) =>
      expand(format!, routed, { source: { schema, table } }),
    );
    return foldedTable({ schema: ownSchema, name }, config, dialect);
  } catch (error) {
    if (error instanceof DataError) return undefined;
    throw error;
  }
}

export function isChangeEvent(value: unknown): value is Fields {
  return (
    isFields(value) &&
    'before' in value &&
    'after' in value &&
    isFields(value.source) &&
    /^[crudt]$/.test(typeof value.op === 'string' ? value.op : '')
  );
}

/** Tells apart the connectors, and the other producers, that write one topic. A tombstone shows nothing. */
export function sourceOf({ isEvent, record: { value } }: Row): string | undefined {
  if (!isEvent) return value === null ? undefined : '';
  const { name, db } = (value as Fields).source as Fields;
  return `${name}/${db}`;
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
