import { createHash } from 'node:crypto';
import type { Awaitable, SourceItem } from '../../api/connector.ts';
import { ConnectError, DataError } from '../../api/errors.ts';
import type { Header } from '../../api/record.ts';
import { repairCommand } from '../../api/repairs.ts';
import { lossHandler } from '../../data/loss.ts';
import { adjustedName, adjustedNamespace } from '../../data/name-adjustment.ts';
import { placeholderOf } from '../../data/placeholder.ts';
import type { Schema } from '../../data/schema.ts';
import { type Fields, problemOf, setField } from '../../data/values.ts';
import { chosenInheritance, configFor, earlierKeyField, formatWarnings } from '../../earlier/capture-schemas.ts';
import { deletedHeader, unavailableHeader } from '../unavailable-values.ts';
import type { Capture } from './capture.ts';
import { readTypes } from './catalog.ts';
import type { RowForm } from './early-rows.ts';
import { envelope, envelopeSchema, type Origin, sourceOf } from './envelope.ts';
import { identityOf, positionOf, primaryKey, recordKey, type Versions } from './keys.ts';
import { type Change, formatLsn, type Relation, type Tuple } from './pgoutput.ts';
import { RowReader } from './reread.ts';
import { customKeys, skips } from './settings.ts';
import type { TableState } from './table-state.ts';
import { type CatalogType, type ColumnType, columnType } from './types.ts';

interface Column extends ColumnType {
  readonly name: string;
  readonly field: string;
  /** The position in a tuple. */
  readonly index: number;
  readonly isIdentity: boolean;
  /** Whether a change has the old value if it differs. */
  readonly isTraced: boolean;
  /** The fields that the column had before it was renamed. */
  readonly formerNames: readonly string[];
  readonly default?: unknown;
  isRequired: boolean;
}

const fullIdentity = 'set REPLICA IDENTITY FULL for later changes';
const arrivalsMax = 10_000;

export async function describeTable(
  capture: Capture,
  state: TableState,
  versions: Pick<Versions, 'relation' | 'xid' | 'current'>,
): Promise<CapturedTable> {
  const types = await capture.withCatalog((client) => readTypes(client, versions.relation.columns));
  const { definition, columns } = state.surveyed ?? {};
  const omitted = new Set(definition?.columns.filter((one) => !columns?.includes(one)).map(({ number }) => number));
  return new CapturedTable(capture, state, { ...versions, earlier: state.memory.layout, omitted }, types);
}

/** Turns the changes of one table into records. */
export class CapturedTable {
  readonly state: TableState;
  readonly versions: Versions;
  readonly form: RowForm;
  readonly #capture: Capture;
  readonly #relation: Relation;
  readonly #namespace: string;
  readonly #key: readonly Column[];
  readonly #isKeyKnown: boolean;
  readonly #isKeyDeferrable: boolean;
  readonly #columns: readonly Column[];
  readonly #untraced: readonly string[];
  readonly #partition: number | undefined;
  readonly #reader: RowReader;
  /** The deferrable keys that rows have taken in a transaction. Undefined keys stand for any key. */
  #arrivals: { readonly origin: Origin; keys: Set<string> | undefined } | undefined;
  #keySchema: Schema | undefined;
  #valueSchema: Schema | undefined;

  constructor(capture: Capture, state: TableState, versions: Versions, types: readonly CatalogType[]) {
    const { relation, current } = versions;
    const inherited = chosenInheritance(capture.config, state.memory.inherited);
    const config = configFor(capture.config, inherited);
    const primary = primaryKey(versions);
    const key = recordKey(relation, primary, config);
    const unique = relation.identity === 'f' ? (primary ?? []) : identityOf(relation);
    const catalog = new Map(current?.columns.map((column) => [positionOf(versions, column), column]));
    const previous = state.memory.fields && new Map(state.memory.fields);
    const onLoss = lossHandler(config['lossy.conversions']);
    const columns = relation.columns.map(({ name, isIdentity }, index): Column => {
      const type = columnType(types[index] as CatalogType, config, { moneyScale: capture.moneyScale, onLoss });
      const isRequired = unique.includes(index) || (catalog.get(index)?.isRequired ?? previous?.get(name) ?? false);
      const fieldOf = (text: string): string => adjustedName(text, config['field.name.adjustment.mode']);
      const now = catalog.get(index);
      const formerNames = now ? state.noteName(now.number, name).map(fieldOf) : [];
      const isTraced = current?.isPartitioned && now ? now.isTraced : isIdentity;
      return { ...type, name, field: fieldOf(name), formerNames, index, isIdentity, isTraced, isRequired };
    });
    if (new Set(columns.map(({ field }) => field)).size < columns.length)
      throw new ConnectError(
        `columns of ${state.name} would share a name: set field.name.adjustment.mode=avro_unicode`,
      );
    this.state = state;
    this.versions = versions;
    this.#capture = capture;
    this.#relation = relation;
    this.#namespace = adjustedNamespace(state.memory.topic, config['schema.name.adjustment.mode']);
    this.#key = (key ?? [])
      .map((index) => columns[index] as Column)
      .map((column) => (inherited ? { ...column, schema: earlierKeyField(column.schema) } : column));
    const sent = current?.columns.filter(({ isGenerated, number }) => !isGenerated && !versions.omitted.has(number));
    const hidden = capture.names.hiddenPositions(relation, sent);
    this.#refuseHiddenKey(hidden);
    this.form = formOf(relation, key ?? []);
    this.#isKeyKnown = key !== undefined;
    this.#untraced = this.#key.filter(({ isTraced }) => !isTraced).map(({ name }) => name);
    this.#partition = this.isOrderedWithoutKey ? 0 : undefined;
    this.#isKeyDeferrable = current?.isKeyDeferrable === true && String(key) === String(primary);
    this.#reader = new RowReader(capture, versions, state, unique);
    // A registry refuses a schema that cannot read the earlier records, as one with a newly required field cannot.
    this.#columns = columns
      .filter(({ index }) => !hidden.has(index))
      .map((column) => {
        const now = catalog.get(column.index);
        const hasDefault =
          now?.type === relation.columns[column.index]?.type && !inherited?.columns.includes(column.name);
        const value = hasDefault ? defaultOf(column, now?.initial) : undefined;
        const canRequire = previous === undefined || (previous.get(column.name) ?? value !== undefined);
        return { ...column, default: value, isRequired: column.isRequired && canRequire };
      });
    this.#defineSchemas();
    const table = { name: state.name, memory: state.memory, key: this.#key, columns: this.#columns, types };
    for (const warning of formatWarnings(capture.config, capture.moneyScale, table)) capture.warnOnce(warning);
    if (this.#isKeyKnown) this.#notePlacement();
    else state.invalidate('its primary key was altered');
  }

  get hasKey(): boolean {
    return this.#key.length > 0;
  }

  /** The updates and deletes of a table without a key must stay in one partition, and must not be repeated. */
  get isOrderedWithoutKey(): boolean {
    return !this.hasKey && this.#relation.identity === 'f' && !skips(this.#capture.config, 'u', 'd');
  }

  #refuseHiddenKey(hidden: ReadonlySet<number>): void {
    const { name: table } = this.state;
    const column = this.#key.find(({ index }) => hidden.has(index));
    if (column === undefined || customKeys(this.#capture.config['message.key.columns'])(table)) return;
    throw new ConnectError(
      `the lists of columns leave out ${table}.${column.name}, but the keys of records would contain it: ` +
        'include the column, or name the columns that keys may have in message.key.columns',
    );
  }

  /** The events of a row that moves to another partition have no order, which only a repair overcomes. */
  #notePlacement(): void {
    const { properties } = this.#capture;
    const { state } = this;
    const isByValues = properties['partition.by'] === 'key.values';
    const fields = this.#key.map(({ field, schema }) => [field, isByValues ? [schema.type, schema.name] : schema]);
    const text = JSON.stringify([fields, isByValues || this.#namespace, this.#partition]);
    const placement = createHash('sha256').update(text).digest('base64url').slice(0, 12);
    if ((state.memory.placement ?? placement) !== placement)
      state.invalidate('its keys have another schema, which can move rows to other partitions');
    state.remember({ placement });
  }

  /**
   * Appends the records of a change from the log. It returns a promise only if it has to query the table. `isFirst`
   * says that this is the first change of its transaction.
   */
  follow(change: Change, origin: Origin, isFirst: boolean, items: SourceItem[]): Promise<void> | undefined {
    const { op, after } = change;
    const isSkipped = (this.#capture.config['skipped.operations'] as readonly string[]).includes(op);
    if (this.state.isPending || this.state.earlyRows) this.state.streamedRows += op === 'c' ? 1 : op === 'd' ? -1 : 0;
    if (op === 't') {
      this.state.remember({ truncateXid: String(origin.xid) });
      this.state.streamedRows = 0;
      this.state.invalidate('it was truncated');
    }
    if (isSkipped) return undefined;
    if (op === 'u' && this.#untraced.length > 0 && this.state.memory.untraced === undefined) {
      this.state.remember({ untraced: this.#untraced, keySetting: this.#capture.config['message.key.columns'] });
      this.#capture.isSurveyDue = true;
    }
    const wasShared = this.#isKeyDeferrable && this.#leavesSharedKey(change, origin, isFirst);
    const filled = after?.includes(undefined) ? this.#filled(change, after, origin) : change;
    if (wasShared || filled instanceof Promise) return this.#complete(change, filled, origin, wasShared, items);
    this.append(filled, origin, items);
    return undefined;
  }

  /** Appends all records of a change, or reports why it has none. */
  append(change: Change, origin: Origin, items: SourceItem[]): void {
    try {
      this.#append(change, origin, items);
      if (origin.xid !== null) this.state.earlyRows?.note(this, change);
    } catch (cause) {
      if (!(cause instanceof DataError)) throw cause;
      this.#refuse(change, cause);
    }
  }

  /** Appends the records of a delete that was not published, with the columns that the log would have had. */
  appendDelete(row: Tuple, lsn: number, origin: Origin, items: SourceItem[]): void {
    if (this.#capture.config['skipped.operations'].includes('d')) return;
    const before = this.#relation.columns.map(({ isIdentity }, i) =>
      isIdentity || this.form.positions.includes(i) ? row[i] : null,
    );
    this.append({ op: 'd', lsn, before }, origin, items);
  }

  /** A change stays in the log whatever happens to its row, so only a repair gets past it without a loss. */
  #refuse({ op, lsn, before, after }: Change, cause: DataError): void {
    const { connector, errors, repairs, warnings, warnOnce } = this.#capture;
    const { name: table, memory } = this.state;
    if (op !== 'r' && this.state.repair === 'due' && memory.cause === undefined) {
      warnOnce(`the repair of ${table} replaces a change without an event: ${cause.message}`);
      return;
    }
    if (!this.#isKeyKnown && memory.hasEarlyRows) {
      warnOnce(`the snapshot of ${table} replaces the inserts from before it had its key columns`);
      return;
    }
    if (op !== 'r' && !this.#isKeyKnown && this.state.repair === 'due') {
      const message = 'a repair replaces changes whose key was altered before they were read';
      warnings.reportGap({ id: 'unread-changes', message, place: `${table} at ${formatLsn(lsn)}` });
      return;
    }
    const key = this.#key.map(({ name, index }) => `${name}=${(after ?? before)?.[index]}`).join(', ');
    const row = key && ` (in the row ${key.slice(0, 200)})`;
    const fix = op === 'r' ? '' : `; if you correct the table, run \`${repairCommand(connector, [table])}\``;
    errors.report(new DataError(cause.message + row + fix));
    repairs.noteSkipped(memory.topic);
  }

  /** Two rows can have the same deferrable key within a transaction. The delete of one must not remove the other. */
  #leavesSharedKey({ before, after }: Change, origin: Origin, isFirst: boolean): boolean {
    // The earlier changes of the first transaction may have been read before a restart.
    if (this.#arrivals?.origin !== origin)
      this.#arrivals = { origin, keys: this.#arrivals !== undefined || isFirst ? new Set() : undefined };
    const [from, to] = [before, after].map((row) => row && JSON.stringify(this.#key.map(({ index }) => row[index])));
    if (from === to) return false;
    if (to !== undefined && this.#arrivals.keys?.add(to).size === arrivalsMax) this.#arrivals.keys = undefined;
    return from !== undefined && (this.#arrivals.keys?.has(from) ?? true);
  }

  async #complete(
    change: Change,
    filled: Awaitable<Change>,
    origin: Origin,
    wasShared: boolean,
    items: SourceItem[],
  ): Promise<void> {
    const { before, lsn } = change;
    this.append(await filled, origin, items);
    if (!wasShared || before === undefined) return;
    const positions = [...this.#key, ...this.#columns].map(({ index }) => index);
    const after = await this.#reader.read(before, positions, origin.xid);
    if (after) this.append({ op: 'r', lsn, after }, origin, items);
  }

  /** Fills in unchanged large values. The placeholder suffices only if a copy already has the row under this key. */
  #filled(change: Change, after: Tuple, { xid }: Origin): Awaitable<Change> {
    const { before } = change;
    // The old row has the unchanged large values of the replica identity.
    const next = after.map((text, i) => (text === undefined ? (before?.[i] ?? text) : text));
    const mode = this.#capture.config['unavailable.value.reread'];
    const isNeeded = this.state.isPending || this.#changesKey(before, next);
    const isWanted = mode === 'always' && this.state.isReadable;
    const positions = this.#columns.map(({ index }) => index).filter((index) => next[index] === undefined);
    if (mode === 'never' || !(isNeeded || isWanted) || positions.length === 0) return { ...change, after: next };
    return this.#reader.read(next, positions, xid).then((row) => {
      return { ...change, after: row ?? next, isRowGone: row === null && this.state.isReadable };
    });
  }

  #changesKey(before: Tuple | undefined, after: Tuple | undefined): boolean {
    if (before === undefined || after === undefined) return false;
    return this.#key.some((column) => hasOldValue(column, before) && before[column.index] !== after[column.index]);
  }

  #append({ op, lsn, before, after, isRowGone = false }: Change, origin: Origin, items: SourceItem[]): void {
    const { config, clock } = this.#capture;
    if (!this.#isKeyKnown)
      throw new DataError(`the key of ${this.state.name} was altered after this change: set message.key.columns`);
    const absent = op === 'd' ? this.#key.find((column) => !hasOldValue(column, before ?? [])) : undefined;
    if (absent) throw this.#error(absent, `a delete does not contain this key column; ${fullIdentity}`);
    const oldRow = before ? this.#row(this.#columns, before, true) : null;
    const newRow = after ? this.#row(this.#columns, after, false) : null;
    const oldKey = before && this.#keySchema ? this.#row(this.#key, before, true) : null;
    const newKey = after && this.#keySchema ? this.#row(this.#key, after, false) : null;
    const source = config.format === 'debezium' && sourceOf(config, this.#relation, origin, lsn);
    const mark = after?.includes(undefined) ? this.#markOf(after, isRowGone) : undefined;
    const add = (kind: Change['op'], key: Fields | null, own?: Header[]): void => {
      const headers = mark && kind !== 'd' ? [...(own ?? []), mark] : own;
      const { topic } = this.state.memory;
      const keySchema = key === null ? undefined : this.#keySchema;
      const row = kind === 'd' ? null : newRow;
      const value = source ? envelope(kind, kind === 'c' ? null : oldRow, row, source, clock.wallMs()) : row;
      const kafkaPartition = this.#partition;
      if (value !== null)
        items.push({ topic, kafkaPartition, key, keySchema, value, valueSchema: this.#valueSchema, headers });
      if (kind === 'd' && (value === null || (key !== null && config['tombstones.on.delete'])))
        items.push({ topic, kafkaPartition, key, keySchema, value: null, headers });
    };
    if (this.#changesKey(before, after)) {
      add('d', oldKey, [{ key: '__debezium.newkey', value: newKey, schema: this.#keySchema }]);
      add('c', newKey, [{ key: '__debezium.oldkey', value: oldKey, schema: this.#keySchema }]);
    } else add(op, newKey ?? oldKey);
  }

  /** Lets any sink notice a placeholder, whatever its converter is. */
  #markOf(after: Tuple, isRowGone: boolean): Header | undefined {
    const { config } = this.#capture;
    const { 'unavailable.value.reread': mode, 'unavailable.value.placeholder': value } = config;
    const key = isRowGone && !skips(config, 'd') ? deletedHeader : unavailableHeader;
    const isMarked = mode !== 'never' && this.#columns.some(({ index }) => after[index] === undefined);
    return isMarked ? { key, value, schema: { type: 'string' } } : undefined;
  }

  #row(columns: readonly Column[], tuple: Tuple, isOld: boolean): Fields {
    const row: Fields = {};
    for (const column of columns) {
      try {
        setField(row, column.field, this.#value(column, tuple[column.index], isOld));
      } catch (error) {
        throw error instanceof DataError ? this.#error(column, error.message) : error;
      }
    }
    return row;
  }

  #value(column: Column, text: Tuple[number], isOld: boolean): unknown {
    if (typeof text === 'string') return column.parse(text);
    if (text === undefined) {
      const placeholder = placeholderOf(column.schema, this.#capture.config['unavailable.value.placeholder']);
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

  /** An optional field has no default, because converters would write that in the place of null. */
  #defineSchemas(): void {
    const { format } = this.#capture.config;
    const prefix = this.#namespace;
    const struct = (suffix: string, columns: readonly Column[]): Schema => ({
      type: 'struct',
      name: `${prefix}.${suffix}`,
      fields: columns.map(({ field, formerNames, schema, isRequired, default: value }) => ({
        name: field,
        ...(formerNames.length > 0 && { formerNames }),
        schema: { ...schema, optional: !isRequired, ...(isRequired && value !== undefined && { default: value }) },
      })),
    });
    const row = { ...struct('Value', this.#columns), optional: true };
    this.#keySchema = this.#key.length === 0 ? undefined : struct('Key', this.#key);
    this.#valueSchema = format === 'row' ? row : envelopeSchema(prefix, row);
    this.state.remember({ fields: this.#columns.map(({ name, isRequired }) => [name, isRequired]) });
  }

  #error({ name }: Column, reason: string): DataError {
    return new DataError(`the column ${this.state.name}.${name} cannot be captured: ${reason}`);
  }
}

function formOf({ columns, identity }: Relation, key: readonly number[]): RowForm {
  const all = columns.map((_, index) => index);
  const positions = key.length === 0 && identity === 'f' ? all : key;
  const textOf = (some: readonly number[]): string =>
    JSON.stringify(some.map((i) => [columns[i]?.name, columns[i]?.type]));
  return { positions, isUnique: key.length > 0, keyText: textOf(positions), columnsText: textOf(all) };
}

/** The old row has null in the columns outside of the replica identity. */
const hasOldValue = ({ index, isTraced }: Column, before: Tuple): boolean =>
  isTraced || typeof before[index] === 'string';

/** Returns the value of the text if the schemas of all formats can declare it as a default. */
function defaultOf({ schema, parse }: ColumnType, text: string | null | undefined): unknown {
  if (typeof text !== 'string' || schema.fields || schema.items || problemOf(() => parse(text))) return undefined;
  const value = parse(text);
  return typeof value === 'number' && !Number.isFinite(value) ? undefined : value;
}
