import { mkdirSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { type Checkpoint, type CommittedTable, type Database, emptyCheckpoint } from './database.ts';
import type { StateDirectoryError } from './errors.ts';
import type { ReadCacheBudget } from './read-cache.ts';
import { RowMap } from './row-map.ts';
import { ChecksumError, explain, openLocked, stateFormat } from './sqlite.ts';
import { SqliteTable, type TableFile } from './sqlite-table.ts';
import type { TaskFiles } from './task-files.ts';

// A commit is not synced. A power failure may roll back the latest commits, each atomically, but the changelogs contain
// their data.
const settings = `
  PRAGMA journal_mode = WAL;
  PRAGMA wal_autocheckpoint = 16384;
  PRAGMA journal_size_limit = ${128 * 1024 * 1024};
  PRAGMA cache_size = -32768;
  PRAGMA mmap_size = ${2 ** 31};
  PRAGMA temp_store = MEMORY`;

/** Table 0 has one row: the checkpoint as JSON. */
const checkpointKey = Buffer.from('checkpoint');

/** The committed state of a task in one SQLite file. */
export class SqliteDatabase implements Database {
  checkpoint: Checkpoint = emptyCheckpoint;
  readonly #files: TaskFiles;
  readonly #file: TableFile;
  readonly #tables = new Map<number, SqliteTable>();
  #failure: StateDirectoryError | undefined;
  #isClosed = false;

  static open(files: TaskFiles, budget: ReadCacheBudget): SqliteDatabase {
    try {
      mkdirSync(files.folder, { recursive: true });
      return openLocked(files.database, (connection) => new SqliteDatabase(connection, files, budget));
    } catch (error) {
      throw explain(error, files.database, 'task-in-use');
    }
  }

  private constructor(connection: DatabaseSync, files: TaskFiles, budget: ReadCacheBudget) {
    this.#files = files;
    this.#file = { connection, budget, fail: (error) => this.#fail(error) };
    try {
      connection.exec(settings);
      if (connection.prepare('SELECT 1 FROM sqlite_schema').get() === undefined) this.#create();
      else this.#load();
      this.#writeOffsetSum();
    } catch (error) {
      for (const table of this.#tables.values()) table.close();
      throw error;
    }
  }

  get seed(): number {
    return this.#file.budget.seed;
  }

  table(id: number): CommittedTable | undefined {
    return this.#tables.get(id);
  }

  write(checkpoint: Checkpoint, changes: ReadonlyMap<number, RowMap>): void {
    this.check();
    if (changes.size === 0 && JSON.stringify(checkpoint) === JSON.stringify(this.checkpoint)) return;
    const ids = new Set([0, ...checkpoint.tables.map(({ id }) => id)]);
    try {
      this.#file.connection.exec('BEGIN');
      for (const [id, table] of this.#tables) {
        if (ids.has(id)) continue;
        table.drop();
        this.#tables.delete(id);
      }
      for (const id of ids) if (!this.#tables.has(id)) this.#tables.set(id, SqliteTable.create(this.#file, id));
      for (const [id, changed] of changes) this.#tables.get(id)!.write(changed);
      this.#commit(checkpoint);
      this.#writeOffsetSum();
    } catch (error) {
      // No write follows a failure, and closing rolls the transaction back.
      this.#fail(error);
    }
  }

  check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const table of this.#tables.values()) table.close();
    this.#file.connection.close();
    if (this.#failure?.problem === 'damaged') this.#files.remove();
  }

  #create(): void {
    this.#file.connection.exec(`BEGIN; PRAGMA user_version = ${stateFormat}`);
    this.#tables.set(0, SqliteTable.create(this.#file, 0));
    this.#commit(emptyCheckpoint);
  }

  #load(): void {
    const table = new SqliteTable(this.#file, 0);
    this.#tables.set(0, table);
    const row = table.get(checkpointKey);
    if (row === undefined) throw new ChecksumError('its checkpoint is missing');
    this.checkpoint = JSON.parse(row.value.toString());
    for (const { id } of this.checkpoint.tables) this.#tables.set(id, new SqliteTable(this.#file, id));
    const { positions } = this.checkpoint;
    if (positions.every(({ completeAtMs }) => completeAtMs !== undefined)) return;
    // Releases before 0.10.0 store no time. That of the files must be kept now, because opening them changes it.
    const completeAtMs = this.#files.lastUsedMs();
    this.write({ ...this.checkpoint, positions: positions.map((one) => ({ completeAtMs, ...one })) }, new Map());
  }

  #commit(checkpoint: Checkpoint): void {
    const changes = new RowMap(this.seed);
    changes.set(checkpointKey, Buffer.from(JSON.stringify(checkpoint)), 0);
    this.#tables.get(0)!.write(changes);
    this.#file.connection.exec('COMMIT');
    this.checkpoint = checkpoint;
  }

  #writeOffsetSum(): void {
    const { positions } = this.checkpoint;
    this.#files.writeOffsetSum(
      positions.length === 0 ? undefined : positions.reduce((sum, one) => sum + one.offset, 0),
    );
  }

  #fail(error: unknown): never {
    if (this.#isClosed) throw new TypeError('the store cannot be used: its task is closed', { cause: error });
    this.#failure ??= explain(error, this.#files.database, 'task-in-use');
    throw this.#failure;
  }
}
