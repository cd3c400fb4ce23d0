import { ConnectError } from '../api/errors.ts';
import { openDatabase, parseUrl } from '../connectors/sql/connection.ts';
import { type Database, parameters, quoteTable } from '../connectors/sql/database.ts';
import type { ComparedColumn, Spelling } from './sql-values.ts';

export interface TableAddress {
  readonly connection: Parameters<typeof openDatabase>[0];
  /** `TABLE` or `SCHEMA.TABLE`. */
  readonly table: string;
}

export interface Row {
  /** Identifies the key in both tables. */
  readonly id: string;
  /** The values of the key as the driver of `product` has returned them. */
  readonly key: readonly unknown[];
  readonly product: string;
  /** The spellings of all values, of which the first are the key. */
  readonly cells: readonly (string | null)[];
}

/** SQLite allows 1,000 alternatives in a condition. */
export const batchRows = 500;

/** Reads a table in one session, and looks up its current rows in another. */
export class TableReader {
  columns: readonly ComparedColumn[] = [];
  readonly #address: TableAddress;
  readonly #product: string;
  readonly #sessions: Database[] = [];
  #table = '';
  #keyCount = 0;
  #spellings: readonly Spelling[] = [];

  constructor(address: TableAddress) {
    this.#address = address;
    this.#product = parseUrl(address.connection['connection.url']).product;
  }

  async open(signal: AbortSignal): Promise<void> {
    const { connection, table } = this.#address;
    while (this.#sessions.length < 2) this.#sessions.push(await openDatabase(connection, 'read', signal));
    const database = this.#sessions[0] as Database;
    // The scan pauses while the copy catches up.
    if (this.#product === 'mysql') await database.set('net_write_timeout = 86400');
    // A policy that would hide rows then causes an error.
    if (this.#product === 'postgresql') for (const session of this.#sessions) await session.set('row_security = off');
    // The SQL sink can name a table after a topic with dots.
    const [, schema, name = table] = /^([^.]+)\.(.+)$/.exec(table) ?? [];
    for (const candidate of [{ name: table }, { schema, name }]) {
      this.columns = (await database.columns(candidate)).map((column) => ({ ...column, product: this.#product }));
      this.#table = quoteTable(database.dialect, candidate);
      if (this.columns.length > 0) return this.#checkRowSecurity(database);
    }
    throw new ConnectError(`the table ${table} does not exist: check its schema, its case and the user's privileges`);
  }

  /** MySQL's catalog omits the columns for which the user has no privilege. */
  async hasHiddenColumns(): Promise<boolean> {
    if (this.#product !== 'mysql') return false;
    try {
      await (this.#sessions[0] as Database).select(`SELECT * FROM ${this.#table} LIMIT 0`);
      return false;
    } catch (error) {
      if (/command denied/.test(String(error))) return true;
      throw error;
    }
  }

  /** Selects the columns, which begin with the key. */
  select(columns: readonly ComparedColumn[], spellings: readonly Spelling[], keyCount: number): void {
    this.columns = columns;
    this.#keyCount = keyCount;
    this.#spellings = spellings;
  }

  async *scan(isKeyOnly: boolean): AsyncIterable<Row[]> {
    for await (const { rows } of (this.#sessions[0] as Database).stream(this.#query(isKeyOnly), [], batchRows)) {
      yield rows.map((row) => this.#rowOf(row));
    }
  }

  /** Returns the rows that now have the keys of these rows. The ids tell apart what a collation equates. */
  async lookUp(wanted: readonly Row[], isKeyOnly = false): Promise<Map<string, Row[]>> {
    const database = this.#sessions[1] as Database;
    const { values, bind } = parameters(database.dialect);
    const names = this.columns.slice(0, this.#keyCount).map(({ name }) => database.dialect.quote(name));
    const keys = wanted.flatMap((row) => this.#formsOf(row).flatMap((form) => withAndWithoutPadding(form, row)));
    const mark = (value: unknown, i: number): string => (this.columns[i]?.cast ?? String)(bind(value));
    const complete = keys.filter((key) => !key.includes(null)).map((key) => `(${key.map(mark)})`);
    const withNull = keys
      .filter((key) => key.includes(null))
      .map((key) =>
        key.map((value, i) => `${names[i]} ${value === null ? 'IS NULL' : `= ${mark(value, i)}`}`).join(' AND '),
      );
    // SQLite uses no index for a plain list of pairs.
    const list = this.#product === 'sqlite' && names.length > 1 ? `SELECT * FROM (VALUES ${complete})` : complete;
    const conditions = [...(complete.length > 0 ? [`(${names}) IN (${list})`] : []), ...withNull];
    const found = new Map<string, Row[]>();
    for (const one of await database.select(`${this.#query(isKeyOnly)} WHERE ${conditions.join(' OR ')}`, values)) {
      const row = this.#rowOf(one);
      if (found.get(row.id)?.push(row) === undefined) found.set(row.id, [row]);
    }
    return found;
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#sessions.map((session) => session.close()));
  }

  async #checkRowSecurity(database: Database): Promise<void> {
    if (this.#product !== 'postgresql') return;
    if ((await database.select('SELECT 1 WHERE row_security_active($1::text)', [this.#table])).length === 0) return;
    throw new ConnectError(`row-level security may hide rows of ${this.#address.table}: use a role with BYPASSRLS`);
  }

  /** Another product understands the common spelling of a key. SQLite keeps whichever text it was given. */
  #formsOf({ key, cells, product }: Row): (readonly unknown[])[] {
    if (product === this.#product) return [key];
    const common = key.map((value, i) => (value instanceof Uint8Array ? value : cells[i]));
    return this.#product === 'sqlite' && !key.includes(null) ? [common, key] : [common];
  }

  #query(isKeyOnly: boolean): string {
    const { quote } = (this.#sessions[0] as Database).dialect;
    const columns = isKeyOnly ? this.columns.slice(0, this.#keyCount) : this.columns;
    return `SELECT ${columns.map(({ name }) => quote(name))} FROM ${this.#table}`;
  }

  #rowOf(values: readonly unknown[]): Row {
    const cells = values.map((value, i) => (value === null ? null : (this.#spellings[i] as Spelling)(value)));
    const id = JSON.stringify(cells.slice(0, this.#keyCount));
    return { id, key: values.slice(0, this.#keyCount), product: this.#product, cells };
  }
}

/** A column of varying length can have the value of a `char(n)` in either form. */
function withAndWithoutPadding(form: readonly unknown[], { key, cells }: Row): (readonly unknown[])[] {
  const isPadded = (value: unknown, i: number): boolean =>
    typeof value === 'string' && value.endsWith(' ') && value !== cells[i];
  if (!key.some(isPadded)) return [form];
  return [key, cells].map((texts) => form.map((value, i) => (isPadded(key[i], i) ? texts[i] : value)));
}
