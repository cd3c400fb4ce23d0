import { accessSync, constants, lstatSync, opendirSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

/** Whether files can be created in the directory, or the directory itself can be created. Changes nothing. */
export function isWritableDirectory(path: string): boolean {
  try {
    accessSync(path, constants.W_OK | constants.X_OK);
    const directory = opendirSync(path);
    try {
      directory.readSync();
    } finally {
      directory.closeSync();
    }
    return true;
  } catch (error) {
    return (
      (error as NodeJS.ErrnoException).code === 'ENOENT' && !isLink(path) && isWritableDirectory(dirname(resolve(path)))
    );
  }
}

function isLink(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}
