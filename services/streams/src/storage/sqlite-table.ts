import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { type ByteText, bytesOf, textOf, writeText } from './byte-text.ts';
import type { CommittedTable, Entry, Walk } from './database.ts';
import { ReadCache, type ReadCacheBudget } from './read-cache.ts';
import { blobOf, readRow, trailerBytes, writeRow } from './row-format.ts';

/** What the tables of a file share. */
export interface TableFile {
  readonly connection: DatabaseSync;
  readonly budget: ReadCacheBudget;
  /** Takes note of an error and throws it with its cure. */
  fail(error: unknown): never;
}

/** A statement with this many rows takes half the time for each. */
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
    this.#get = connection.prepare(`SELECT v FROM ${name} WHERE k = ?`);
    this.#delete = connection.prepare(`DELETE FROM ${name} WHERE k = ?`);
    this.#putOne = connection.prepare(`REPLACE INTO ${name} VALUES (?, ?)`);
    this.#putMany = connection.prepare(`REPLACE INTO ${name} VALUES ${Array(rowsPerStatement).fill('(?, ?)')}`);
    this.#cache = new ReadCache(file.budget);
  }

  get(key: ByteText): Entry {
    const cached = this.#cache.get(key);
    if (cached !== undefined) return cached;
    try {
      const found = this.#get.get(bytesOf(key));
      const entry = found === undefined ? { key, value: null, timestamp: 0 } : readRow(key, found.v);
      this.#cache.add(entry);
      return entry;
    } catch (error) {
      return this.#file.fail(error);
    }
  }

  page(walk: Walk, limit: number): Entry[] {
    const bounds: Buffer[] = [];
    if (walk.start !== undefined) bounds.push(bytesOf(walk.start));
    if (walk.end !== undefined) bounds.push(bytesOf(walk.end));
    try {
      const found = this.#pageStatement(walk, limit).all(...bounds);
      return found.map(({ k, v }) => readRow(textOf(blobOf(k)), v));
    } catch (error) {
      return this.#file.fail(error);
    }
  }

  /** Called in a transaction. Sorted entries touch each page once. */
  write(entries: readonly Entry[]): void {
    let batch: Entry[] = [];
    for (const entry of entries) {
      this.#cache.update(entry);
      if (entry.value === null) this.#delete.run(bytesOf(entry.key));
      else if (batch.push(entry) === rowsPerStatement) {
        this.#putMany.run(...parametersOf(batch));
        batch = [];
      }
    }
    for (const entry of batch) this.#putOne.run(...parametersOf([entry]));
  }

  drop(): void {
    this.#file.connection.exec(`DROP TABLE ${this.#name}`);
    this.close();
  }

  close(): void {
    this.#cache.close();
  }

  #pageStatement({ start, includesStart, end, reverse }: Walk, limit: number): StatementSync {
    const shape =
      limit * 16 + (start === undefined ? 8 : 0) + (end === undefined ? 4 : 0) + +includesStart * 2 + +reverse;
    const known = this.#pages.get(shape);
    if (known !== undefined) return known;
    const [after, before, order] = reverse ? ['<', '>', 'DESC'] : ['>', '<', 'ASC'];
    const first = start === undefined ? 'TRUE' : `k ${after}${includesStart ? '=' : ''} ?`;
    const last = end === undefined ? 'TRUE' : `k ${before}= ?`;
    // The limit is no parameter: that would double the time of a short range.
    const sql = `SELECT k, v FROM ${this.#name} WHERE ${first} AND ${last} ORDER BY k ${order} LIMIT ${limit}`;
    const statement = this.#file.connection.prepare(sql);
    this.#pages.set(shape, statement);
    return statement;
  }
}

/** SQLite copies parameters, so all statements can use the same bytes. */
const scratch = Buffer.allocUnsafeSlow(128 * 1024);

function parametersOf(entries: readonly Entry[]): Uint8Array[] {
  let size = 0;
  for (const { key, value } of entries) size += key.length + value!.length + trailerBytes;
  const bytes = size <= scratch.length ? scratch : Buffer.allocUnsafeSlow(size);
  const { buffer, byteOffset } = bytes;
  const parameters: Uint8Array[] = [];
  let offset = 0;
  for (const entry of entries) {
    const keyEnd = writeText(entry.key, bytes, offset);
    const end = writeRow(entry, bytes, keyEnd);
    parameters.push(new Uint8Array(buffer, byteOffset + offset, keyEnd - offset));
    parameters.push(new Uint8Array(buffer, byteOffset + keyEnd, end - keyEnd));
    offset = end;
  }
  return parameters;
}
