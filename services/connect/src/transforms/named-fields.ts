// Finds the fields that a user has named in order to hide them. A name that misses its field would expose it, so the
// errors are no `DataError`: a skipped record reaches the dead letter queue or the log as it is.
import { isDeepStrictEqual } from 'node:util';
import { ConnectError } from '../api/errors.ts';
import type { ConnectRecord } from '../api/record.ts';
import { isSlip } from '../data/spelling.ts';
import { bySchema, checkDepth, type Fields, getField, isFields } from '../data/values.ts';
import { schemaOfField } from './field-path.ts';
import { isEvent } from './new-record-state.ts';
import { type Change, type Edits, editFields, fieldsOf, type Replacement, requireFields } from './parts.ts';

/** An item of a setting, such as `ssn`, `after.ssn`, `event.source` or `ssn?`. */
interface Name {
  readonly item: string;
  /** The field that it means in a record that is no change event. */
  readonly field: string;
  /** The column that it can mean in a change event. */
  readonly column: string;
  /** The field of the event itself that it can mean. */
  readonly own: string;
  readonly isOptional: boolean;
}

/** Returns the edits of a record, of an event or of its rows. `fields` has the items that apply there. */
export type EditsOf = (fields: ReadonlyMap<string, string>, isEvent: boolean) => Edits;

/** Returns a name without the prefix that selects the rows of a change event. */
export const columnOf = (name: string): string => name.replace(/^(?:before|after)\./, '');

function nameOf(item: string): Name {
  const field = item.replace(/\?$/, '');
  return { item, field, column: columnOf(field), own: field.replace(/^event\./, ''), isOptional: field !== item };
}

/** Returns a change of the named fields. A column of a change event is changed in both `before` and `after`. */
export function editNamed(items: readonly string[], editsOf: EditsOf): Change {
  const names = items.map(nameOf);
  const placed = (some: readonly Name[], as: 'field' | 'column' | 'own'): Edits =>
    editsOf(new Map(some.map((name) => [name.item, name[as]])), as === 'own');
  const plain = editFields(placed(names, 'field'));
  const ofEvents = new Map<string, Change>();
  const eventEdit = (hasOwn: (field: string) => boolean, hasColumn?: (field: string) => boolean): Change => {
    const own = names.filter((name) => isOfEvent(name, hasOwn, hasColumn));
    const id = own.map(({ item }) => item).join();
    if (!ofEvents.has(id)) {
      const columns = names.filter((name) => !own.includes(name));
      ofEvents.set(id, withRows(placed(own, 'own'), placed(columns, 'column')));
    }
    return ofEvents.get(id) as Change;
  };
  const checked = bySchema((schema): Change => {
    const present = fieldsOf(schema).map(({ name }) => name);
    const missing = names.find(({ field, isOptional }) => !isOptional && !present.includes(field));
    if (missing !== undefined) throw unmatched(missing, 'the schema');
    return plain;
  });
  const ofEnvelope = bySchema((schema): Change => {
    const row = schemaOfField(schema, 'after') ?? schemaOfField(schema, 'before');
    return eventEdit(
      (field) => schemaOfField(schema, field) !== undefined,
      (field) => schemaOfField(row, field) !== undefined,
    );
  });
  const listed = names.map(({ field }) => essenceOf(field));
  /** A name that has matched once is not misspelled. */
  const unseen = new Set(names);
  return (value, schema, record) => {
    if (value === null) return { schema, value };
    const fields = requireFields(value, schema);
    if (schema !== undefined) return (isEvent(value, schema) ? ofEnvelope : checked)(schema)(value, schema, record);
    if (isEvent(value, schema)) {
      // A row has all columns of its table, and a truncate event has no row.
      const row = fields.after ?? fields.before ?? undefined;
      const hasColumn = row === undefined ? row : (field: string) => isFields(row) && Object.hasOwn(row, field);
      return eventEdit((field) => Object.hasOwn(fields, field), hasColumn)(value, schema, record);
    }
    for (const name of names) {
      if (Object.hasOwn(fields, name.field)) unseen.delete(name);
      else if (!name.isOptional) {
        const own = essenceOf(name.field);
        const isSimilar = (other: string): boolean =>
          other === own || (unseen.has(name) && isSlip(own, other) && !listed.includes(other));
        if (hasField(fields, isSimilar, 0)) throw unmatched(name, 'the record has a similar or nested field, but it');
      }
    }
    return plain(value, schema, record);
  };
}

function isOfEvent(name: Name, hasOwn: (field: string) => boolean, hasColumn?: (field: string) => boolean): boolean {
  const [isOwn, isColumn] = [hasOwn(name.own), hasColumn?.(name.column)];
  if (isOwn && isColumn)
    throw new ConnectError(
      `both the change event and its row have the field '${name.field}': write event.${name.item} or after.${name.item}`,
    );
  if (!isOwn && isColumn === false && !name.isOptional) throw unmatched(name, 'the row of the change event');
  return isOwn;
}

function withRows(own: Edits, columns: Edits): Change {
  const edit = editFields({ ...columns, keepsOptional: true });
  const row: Replacement = { schema: edit.schemaOf, value: edit.copy };
  return editFields({ ...own, replacements: new Map([['before', row], ['after', row], ...(own.replacements ?? [])]) });
}

function unmatched({ field }: Name, subject: string): ConnectError {
  return new ConnectError(
    `${subject} has no field '${field}', which MaskField or ReplaceField names: correct the name, ` +
      `limit the transform with a predicate, or write '${field}?' if the field may be absent`,
  );
}

const essenceOf = (name: string): string => name.replace(/^.*\.|[\s_-]/gs, '').toLowerCase();

/** Without a schema, a field may be absent from single records. It is not absent if only its name or place differs. */
function hasField(value: unknown, isSimilar: (essence: string) => boolean, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  checkDepth(depth);
  if (Array.isArray(value)) return value.some((item) => hasField(item, isSimilar, depth + 1));
  if (!isFields(value)) return false;
  return Object.keys(value).some((name) => isSimilar(essenceOf(name)) || hasField(value[name], isSimilar, depth + 1));
}

/**
 * Extends a change that hides the items to the other places where change capture has their values. Removing a key
 * column from a plain row is common and hides nothing, so only a mask has `coversRows`.
 */
export function hiding(change: Change, items: readonly string[], { isKey = false, coversRows = false }): Change {
  const columns = items.map((item) => nameOf(item).column);
  const checkRenames = bySchema((schema) => {
    for (const { name, formerNames } of (schemaOfField(schema, 'after') ?? schema).fields ?? []) {
      const former = formerNames?.find((one) => columns.includes(one));
      if (former !== undefined && !columns.includes(name))
        throw new ConnectError(`the hidden column '${former}' was renamed to '${name}': hide that name too`);
    }
    return true;
  });
  return (value, schema, record) => {
    const result = change(value, schema, record);
    if (schema !== undefined) checkRenames(schema);
    if (isKey) return record.headers.length === 0 ? result : { ...result, headers: keyHeaders(change, record) };
    const { key, keySchema } = record;
    if (!isFields(key)) return result;
    const hasRows = isEvent(value, schema);
    if (!hasRows && !(coversRows && keySchema?.name?.endsWith('.Key'))) return result;
    for (const column of columns) {
      if (getField(key, column) === null) continue;
      const has = (whole: unknown): boolean => {
        const row = hasRows ? ((whole as Fields).after ?? (whole as Fields).before) : whole;
        return isFields(row) && isDeepStrictEqual(getField(row, column), key[column]);
      };
      if (has(value) && !has(result.value))
        throw new ConnectError(
          `the hidden column '${column}' is also in the key: apply MaskField$Key or ReplaceField$Key to it first, ` +
            'or give the records another key',
        );
    }
    return result;
  };
}

/** When the key of a row changes, a header has the other key. A sink reads it as text, which cannot be edited. */
function keyHeaders(change: Change, record: ConnectRecord): ConnectRecord['headers'] {
  return record.headers.flatMap((header) => {
    if (!/^__debezium\.(?:old|new)key$/.test(header.key)) return header;
    return isFields(header.value) ? { key: header.key, ...change(header.value, header.schema, record) } : [];
  });
}
