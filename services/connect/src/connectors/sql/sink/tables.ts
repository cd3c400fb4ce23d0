import type { ClientLogger } from '@naru/client';
import { ConnectError, DataError } from '../../../api/errors.ts';
import type { LossHandler } from '../../../data/loss.ts';
import type { TimeZone } from '../../../data/time-zone.ts';
import { type Database, findColumn, quoteTable, type TableColumn } from '../database.ts';
import type { Cell } from './cells.ts';
import { fit } from './fit.ts';
import { Misfit, type Scope } from './misfit.ts';
import { mismatchOf, type Row } from './rows.ts';
import type { Config } from './settings.ts';

/** What the batches of a task share. */
export interface SinkScope {
  readonly config: Config;
  readonly log: ClientLogger;
  readonly zone: TimeZone;
  readonly onLoss: LossHandler;
  /** Logs a recurring message at each power of ten. */
  readonly warn: (message: string) => void;
}

/** Creates and widens tables. An instance serves one batch, so that it notices the changes that others make. */
export class Tables {
  /** The number of changes to existing tables. Each outdates the parameters of the rows before it. */
  changes = 0;
  readonly #database: Database;
  readonly #scope: SinkScope;
  readonly #columns = new Map<string, readonly TableColumn[]>();

  constructor(database: Database, scope: SinkScope) {
    this.#database = database;
    this.#scope = scope;
  }

  /**
   * Changes the table until it can hold the row, and gives the cells their columns and parameters. Returns false for a
   * delete from a table that is yet to be created. It must run outside of a transaction, which MySQL would commit.
   */
  async fit(row: Row): Promise<boolean> {
    const { dialect } = this.#database;
    const { config, log } = this.#scope;
    const all = [...row.keys, ...row.cells];
    if (config['quote.sql.identifiers'] === 'never') {
      row.table = { schema: row.table.schema && dialect.fold(row.table.schema), name: dialect.fold(row.table.name) };
      for (const cell of all) cell.name = dialect.fold(cell.name);
    }
    const table = quoteTable(dialect, row.table);
    let columns = this.#columns.get(table) ?? (await this.#describe(table, row));
    if (columns.length === 0 && !config['auto.create'])
      throw new ConnectError(`the table ${table} does not exist: create it, or set auto.create=true`);
    if (columns.length === 0 && (row.action === 'delete' || row.action === 'truncate')) return false;
    for (let sql = this.#place(table, columns, row, all); sql !== undefined; ) {
      const failure = await this.#database.run(sql).then(
        () => log.info({ sql }, 'changed a table'),
        (error: Error) => Object.assign(error, { message: `${error.message}, in ${sql}` }),
      );
      if (columns.length > 0 && failure === undefined) this.changes++;
      // The statement fails harmlessly if another task has just made the same change.
      columns = await this.#describe(table, row);
      const next = this.#place(table, columns, row, all);
      if (next === sql) throw failure ?? new DataError(`the table does not fit the record after ${sql}`);
      sql = next;
    }
    const used = new Set<TableColumn>();
    const present = all.filter((cell) => {
      const { column } = cell;
      if (column === undefined) return false;
      if (used.has(column)) throw new DataError(`several fields belong to the column ${column.name} of ${table}`);
      used.add(column);
      cell.name = column.name;
      if (column.generation !== 'expression' || row.keys.includes(cell)) return true;
      this.#scope.warn(`the database computes the column ${column.name} of ${table}, so its field is not written`);
      return false;
    });
    if (present.length === 0 && row.action !== 'truncate') throw new DataError('the record has no field to write');
    row.cells = present.slice(row.keys.length);
    row.hasPartialKey =
      row.keys.every(({ column }) => column?.isKey) && columns.filter(({ isKey }) => isKey).length > row.keys.length;
    return true;
  }

  async #describe(table: string, row: Row): Promise<readonly TableColumn[]> {
    const columns = await this.#database.columns(row.table);
    this.#columns.set(table, columns);
    return columns;
  }

  /** Places each cell in its column, or returns the statement that must run first. */
  #place(table: string, columns: readonly TableColumn[], row: Row, all: readonly Cell[]): string | undefined {
    const { quote, typeName } = this.#database.dialect;
    const { keys } = row;
    const define = (cell: Cell): string => `${quote(cell.name)} ${typeName(cell.encoding!.type, keys.includes(cell))}`;
    if (columns.length === 0) {
      // A null without a schema has no type, so its column is added with its first value.
      const typed = all.filter(({ encoding }) => encoding !== undefined);
      const key = keys.length === 0 ? '' : `, PRIMARY KEY (${keys.map(({ name }) => quote(name))})`;
      return typed.length === 0 ? undefined : `CREATE TABLE ${table} (${typed.map(define).join(', ')}${key})`;
    }
    const scope = { zone: this.#scope.zone, isEvent: row.isEvent };
    // A record that is refused must not change the table, so all cells are checked.
    let change: string | undefined;
    for (const cell of all) {
      cell.column = findColumn(columns, cell.name);
      if (cell.encoding === undefined) continue;
      if (cell.column !== undefined) {
        const clause = this.#bind(table, cell, cell.column, scope);
        change ??= clause;
      } else if (keys.includes(cell)) throw mismatchOf(row, `the table ${table} has no key column ${quote(cell.name)}`);
      else if (this.#scope.config['auto.evolve']) change ??= `ADD COLUMN ${define(cell)}`;
      else
        throw mismatchOf(row, `the table ${table} has no column ${quote(cell.name)}: add it, or set auto.evolve=true`);
    }
    return change && `ALTER TABLE ${table} ${change}`;
  }

  /** Whether a zoned time meets a column that could have a zone, and for which the settings name none. */
  #losesZone({ encoding }: Cell, { type }: TableColumn): boolean {
    if (type.kind !== 'timestamp' || (encoding?.type.items ?? encoding?.type.kind) !== 'instant') return false;
    const { typeName } = this.#database.dialect;
    const hasZonedType = typeName({ kind: 'instant' }, false) !== typeName({ kind: 'timestamp' }, false);
    return hasZonedType && this.#scope.config['db.timezone'] === undefined;
  }

  /** Sets the parameter of a cell, or returns the clause that widens its column. */
  #bind(table: string, cell: Cell, column: TableColumn, scope: Scope): string | undefined {
    if (cell.given === null || cell.isUnchanged) return undefined;
    const { config, onLoss } = this.#scope;
    const place = (): string => `the column ${column.name} (${column.declared}) of ${table}`;
    // The two zeros are equal in SQL, so this is not a reason to stop.
    if (Object.is(cell.given, -0) && !this.#database.dialect.hasNegativeZero)
      this.#scope.warn(`${place()} has no negative zero, and receives 0`);
    if (scope.isEvent && this.#losesZone(cell, column)) {
      if (config['auto.evolve'] && column.widen) return column.widen({ kind: 'instant' });
      this.#scope.warn(`${place()} has no zone, and receives UTC: set auto.evolve=true or db.timezone`);
    }
    try {
      cell.value = fit(cell.given, cell.encoding!, column.type, scope);
    } catch (error) {
      throw error instanceof DataError ? new DataError(`${place()} cannot be written: ${error.message}`) : error;
    }
    if (!(cell.value instanceof Misfit))
      return column.unpad && config['auto.evolve'] && String(cell.value).endsWith(' ') ? column.unpad : undefined;
    const { problem, value, wider } = cell.value;
    const clause = wider && column.widen?.(wider);
    if (clause && config['auto.evolve']) return clause;
    onLoss(
      `the value for ${place()} ${problem}: ${clause ? 'set auto.evolve=true' : 'change the column or the value'}`,
    );
    cell.value = value;
    return undefined;
  }
}
