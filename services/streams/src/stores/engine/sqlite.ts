import type { DatabaseSync } from 'node:sqlite';
import { StateDirectoryError } from './errors.ts';

/** The format version of a state directory and its files. A release rejects higher versions. */
export const stateFormat = 1;

/** Loaded on demand, because the package must load on Node 20, which has no SQLite. */
function sqlite(): { readonly DatabaseSync: typeof DatabaseSync } | undefined {
  return process.getBuiltinModule?.('node:sqlite');
}

export function hasSqlite(): boolean {
  return sqlite() !== undefined;
}

/**
 * Opens a file and locks it until it is closed, against other processes and other threads. The operating system
 * releases the lock of a process that is killed. `prepare` runs under the lock; if it throws, the file is closed.
 */
export function openLocked<T>(path: string, prepare: (connection: DatabaseSync) => T): T {
  const connection = new (sqlite()!.DatabaseSync)(path);
  try {
    // Larger pages make a restore faster, and a commit of a few scattered keys slower.
    connection.exec('PRAGMA page_size = 8192');
    connection.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = NORMAL; BEGIN EXCLUSIVE; COMMIT');
    const format = Number(connection.prepare('SELECT user_version AS n FROM pragma_user_version').get()?.n);
    if (format > stateFormat)
      throw new StateDirectoryError('newer-format', path, `has format ${format}; this release reads ${stateFormat}`);
    return prepare(connection);
  } catch (error) {
    connection.close();
    throw error;
  }
}

/** The bytes that SQLite returned differ from the bytes that were written. */
export class ChecksumError extends Error {}

/** SQLITE_BUSY and SQLITE_LOCKED. */
const lockedCodes = [5, 6];
/** SQLITE_ERROR (a table or column is missing), SQLITE_CORRUPT and SQLITE_NOTADB. */
const damageCodes = [1, 11, 26];

/** Converts a SQLite or file system error into an error that suggests a fix. */
export function explain(error: unknown, path: string, locked: 'in-use' | 'task-in-use'): StateDirectoryError {
  if (error instanceof StateDirectoryError) return error;
  const { errcode = 0, message } = error as Error & { errcode?: number };
  if (lockedCodes.includes(errcode & 0xff))
    return new StateDirectoryError(locked, path, `is in use by another ${locked === 'in-use' ? 'instance' : 'thread'}`);
  if (error instanceof ChecksumError || damageCodes.includes(errcode & 0xff))
    return new StateDirectoryError('damaged', path, `is damaged: ${message}`, error);
  return new StateDirectoryError('not-writable', path, `cannot be written: ${message}`, error);
}
