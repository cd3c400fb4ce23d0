import type { SourceContext, SourceItem } from '../../api/connector.ts';
import { ConnectError, DataError } from '../../api/errors.ts';
import type { Header } from '../../api/record.ts';
import type { Schema } from '../../data/schema.ts';
import { type Fields, setField } from '../../data/values.ts';
import { type CatalogColumn, fullName } from './catalog.ts';
import { envelope, envelopeSchema, type Origin, sourceOf } from './envelope.ts';
import type { Change, Relation, Tuple } from './pgoutput.ts';
import { type Config, customKeys, nameFilter } from './settings.ts';
import { type CatalogType, type ColumnType, columnType, placeholderOf } from './types.ts';

interface Column extends ColumnType {
  readonly name: string;
  /** The position in a tuple. */
  readonly index: number;
  readonly isIdentity: boolean;
  readonly keyIndex: number | null;
  isRequired: boolean;
}

const fullIdentity = 'set REPLICA IDENTITY FULL for later changes';

/** Turns the changes of one table into records. */
export class CapturedTable {
  readonly topic: string;
  readonly #context: SourceContext<Config>;
  readonly #relation: Relation;
  readonly #key: readonly Column[];
  readonly #columns: readonly Column[];
  #keySchema: Schema | undefined;
  #valueSchema: Schema | undefined;

  /** `relation` describes the table at the time of its changes, and `current` describes it now. */
  constructor(
    context: SourceContext<Config>,
    relation: Relation,
    types: readonly CatalogType[],
    current: readonly CatalogColumn[],
  ) {
    const { config } = context;
    const table = fullName(relation);
    const columns = relation.columns.map(({ name, isIdentity }, index): Column => {
      const { isRequired = isIdentity, keyIndex = null } = current.find((column) => column.name === name) ?? {};
      return { ...columnType(types[index] as CatalogType, config), name, index, isIdentity, isRequired, keyIndex };
    });
    const isIncluded = nameFilter(config['column.include.list'], config['column.exclude.list']);
    this.topic = `${config['topic.prefix']}.${table}`.replace(/[^\w.-]/g, '_');
    this.#context = context;
    this.#relation = relation;
    this.#key = keyColumns(relation, columns, config);
    this.#columns = columns.filter(({ name }) => isIncluded(`${table}.${name}`));
    this.#defineSchemas();
  }

  /** Appends all records of a change, or reports why it has none. */
  append(change: Change, origin: Origin, items: SourceItem[]): void {
    if ((this.#context.config['skipped.operations'] as readonly string[]).includes(change.op)) return;
    try {
      this.#append(change, origin, items);
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
      this.#context.errors.report(error);
    }
  }

  #append({ op, lsn, before, after }: Change, origin: Origin, items: SourceItem[]): void {
    const { config } = this.#context;
    const absent = op === 'd' ? this.#key.find(({ isIdentity }) => !isIdentity) : undefined;
    if (absent) throw this.#error(absent, `a delete does not contain this key column; ${fullIdentity}`);
    // The old row has the unchanged large values of the replica identity.
    const next = before && after ? after.map((text, i) => (text === undefined ? (before[i] ?? text) : text)) : after;
    const oldRow = before ? this.#row(this.#columns, before, true) : null;
    const newRow = next ? this.#row(this.#columns, next, false) : null;
    const oldKey = before && this.#keySchema ? this.#row(this.#key, before, true) : null;
    const newKey = next && this.#keySchema ? this.#row(this.#key, next, false) : null;
    const source = config.format === 'debezium' && sourceOf(config, this.#relation, origin, lsn);
    const add = (kind: Change['op'], key: Fields | null, headers?: Header[]): void => {
      const { topic } = this;
      const keySchema = key === null ? undefined : this.#keySchema;
      const row = kind === 'd' ? null : newRow;
      const value = source ? envelope(kind, kind === 'c' ? null : oldRow, row, source) : row;
      if (value !== null) items.push({ topic, key, keySchema, value, valueSchema: this.#valueSchema, headers });
      if (kind === 'd' && (value === null || (key !== null && config['tombstones.on.delete'])))
        items.push({ topic, key, keySchema, value: null, headers });
    };
    if (before && next && this.#key.some(({ index, isIdentity }) => isIdentity && before[index] !== next[index])) {
      add('d', oldKey, [{ key: '__debezium.newkey', value: newKey, schema: this.#keySchema }]);
      add('c', newKey, [{ key: '__debezium.oldkey', value: oldKey, schema: this.#keySchema }]);
    } else add(op, newKey ?? oldKey);
  }

  #row(columns: readonly Column[], tuple: Tuple, isOld: boolean): Fields {
    const row: Fields = {};
    for (const column of columns) {
      try {
        setField(row, column.name, this.#value(column, tuple[column.index], isOld));
      } catch (error) {
        throw error instanceof DataError ? this.#error(column, error.message) : error;
      }
    }
    return row;
  }

  #value(column: Column, text: Tuple[number], isOld: boolean): unknown {
    if (typeof text === 'string') return column.parse(text);
    if (text === undefined) {
      const placeholder = placeholderOf(column.schema, this.#context.config['unavailable.value.placeholder']);
      if (placeholder !== undefined) return placeholder;
      throw new DataError(`its type has no placeholder for an unchanged large value; ${fullIdentity}`);
    }
    if (!column.isRequired) return null;
    if (isOld && !column.isIdentity) return column.parse(column.zero);
    // The change is older than the column's NOT NULL constraint.
    column.isRequired = false;
    this.#defineSchemas();
    return null;
  }

  #defineSchemas(): void {
    const struct = (suffix: string, columns: readonly Column[]): Schema => ({
      type: 'struct',
      name: `${this.topic}.${suffix}`,
      fields: columns.map(({ name, schema, isRequired }) => ({ name, schema: { ...schema, optional: !isRequired } })),
    });
    const row = { ...struct('Value', this.#columns), optional: true };
    this.#keySchema = this.#key.length === 0 ? undefined : struct('Key', this.#key);
    this.#valueSchema = this.#context.config.format === 'row' ? row : envelopeSchema(this.topic, row);
  }

  #error({ name }: Column, reason: string): DataError {
    return new DataError(`the column ${fullName(this.#relation)}.${name} cannot be captured: ${reason}`);
  }
}

/** The key is the primary key, unless deletes identify their rows by other columns. */
function keyColumns(relation: Relation, columns: readonly Column[], config: Config): Column[] {
  const custom = customKeys(config['message.key.columns'])(fullName(relation))?.map((name) => {
    const column = columns.find((one) => one.name === name);
    if (column !== undefined) return column;
    throw new ConnectError(`message.key.columns names the column ${name}, which ${fullName(relation)} does not have`);
  });
  const ordered = columns.toSorted((a, b) => (a.keyIndex ?? 0) - (b.keyIndex ?? 0));
  const primary = ordered.filter(({ keyIndex }) => keyIndex !== null);
  const identity = relation.identity === 'f' ? [] : ordered.filter(({ isIdentity }) => isIdentity);
  const coversPrimary = relation.identity === 'i' && primary.length > 0 && primary.every((one) => one.isIdentity);
  return custom ?? (identity.length === 0 || coversPrimary ? primary : identity);
}
