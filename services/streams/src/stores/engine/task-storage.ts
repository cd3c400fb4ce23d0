import type { StoreStorage } from '../rows.ts';
import type { ChangelogPosition, Checkpoint, Database, TableName } from './database.ts';
import { LayeredRows } from './layered-rows.ts';

interface OpenTable {
  readonly name: TableName;
  readonly rows: LayeredRows;
}

/** The stores of a task. Changes stay in memory until `commit`, and only then reach the database. */
export class TaskStorage {
  /** The approximate memory used by the changes since the last commit. */
  uncommittedBytes = 0;
  /** The reason why the task's file was deleted, if it was corrupt. */
  readonly discarded: string | undefined;
  readonly #database: Database;
  readonly #tables = new Set<OpenTable>();
  readonly #numbers: Map<string, Map<string, number>>;
  #positions: readonly ChangelogPosition[];
  #nextId: number;

  constructor(database: Database, discarded?: string) {
    const { tables, numbers, positions } = database.checkpoint;
    this.#database = database;
    this.discarded = discarded;
    this.#positions = positions;
    this.#numbers = new Map(numbers.map(([store, values]) => [store, new Map(values)]));
    this.#nextId = Math.max(0, ...tables.map(({ id }) => id)) + 1;
    for (const name of tables) this.#open(name);
  }

  /** The seed for hashing keys in memory. */
  get seed(): number {
    return this.#database.seed;
  }

  get positions(): readonly ChangelogPosition[] {
    return this.#positions;
  }

  of(store: string): StoreStorage {
    const numbers = this.#numbers.get(store) ?? new Map<string, number>();
    this.#numbers.set(store, numbers);
    const tables = (): OpenTable[] => [...this.#tables].filter(({ name }) => name.store === store);
    const find = (part: number | null): OpenTable | undefined => tables().find(({ name }) => name.part === part);
    return {
      numbers,
      parts: () => tables().flatMap(({ name }) => name.part ?? []),
      openRows: (part) => (find(part ?? null) ?? this.#open({ id: this.#nextId++, store, part: part ?? null })).rows,
      dropRows: (part) => this.#drop((name) => name.store === store && name.part === part),
    };
  }

  /** Returns a store as of the last commit. It is valid until the next commit. */
  committed(store: string): StoreStorage {
    return new TaskStorage(this.#database).of(store);
  }

  /** Atomically writes the changes and these positions. Other positions are unchanged. */
  commit(positions: readonly ChangelogPosition[]): void {
    const merged = new Map<string, ChangelogPosition>();
    for (const position of [...this.#positions, ...positions])
      merged.set(`${position.partition} ${position.store}`, { ...position });
    const tables = [...this.#tables];
    const checkpoint: Checkpoint = {
      positions: [...merged.values()],
      tables: tables.map(({ name }) => name),
      numbers: Array.from(this.#numbers, ([store, values]) => [store, [...values]]),
    };
    const changed = tables.filter(({ rows }) => rows.changes.size > 0);
    this.#database.write(checkpoint, new Map(changed.map(({ name, rows }) => [name.id, rows.changes])));
    for (const { name, rows } of changed) rows.reset(this.#database.table(name.id));
    this.#positions = checkpoint.positions;
  }

  /** Drops the rows, numbers and positions of a store. The next commit makes this permanent. */
  forget(store: string): void {
    this.#drop((name) => name.store === store);
    this.#numbers.delete(store);
    this.#positions = this.#positions.filter((position) => position.store !== store);
  }

  /** Deletes all state, including committed state. */
  wipe(): void {
    this.#drop(() => true);
    this.#numbers.clear();
    this.#positions = [];
    this.commit([]);
  }

  /** Throws if a read or write has failed, even if a processor caught that error. */
  check(): void {
    this.#database.check();
  }

  /** Discards uncommitted changes. */
  close(): void {
    this.uncommittedBytes = 0;
    this.#database.close();
  }

  #open(name: TableName): OpenTable {
    const table = { name, rows: new LayeredRows(this.#database.table(name.id), this) };
    this.#tables.add(table);
    return table;
  }

  #drop(matches: (name: TableName) => boolean): void {
    for (const table of this.#tables) {
      if (!matches(table.name)) continue;
      table.rows.reset(undefined);
      this.#tables.delete(table);
    }
  }
}
