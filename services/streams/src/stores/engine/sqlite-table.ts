import type { DatabaseSync, StatementSync } from 'node:sqlite';
import type { Row } from '../rows.ts';
import type { CommittedTable, Entry } from './database.ts';
import type { Walk } from './key-order.ts';
import { ReadCache, type ReadCacheBudget } from './read-cache.ts';
import { blobOf, readRow } from './row-format.ts';
import type { RowMap } from './row-map.ts';

/** The state that the tables of a file share. */
export interface TableFile {
  readonly connection: DatabaseSync;
  readonly budget: ReadCacheBudget;
  /** Records an error, and rethrows it with advice on how to fix it. */
  fail(error: unknown): never;
}

/** Writing this many rows in one statement halves the time per row. */
const rowsPerStatement = 64;

/** One table of a task's file. Its name is a number, so the name of a store never reaches SQL. */
export class SqliteTable implements CommittedTable {
  readonly #file: TableFile;
  readonly #name: string;
  readonly #cache: ReadCache;
  readonly #get: StatementSync;
  readonly #delete: StatementSync;
  readonly #putOne: StatementSync;
  readonly #putMany: StatementSync;
  readonly #pages = new Map<number, StatementSync>();

  static create(file: TableFile, id: number): SqliteTable {
    file.connection.exec(`CREATE TABLE rows_${id} (k BLOB PRIMARY KEY, v BLOB) WITHOUT ROWID`);
    return new SqliteTable(file, id);
  }

  constructor(file: TableFile, id: number) {
    const { connection } = file;
    const name = `rows_${Number(id)}`;
    this.#file = file;
    this.#name = name;
    this.#get = select(connection, `SELECT v AS "0" FROM ${name} WHERE k = ?`);
    this.#delete = connection.prepare(`DELETE FROM ${name} WHERE k = ?`);
    this.#putOne = connection.prepare(upsert(name, 1));
    this.#putMany = connection.prepare(upsert(name, rowsPerStatement));
    this.#cache = new ReadCache(file.budget);
  }

  get(key: Buffer): Row<Buffer> | undefined {
    return this.#cache.get(key, this.#load);
  }

  page(walk: Walk, limit: number): Entry[] {
    const bounds: Buffer[] = [];
    if (walk.start !== undefined) bounds.push(bindable(walk.start));
    if (walk.end !== undefined) bounds.push(bindable(walk.end));
    try {
      const found = this.#pageStatement(walk, limit).all(...bounds);
      return found.map(({ 0: both, 1: keyLength }) => {
        const bytes = blobOf(both);
        const key = bytes.subarray(0, Number(keyLength));
        return [key, readRow(key, bytes, key.length)];
      });
    } catch (error) {
      return this.#file.fail(error);
    }
  }

  /** Called in a transaction. Sorted rows touch each page once. */
  write(changes: RowMap): void {
    for (const id of changes.sortedTombstones()) this.#delete.run(bindable(changes.key(id)));
    let columns: Uint8Array[] = [];
    for (const id of changes.sorted()) {
      changes.pushColumns(id, columns);
      if (columns.length < 2 * rowsPerStatement) continue;
      this.#putMany.run(...columns);
      columns = [];
    }
    for (let i = 0; i < columns.length; i += 2) this.#putOne.run(columns[i]!, columns[i + 1]!);
    this.#cache.update(changes);
  }

  drop(): void {
    this.#file.connection.exec(`DROP TABLE ${this.#name}`);
    this.close();
  }

  close(): void {
    this.#cache.close();
  }

  readonly #load = (key: Buffer): Row<Buffer> | undefined => {
    try {
      const found = this.#get.get(bindable(key));
      return found && readRow(key, blobOf(found[0]));
    } catch (error) {
      return this.#file.fail(error);
    }
  };

  #pageStatement({ start, includesStart, end, reverse }: Walk, limit: number): StatementSync {
    const shape =
      limit * 16 + (start === undefined ? 8 : 0) + (end === undefined ? 4 : 0) + +includesStart * 2 + +reverse;
    const known = this.#pages.get(shape);
    if (known !== undefined) return known;
    const [after, before, order] = reverse ? ['<', '>', 'DESC'] : ['>', '<', 'ASC'];
    const first = start === undefined ? 'TRUE' : `k ${after}${includesStart ? '=' : ''} ?`;
    const last = end === undefined ? 'TRUE' : `k ${before}= ?`;
    // The limit is not a bound parameter, because that would double the time of a short range query.
    const sql = `FROM ${this.#name} WHERE ${first} AND ${last} ORDER BY k ${order} LIMIT ${limit}`;
    // Each blob of a result allocates memory of its own, which is most of the time of a row.
    const statement = select(this.#file.connection, `SELECT CAST(k || v AS BLOB) AS "0", length(k) AS "1" ${sql}`);
    this.#pages.set(shape, statement);
    return statement;
  }
}

/** With OR FAIL, SQLite keeps no statement journal. A failure aborts the whole transaction anyway. */
function upsert(table: string, rows: number): string {
  return `INSERT OR FAIL INTO ${table} VALUES ${Array(rows).fill('(?, ?)')} ON CONFLICT DO UPDATE SET v = excluded.v`;
}

/** An empty Buffer may have a null pointer, which SQLite treats as NULL. This Buffer has an address. */
const emptyKey = Buffer.alloc(1).subarray(0, 0);

function bindable(key: Buffer): Buffer {
  return key.length === 0 ? emptyKey : key;
}

/** Rows are cheaper as arrays. Early releases of Node 22 return only objects, so columns are named by their indexes. */
function select(connection: DatabaseSync, sql: string): StatementSync {
  const statement = connection.prepare(sql);
  statement.setReturnArrays?.(true);
  return statement;
}
