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

/** The data that a worker thread needs to use its process's directory. It can be copied by structured clone. */
export interface SharedStateDirectory {
  /** The directory that belongs exclusively to this instance. If undefined, state is kept in memory. */
  readonly path: string | undefined;
  /** A new random id, which `lock` uses if the directory has none yet. */
  readonly processId: string;
  /** The size of each thread's cache of rows read from disk. Default: 64 MiB. */
  readonly readCacheBytes?: number | undefined;
}

/** Matches `0_3`, or `global` with an optional name. Other directories are ignored. */
const taskIds = /^(\d+_\d+|global[\w.-]*)$/;

/** The directory in which an instance keeps the state of its tasks. Its methods throw `StateDirectoryError`. */
export class StateDirectory {
  readonly shared: SharedStateDirectory;
  readonly #budget: ReadCacheBudget;
  #lock: DirectoryLock | undefined;

  /** Locks the directory for this process. Without `node:sqlite`, the directory is not used; see `isPersistent`. */
  static lock({ applicationId, ...shared }: SharedStateDirectory & { readonly applicationId: string }): StateDirectory {
    if (shared.path === undefined || !hasSqlite()) return new StateDirectory({ ...shared, path: undefined });
    const path = resolve(shared.path);
    const lock = lockDirectory(path, { applicationId, processId: shared.processId });
    const directory = new StateDirectory({ ...shared, path, processId: lock.processId });
    directory.#lock = lock;
    return directory;
  }

  /** Opens the directory in a thread of the process that holds the lock. */
  constructor(shared: SharedStateDirectory) {
    this.shared = shared;
    this.#budget = new ReadCacheBudget(
      shared.readCacheBytes ?? 64 * 1024 * 1024,
      hashOf(Buffer.from(shared.processId), 0),
    );
  }

  /** Stable across restarts, so that the instance is assigned the same tasks again. */
  get processId(): string {
    return this.shared.processId;
  }

  /** False if state is kept in memory, because there is no path or this version of Node has no SQLite. */
  get isPersistent(): boolean {
    return this.shared.path !== undefined;
  }

  /** A corrupt file is replaced by an empty one, and the result's `discarded` gives the reason. */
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

  /** Returns the tasks that have a directory, whether open or not. Global state is excluded. */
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

  /** Deletes the state of all tasks and global stores. Other files are left alone. */
  removeAll(): void {
    const { path } = this.shared;
    for (const name of path === undefined ? [] : readdirSync(path))
      if (taskIds.test(name) && existsSync(new TaskFiles(join(path as string, name)).database)) this.removeTask(name);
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
