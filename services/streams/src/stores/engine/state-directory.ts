import { existsSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { hashOf } from './bytes.ts';
import { type DirectoryLock, lockDirectory } from './directory-lock.ts';
import { StateDirectoryError } from './errors.ts';
import { memoryStorage } from './memory-storage.ts';
import { ReadCacheBudget } from './read-cache.ts';
import { explain, hasSqlite, openLocked } from './sqlite.ts';
import { SqliteDatabase } from './sqlite-database.ts';
import { TaskFiles } from './task-files.ts';
import { TaskStorage } from './task-storage.ts';

/** What a worker thread needs to use the directory of its process. It survives a structured clone. */
export interface SharedStateDirectory {
  /** The directory of this instance alone. Undefined: state is kept in memory. */
  readonly path: string | undefined;
  /** For `lock`: a new random id, which is used if the directory has none yet. */
  readonly processId: string;
  /** Room for rows that were read from disk, in each thread. Default: 64 MiB. */
  readonly readCacheBytes?: number | undefined;
}

/** `0_3`, or `global` with an optional name. Other folders are not ours. */
const taskIds = /^(\d+_\d+|global[\w.-]*)$/;

/** Where an instance keeps the state of its tasks. Its methods throw `StateDirectoryError`. */
export class StateDirectory {
  readonly shared: SharedStateDirectory;
  readonly #budget: ReadCacheBudget;
  #lock: DirectoryLock | undefined;

  /** Takes the directory for this process. Without `node:sqlite` it is not touched: see `isPersistent`. */
  static lock({ applicationId, ...shared }: SharedStateDirectory & { readonly applicationId: string }): StateDirectory {
    if (shared.path === undefined || !hasSqlite()) return new StateDirectory({ ...shared, path: undefined });
    const path = resolve(shared.path);
    const lock = lockDirectory(path, { applicationId, processId: shared.processId });
    const directory = new StateDirectory({ ...shared, path, processId: lock.processId });
    directory.#lock = lock;
    return directory;
  }

  /** For a thread of the process that has the lock. */
  constructor(shared: SharedStateDirectory) {
    this.shared = shared;
    this.#budget = new ReadCacheBudget(
      shared.readCacheBytes ?? 64 * 1024 * 1024,
      hashOf(Buffer.from(shared.processId), 0),
    );
  }

  /** Stays the same over restarts, so that the instance gets its tasks back. */
  get processId(): string {
    return this.shared.processId;
  }

  /** False: state is kept in memory, because there is no path or this Node has no SQLite. */
  get isPersistent(): boolean {
    return this.shared.path !== undefined;
  }

  /** A damaged file is replaced by an empty one; `discarded` of the result then says why. */
  openTask(taskId: string): TaskStorage {
    const files = this.#filesOf(taskId);
    if (files === undefined) return memoryStorage(this.#budget.seed);
    try {
      return new TaskStorage(SqliteDatabase.open(files, this.#budget));
    } catch (error) {
      if (!(error instanceof StateDirectoryError) || error.problem !== 'damaged') throw error;
      this.removeTask(taskId);
      return new TaskStorage(SqliteDatabase.open(files, this.#budget), error.message);
    }
  }

  /** The tasks that have a folder, open or not. Global state is left out. */
  taskIds(): string[] {
    const { path } = this.shared;
    return path !== undefined && existsSync(path) ? readdirSync(path).filter((name) => /^\d+_\d+$/.test(name)) : [];
  }

  /** Task → the sum of its committed changelog positions. */
  offsetSums(): Map<string, number> {
    const sums = new Map<string, number>();
    for (const taskId of this.taskIds()) {
      const sum = this.#filesOf(taskId)?.readOffsetSum();
      if (sum !== undefined) sums.set(taskId, sum);
    }
    return sums;
  }

  /** Deletes the state of a task. Throws `task-in-use` while a thread has it open. */
  removeTask(taskId: string): void {
    const files = this.#filesOf(taskId);
    if (files === undefined || !existsSync(files.folder)) return;
    try {
      openLocked(files.database, (connection) => connection.close());
    } catch (error) {
      const explained = explain(error, files.database, 'task-in-use');
      if (explained.problem !== 'damaged') throw explained;
    }
    files.remove();
  }

  /** Releases the lock. Close the tasks first. */
  close(): void {
    this.#lock?.release();
    this.#lock = undefined;
  }

  #filesOf(taskId: string): TaskFiles | undefined {
    if (!taskIds.test(taskId)) throw new RangeError(`${taskId} is not the id of a task`);
    return this.shared.path === undefined ? undefined : new TaskFiles(join(this.shared.path, taskId));
  }
}
