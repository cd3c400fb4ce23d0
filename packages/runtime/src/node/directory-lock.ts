import { mkdir, readdir, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { DiskError, type DiskLock, lockName } from '../disk.ts';
import { SpaceReserve } from '../space-reserve.ts';
import { StoreError } from '../store.ts';
import { toDiskError } from './disk-error.ts';
import { NodeReserveFile } from './reserve-file.ts';
import { toStoreError } from './store-error.ts';

const reserveName = 'reserve';
const xfsType = 0x58465342;

/**
 * Uses LevelDB's lock, an `fcntl` lock on `.lock/LOCK`, because Node has no file locks. A file with a process ID could
 * be stale, or could name a process that reused the ID or runs in another container. The kernel releases this lock when
 * the process that holds it exits.
 */
export async function lockDirectory(directory: string): Promise<DiskLock> {
  const path = join(directory, lockName);
  try {
    await mkdir(path).catch(ignoreExisting);
    const reservePath = join(path, reserveName);
    const reserve = new NodeReserveFile(reservePath, await lockBytesAt(path));
    const { sizeBytes } = reserve;
    const lock = await openStore(path).catch((error) => {
      if (isLocked(error)) throw error;
      return new SpaceReserve(new NodeReserveFile(reservePath, 0)).lend(async () => {
        await emptyStore(path);
        return openStore(path);
      });
    });
    reserve.resize(sizeBytes);
    // The writes of data report a disk that cannot sync.
    await reserve.sync().catch(() => undefined);
    return { ...lock, reserve };
  } catch (error) {
    if (!isLocked(error)) throw toDiskError((error as Error).cause ?? error, 'lock', directory);
    throw new DiskError('locked', directory, `cannot lock ${directory}: another process uses it`, { cause: error });
  }
}

/**
 * LevelDB creates a few small files when it takes the lock. This part of the reserve's file is never lent to another
 * write. XFS creates a file only if it has space for the worst case, in which all its trees split.
 */
async function lockBytesAt(path: string): Promise<number> {
  const found = await statfs(path).catch(() => undefined);
  return found?.type === xfsType ? 524_288 : 65_536;
}

async function openStore(path: string): Promise<DiskLock> {
  // Imported only when a directory is locked: see `nodeStores`.
  const { Level } = await import('level');
  const store = new Level(path, { writeBufferSize: 65_536, cacheSize: 0 });
  await store.open().catch((error: Error) => Promise.reject(toStoreError(error.cause ?? error, 'open', path)));
  return { release: () => store.close() };
}

/**
 * Deletes the files of the store, except for LOCK and the reserve. The store never contains data, so a node must be
 * able to start even if a power loss left the store unreadable or the disk is full. LevelDB acquires the lock before it
 * reads anything, so an error about the content means that no other process held the lock.
 */
async function emptyStore(path: string): Promise<void> {
  for (const name of await readdir(path)) {
    if (name !== 'LOCK' && name !== reserveName) await rm(join(path, name), { recursive: true, force: true });
  }
}

function isLocked(error: unknown): boolean {
  return error instanceof StoreError && error.code === 'locked';
}

function ignoreExisting(error: NodeJS.ErrnoException): void {
  if (error.code !== 'EEXIST') throw error;
}
