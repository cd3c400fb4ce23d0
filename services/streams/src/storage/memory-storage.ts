import {
  type Changes,
  type Checkpoint,
  type CommittedTable,
  type Database,
  type Entry,
  emptyCheckpoint,
  type Walk,
} from './database.ts';
import { SortedMap } from './sorted-map.ts';
import { TaskStorage } from './task-storage.ts';

/** Storage that ends with the process. */
export function memoryStorage(): TaskStorage {
  return new TaskStorage(new MemoryDatabase());
}

/** Committed state on the heap. It can be opened again after it was closed. */
export class MemoryDatabase implements Database {
  checkpoint: Checkpoint = emptyCheckpoint;
  #tables = new Map<number, MemoryTable>();

  table(id: number): CommittedTable | undefined {
    return this.#tables.get(id);
  }

  write(checkpoint: Checkpoint, changes: ReadonlyMap<number, Changes>): void {
    this.checkpoint = checkpoint;
    this.#tables = new Map(checkpoint.tables.map(({ id }) => [id, this.#tables.get(id) ?? new MemoryTable()]));
    for (const [id, table] of this.#tables)
      for (const entry of changes.get(id)?.values() ?? []) {
        if (entry.value === null) table.delete(entry.key);
        else table.set(entry.key, entry);
      }
  }

  check(): void {}

  close(): void {}
}

class MemoryTable extends SortedMap<Entry> implements CommittedTable {
  page(from: Walk, limit: number): Entry[] {
    const walk = { ...from };
    const entries: Entry[] = [];
    for (let entry = this.first(walk); entry !== undefined && entries.length < limit; entry = this.first(walk)) {
      entries.push(entry);
      walk.start = entry.key;
      walk.includesStart = false;
    }
    return entries;
  }
}
