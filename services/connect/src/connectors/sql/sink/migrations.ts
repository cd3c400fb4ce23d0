import { DataError, RetriableError } from '../../../api/errors.ts';
import { CopyError, FencedError } from '../../../api/keyed-sink.ts';
import {
  type Alteration,
  DefinitionError,
  findColumn,
  haveSameNames,
  primaryKeyOf,
  quoteTable,
  type TableColumn,
  type ValueType,
} from '../database.ts';
import type { Cell } from './cells.ts';
import type { Copies, Copy, CopyScope, Shape } from './copies.ts';
import type { Row } from './rows.ts';
import { hasRows, type StaleRows } from './stale-rows.ts';
import { evolveStep, type TableGuard } from './tables.ts';
import { areRelated, hasType, receivesCount } from './type-changes.ts';

/**
 * Lets a table follow a source whose key or types have changed. The old rows cannot be converted, so that happens only
 * in a repair, which writes all rows again.
 */
export class Migrations implements TableGuard {
  readonly #scope: CopyScope;
  readonly #copies: Copies;
  readonly #staleRows: StaleRows;
  /** The schemas that each table has been compared with. */
  readonly #compared = new WeakMap<Copy, WeakSet<object>>();
  /** The statements of each table's latest repair. Records of two layouts would otherwise alter it without end. */
  readonly #applied = new Map<string, { readonly repairId: number; readonly statements: Set<string> }>();

  constructor(scope: CopyScope, copies: Copies, staleRows: StaleRows) {
    this.#scope = scope;
    this.#copies = copies;
    this.#staleRows = staleRows;
  }

  inspect(row: Row, columns: readonly TableColumn[]): Promise<void> | undefined {
    const compared = this.#compared.get(this.#copies.cached(row) as Copy);
    const isKnown = compared && schemasOf(row).every((schema) => compared.has(schema));
    return isKnown || row.action === 'truncate' ? undefined : this.#compare(row, columns);
  }

  async beforeChange({ record: { origin }, table }: Row, altersKey: boolean): Promise<void> {
    // The collected keys have the former type.
    if (altersKey) await this.#staleRows.sweep(origin, table);
    await this.#scope.writers.check(origin);
  }

  async onUnfit(row: Row, cell: Cell, columns: readonly TableColumn[]): Promise<void> {
    const { column, encoding } = cell;
    const canGrow = column!.isKey && column!.type.length !== undefined;
    if (!this.#scope.config['auto.evolve'] || !hasSchema(row, cell)) return;
    if (!canGrow && hasType(column!, encoding!.type, this.#scope.session.database.dialect)) return;
    if (await this.#mayAlter(row)) await this.#alter(row, columns, alterationOf(row, columns, [cell], false));
  }

  async #compare(row: Row, columns: readonly TableColumn[]): Promise<void> {
    const { config, session, writers } = this.#scope;
    const { dialect } = session.database;
    const { origin } = row.record;
    let copy = this.#copies.cached(row) ?? (await this.#copies.load(origin.topic, row.table));
    const shape: Shape = JSON.parse(copy.shape);
    const types = new Map<string, ValueType>(shape.types);
    const changed = new Map<Cell, 'related' | 'unrelated'>();
    for (const cell of [...row.keys, ...row.cells].filter((one) => hasSchema(row, one))) {
      const { type } = cell.encoding!;
      const [column, old = type] = [findColumn(columns, cell.name), types.get(cell.name)];
      const isSame = dialect.typeName(old, false) === dialect.typeName(type, false);
      if (column === undefined || column.generation === 'expression' || hasType(column, type, dialect))
        types.set(cell.name, type);
      else if (row.isEvent && receivesCount(column, type, config, dialect)) changed.set(cell, 'unrelated');
      else if (isSame) types.set(cell.name, type);
      else changed.set(cell, areRelated(old, type) ? 'related' : 'unrelated');
    }
    const hasNewKey = await this.#hasNewKey(row, columns, shape);
    const unrelated = [...changed.keys()].filter((cell) => changed.get(cell) === 'unrelated');
    if ((hasNewKey || changed.size > 0) && (await this.#mayAlter(row)))
      await this.#alter(row, columns, alterationOf(row, columns, [...changed.keys()], hasNewKey)).catch((error) => {
        // Each value is still checked, so a related type is as good until one does not fit.
        if (!(error instanceof CopyError) || hasNewKey || unrelated.length > 0) throw error;
      });
    if (row.isEvent && config['lossy.conversions'] !== 'allow' && unrelated[0])
      throw this.#typeError(row, unrelated[0], findColumn(columns, unrelated[0].name)!);
    const key = hasNewKey ? shape.key : row.keys.map(({ name }) => ({ name }));
    const layout: Shape = { ...(key && { key }), types: [...types] };
    // The count of a table that was dropped would hide the rows of others in the next one.
    const isDropped = columns.length === 0 && Boolean(shape.rows) && !(await hasRows(session.database, row.table));
    if (isDropped || JSON.stringify([key, layout.types]) !== JSON.stringify([shape.key, shape.types])) {
      await writers.check(origin);
      await this.#copies.change(copy, () => (isDropped ? { ...layout, rows: 0, sources: [] } : layout));
      copy = await this.#copies.load(origin.topic, row.table);
    }
    if (!this.#compared.has(copy)) this.#compared.set(copy, new WeakSet());
    for (const schema of schemasOf(row)) this.#compared.get(copy)!.add(schema);
  }

  /** A table may have a primary key of its own, if a unique index has the key of the records. */
  async #hasNewKey({ keys, cells, table }: Row, columns: readonly TableColumn[], shape: Shape): Promise<boolean> {
    const primary = primaryKeyOf(columns);
    if (columns.length === 0 || haveSameNames(keys, primary)) return false;
    if (shape.key !== undefined && haveSameNames(shape.key, primary)) return true;
    if (keys.length === 0) return primary.every(({ name }) => findColumn(cells, name));
    const indexes = new Map<unknown, { name: string }[]>();
    for (const [index, name] of await this.#scope.session.database.constraints.uniqueColumns(table))
      indexes.set(String(index), [...(indexes.get(String(index)) ?? []), { name: String(name) }]);
    return ![...indexes.values()].some((index) => haveSameNames(keys, index));
  }

  /** The repair of an empty table ends before any record shows the new layout. */
  async #mayAlter({ record, table }: Row): Promise<boolean> {
    const { isRepairing, repairId } = this.#scope.writers.topics.get(record.origin.topic)!;
    return isRepairing || (repairId > 0 && !(await hasRows(this.#scope.session.database, table)));
  }

  /** Throws a `FencedError` after the change, so that the records are read again. Returns if it was made before. */
  async #alter(row: Row, columns: readonly TableColumn[], change: Alteration): Promise<void> {
    const { config, session, writers, log } = this.#scope;
    const { origin } = row.record;
    const { isRepairing, repairId } = writers.topics.get(origin.topic)!;
    const table = quoteTable(session.database.dialect, row.table);
    const copy = await this.#copies.load(origin.topic, row.table);
    const statements = await session.database.constraints.statementsFor(row.table, columns, change);
    if (this.#applied.get(copy.id)?.repairId !== repairId)
      this.#applied.set(copy.id, { repairId, statements: new Set() });
    const applied = this.#applied.get(copy.id)!.statements;
    if (applied.has(String(statements))) return;

    const altered = change.typed.flatMap(({ name }) => findColumn(columns, name) ?? []);
    const erasure =
      change.key || altered.some(({ isRequired }) => isRequired)
        ? `DELETE FROM ${table}`
        : `UPDATE ${table} SET ${altered.map(({ name }) => `${session.database.dialect.quote(name)} = NULL`)}`;
    const need = `the table ${table} needs ${this.#describe(change)}, as its source has changed`;
    const steps = [erasure, ...statements].map((text) => ({ kind: 'sql', text }) as const);
    if (statements.length === 0)
      throw new CopyError(need, [{ kind: 'manual', text: `Create ${table} again in that form.` }]);
    if (!config['auto.evolve']) throw new CopyError(need, [evolveStep]);
    if ([...altered, ...change.optional].some(({ isCustom }) => isCustom))
      throw new CopyError(`${need}, which would discard other attributes of a column`, steps);

    let failure = await refusalOf(
      writers.exclusively(origin, async () => {
        for (const sql of statements) await session.database.run(sql);
      }),
    );
    // If the old values were not the cause, the second failure rolls the erasure back. MySQL commits before a change of
    // a table, but it checks the definition before the values.
    if (failure instanceof DataError && !(failure instanceof DefinitionError) && isRepairing)
      failure = await refusalOf(this.#staleRows.restart(origin, copy, [erasure, ...statements]));
    if (failure !== undefined) throw new CopyError(`${need}: ${failure.message}`, steps);
    log.info({ sql: statements.join('; ') }, 'changed a table');
    if (isRepairing) await this.#staleRows.restart(origin, copy);
    applied.add(String(statements));
    throw new FencedError([origin]);
  }

  #describe({ typed, key }: Alteration): string {
    const { typeName } = this.#scope.session.database.dialect;
    const parts = typed.map(({ name, type }) => `the type ${typeName(type, false)} for ${name}`);
    if (key) parts.push(key.length === 0 ? 'to lose its key' : `the key (${key.map(({ name }) => name).join(', ')})`);
    return parts.join(' and ');
  }

  #typeError({ table }: Row, { encoding }: Cell, { name, declared }: TableColumn): CopyError {
    const { config, session } = this.#scope;
    const type = session.database.dialect.typeName(encoding!.type, false);
    return new CopyError(
      `the column ${name} of ${table.name} has the type ${declared}, but receives values of the type ${type}: ` +
        'change the column, or accept the difference with lossy.conversions=allow',
      config['auto.evolve'] ? [] : [evolveStep],
    );
  }
}

/** Returns the error if the database refuses a statement. */
async function refusalOf(work: Promise<void>): Promise<Error | undefined> {
  try {
    return void (await work);
  } catch (error) {
    if (error instanceof RetriableError || error instanceof FencedError || error instanceof CopyError) throw error;
    return error as Error;
  }
}

const noSchema = {};

/** A delete shows only the key. */
function schemasOf({ record, cells }: Row): object[] {
  const key = record.keySchema ?? noSchema;
  return cells.length === 0 ? [key] : [key, record.valueSchema ?? noSchema];
}

/** A type that is inferred from a value says nothing about the source. */
export function hasSchema({ record, keys }: Row, cell: Cell): boolean {
  return cell.encoding !== undefined && (keys.includes(cell) ? record.keySchema : record.valueSchema) !== undefined;
}

function alterationOf(
  row: Row,
  columns: readonly TableColumn[],
  cells: readonly Cell[],
  hasNewKey: boolean,
): Alteration {
  const missing = row.keys.filter(({ name }) => !findColumn(columns, name));
  const wanted = new Map(
    [...row.keys, ...cells].map((cell) => [
      cell,
      { name: findColumn(columns, cell.name)?.name ?? cell.name, type: cell.encoding!.type },
    ]),
  );
  const altersKey =
    hasNewKey || (haveSameNames(row.keys, primaryKeyOf(columns)) && cells.some((cell) => row.keys.includes(cell)));
  return {
    typed: [...cells, ...missing].map((cell) => wanted.get(cell)!),
    optional: hasNewKey
      ? primaryKeyOf(columns).filter(({ name, isRowId }) => !isRowId && !findColumn(row.keys, name))
      : [],
    key: altersKey ? row.keys.map((cell) => wanted.get(cell)!) : undefined,
  };
}
