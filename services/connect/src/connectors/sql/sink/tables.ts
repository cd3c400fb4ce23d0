import type { ClientLogger } from '@naru/client';
import { ConnectError, DataError } from '../../../api/errors.ts';
import { jsonText } from '../../../data/json.ts';
import { type Database, findColumn, type Kind, quoteTable, type SqlType, type TableColumn } from '../database.ts';
import type { Cell } from './cells.ts';
import type { Row } from './rows.ts';
import type { Config } from './settings.ts';

/** Creates and widens tables. An instance serves one batch, so that it notices the changes that others make. */
export class Tables {
  readonly #database: Database;
  readonly #config: Config;
  readonly #log: ClientLogger;
  readonly #columns = new Map<string, readonly TableColumn[]>();

  constructor(database: Database, config: Config, log: ClientLogger) {
    this.#database = database;
    this.#config = config;
    this.#log = log;
  }

  /**
   * Changes the table until it can hold the row, and gives the row the table's names. Returns false for a delete from
   * a table that is yet to be created. It must run outside of a transaction, which MySQL would commit.
   */
  async fit(row: Row): Promise<boolean> {
    const { dialect } = this.#database;
    const all = [...row.keys, ...row.cells];
    if (this.#config['quote.sql.identifiers'] === 'never') {
      row.table = { schema: row.table.schema && dialect.fold(row.table.schema), name: dialect.fold(row.table.name) };
      for (const cell of all) cell.name = dialect.fold(cell.name);
    }
    const table = quoteTable(dialect, row.table);
    let columns = this.#columns.get(table) ?? (await this.#describe(table, row));
    if (columns.length === 0 && !this.#config['auto.create'])
      throw new ConnectError(`the table ${table} does not exist: create it, or set auto.create=true`);
    if (columns.length === 0 && (row.action === 'delete' || row.action === 'truncate')) return false;
    for (let sql = this.#nextChange(table, columns, row); sql !== undefined; ) {
      const failure = await this.#database.run(sql).then(
        () => this.#log.info({ sql }, 'changed a table'),
        (error: unknown) => error,
      );
      // The statement fails harmlessly if another task has just made the same change.
      columns = await this.#describe(table, row);
      const next = this.#nextChange(table, columns, row);
      if (next === sql) throw failure ?? new DataError(`the table does not fit the record after ${sql}`);
      sql = next;
    }
    const used = new Set<TableColumn>();
    const present = all.filter((cell) => {
      const column = findColumn(columns, cell.name);
      if (column === undefined) return false;
      if (used.has(column)) throw new DataError(`several fields belong to the column ${column.name} of ${table}`);
      used.add(column);
      cell.name = column.name;
      if (Array.isArray(cell.value) && !column.isArray) cell.value = jsonText(cell.value);
      return true;
    });
    if (present.length === 0 && row.action !== 'truncate') throw new DataError('the record has no field to write');
    row.cells = present.slice(row.keys.length);
    return true;
  }

  async #describe(table: string, row: Row): Promise<readonly TableColumn[]> {
    const columns = await this.#database.columns(row.table);
    this.#columns.set(table, columns);
    return columns;
  }

  /** A null without a schema has no type, so its column is added with its first value. */
  #nextChange(table: string, columns: readonly TableColumn[], { keys, cells }: Row): string | undefined {
    const { quote, typeName } = this.#database.dialect;
    const typed = [...keys, ...cells].filter(({ type }) => type !== undefined);
    const define = (cell: Cell): string => `${quote(cell.name)} ${typeName(cell.type as SqlType, keys.includes(cell))}`;
    if (columns.length === 0 && typed.length > 0) {
      const key = keys.length === 0 ? '' : `, PRIMARY KEY (${keys.map(({ name }) => quote(name))})`;
      return `CREATE TABLE ${table} (${typed.map(define).join(', ')}${key})`;
    }
    const evolves = this.#config['auto.evolve'];
    const changes = typed.flatMap((cell) => {
      const column = findColumn(columns, cell.name);
      if (column === undefined) {
        if (keys.includes(cell)) throw new DataError(`the table ${table} has no key column ${quote(cell.name)}`);
        if (evolves) return [`ADD COLUMN ${define(cell)}`];
        throw new DataError(`the table ${table} has no column ${quote(cell.name)}: add it, or set auto.evolve=true`);
      }
      const kind = widerKind(column, cell);
      if (kind === undefined) return [];
      if (evolves && kind !== 'string' && column.retype) return [column.retype(typeName({ kind }, false))];
      throw new DataError(`the field '${cell.name}' does not fit the integer column of ${table}`);
    });
    return changes.length === 0 ? undefined : `ALTER TABLE ${table} ${changes[0]}`;
  }
}

/** Returns the kind that a value needs if an integer column cannot hold it. MySQL would round it without an error. */
function widerKind({ integerBits }: TableColumn, { type, value }: Cell): Kind | undefined {
  if (integerBits === undefined || value === null || typeof value === 'boolean') return undefined;
  if (Number.isInteger(value) && Math.abs(value as number) < 2 ** integerBits) return undefined;
  const isNumeric = typeof value === 'bigint' || Number.isFinite(value) || type?.kind === 'decimal';
  const digits = typeof value === 'object' ? undefined : /^-?\d{1,20}$/.exec(String(value))?.[0];
  const fits = (bits: number): boolean =>
    digits !== undefined && BigInt.asIntN(bits + 1, BigInt(digits)) === BigInt(digits);
  if (fits(integerBits)) return undefined;
  return isNumeric ? (fits(63) ? 'int64' : 'decimal') : 'string';
}
