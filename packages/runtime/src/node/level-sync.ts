import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * On Apple's systems, LevelDB's sync leaves the bytes in the drive's cache, whereas Node's sync (libuv) flushes that
 * cache. The flush covers the whole drive, so it is sufficient to sync the newest log file.
 */
export const isSyncOfLevelShallow = process.platform === 'darwin';

/**
 * Syncs the newest log file. LevelDB may delete that file concurrently, after it has moved the data to a table and
 * started a new log file.
 */
export async function syncNewestLog(path: string): Promise<string> {
  for (;;) {
    const newest = (await readdir(path))
      .filter((name) => /^\d+\.log$/.test(name))
      .sort()
      .at(-1);
    if (newest === undefined) throw new Error(`${path} has no log`);
    try {
      const file = await open(join(path, newest), 'r+');
      try {
        await file.datasync();
      } finally {
        await file.close();
      }
      return newest;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
}
