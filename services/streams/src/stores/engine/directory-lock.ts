import { accessSync, constants, mkdirSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { StateDirectoryError } from './errors.ts';
import { explain, openLocked, stateFormat } from './sqlite.ts';

/** The instance that a state directory belongs to. */
export interface Owner {
  readonly applicationId: string;
  readonly processId: string;
}

export interface DirectoryLock {
  /** The id of the first instance that had the directory. */
  readonly processId: string;
  release(): void;
}

/** Creates a state directory if it is missing, and locks it. */
export function lockDirectory(path: string, owner: Owner): DirectoryLock {
  const file = join(path, 'instance.sqlite');
  const lock = (): DirectoryLock => openLocked(file, (connection) => claim(connection, path, owner));
  try {
    // State is the application's data: other users of the machine must not read it.
    mkdirSync(path, { recursive: true, mode: 0o700 });
    accessSync(path, constants.W_OK);
    try {
      return lock();
    } catch (error) {
      if (explain(error, path, 'in-use').problem !== 'damaged') throw error;
      // Only the id is lost. The file is truncated rather than deleted, so that all instances still lock the same file.
      truncateSync(file);
      return lock();
    }
  } catch (error) {
    throw explain(error, path, 'in-use');
  }
}

function claim(connection: DatabaseSync, path: string, { applicationId, processId }: Owner): DirectoryLock {
  connection.exec(`BEGIN; PRAGMA user_version = ${stateFormat}`);
  connection.exec('CREATE TABLE IF NOT EXISTS owner (application TEXT, process TEXT)');
  const found = connection.prepare('SELECT application, process FROM owner').get();
  if (found === undefined) connection.prepare('INSERT INTO owner VALUES (?, ?)').run(applicationId, processId);
  else if (found.application !== applicationId)
    throw new StateDirectoryError(
      'other-application',
      path,
      `belongs to the application ${found.application}, not to ${applicationId}`,
    );
  connection.exec('COMMIT');
  return { processId: String(found?.process ?? processId), release: () => connection.close() };
}
