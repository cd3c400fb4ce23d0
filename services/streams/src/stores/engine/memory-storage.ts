import type { Row } from '../rows.ts';
import { type Checkpoint, type CommittedTable, type Database, type Entry, emptyCheckpoint } from './database.ts';
import type { Walk } from './key-order.ts';
import { RowMap } from './row-map.ts';
import { TaskStorage } from './task-storage.ts';

/** Creates storage that is lost when the process exits. */
export function memoryStorage(seed = 0): TaskStorage {
  return new TaskStorage(new MemoryDatabase(seed));
}

/** Committed state in memory. It can be reopened after it was closed. */
export class MemoryDatabase implements Database {
  checkpoint: Checkpoint = emptyCheckpoint;
  #tables = new Map<number, MemoryTable>();
  readonly seed: number;

  constructor(seed = 0) {
    this.seed = seed;
  }

  table(id: number): CommittedTable | undefined {
    return this.#tables.get(id);
  }

  write(checkpoint: Checkpoint, changes: ReadonlyMap<number, RowMap>): void {
    this.checkpoint = checkpoint;
    this.#tables = new Map(checkpoint.tables.map(({ id }) => [id, this.#tables.get(id) ?? new MemoryTable(this.seed)]));
    for (const [id, changed] of changes) this.#tables.get(id)!.write(changed);
  }

  check(): void {}

  close(): void {}
}

class MemoryTable implements CommittedTable {
  #rows: RowMap;
  #deletions = 0;

  constructor(seed: number) {
    this.#rows = new RowMap(seed);
  }

  get(key: Buffer): Row<Buffer> | undefined {
    const id = this.#rows.find(key);
    return id < 0 ? undefined : this.#rows.row(id);
  }

  page(from: Walk, limit: number): Entry[] {
    const walk = { ...from };
    const entries: Entry[] = [];
    for (let id = this.#rows.first(walk); id >= 0 && entries.length < limit; id = this.#rows.first(walk)) {
      walk.start = this.#rows.key(id);
      walk.includesStart = false;
      entries.push([walk.start, this.#rows.row(id)!]);
    }
    return entries;
  }

  write(changes: RowMap): void {
    for (let id = 0; id < changes.size; id++) {
      const [key, row] = [changes.key(id), changes.row(id)];
      if (row !== undefined) this.#rows.set(key, row.value, row.timestamp);
      else if (this.#rows.find(key) >= 0) {
        this.#rows.set(key, null, 0);
        this.#deletions++;
      }
    }
    if (this.#deletions > this.#rows.size / 2) this.#dropTombstones();
  }

  #dropTombstones(): void {
    const old = this.#rows;
    this.#rows = new RowMap(old.seed);
    this.#deletions = 0;
    this.write(old);
  }
}
