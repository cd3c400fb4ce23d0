import {
  closeSync,
  constants,
  fstatSync,
  fsync,
  open as openCallback,
  openSync,
  read,
  readFile,
  stat as statCallback,
  writeFile,
} from 'node:fs';
import { mkdir, readdir, rename, rm, rmdir, statfs, unlink } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import type { Disk, DiskFile } from '../disk.ts';
import { lockDirectory } from './directory-lock.ts';
import { toDiskError } from './disk-error.ts';
import { NodeDiskFile, smallFileBytesMax } from './disk-file.ts';
import { locate } from './disk-location.ts';
import { privateFileMode } from './private-files.ts';
import { spaceOf } from './reserve-file.ts';

const openDescriptor = promisify(openCallback);
// Plain descriptors cost much less than the file handles of `node:fs/promises`, which matters for many small files.
const syncDescriptor = promisify(fsync);
const stat = promisify(statCallback);
const readWhole = promisify(readFile);
const readPart = promisify(read);
const writeWhole = promisify(writeFile);

/** Opens without truncating or appending: callers pass positions. */
function openFlags(options: { readonly create?: boolean } | undefined): number {
  return options?.create ? constants.O_RDWR | constants.O_CREAT : constants.O_RDWR;
}

/** Runs a system call and converts its error. */
async function attempt<T>(action: string, path: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw toDiskError(error, action, path);
  }
}

async function syncDirectory(path: string): Promise<void> {
  await attempt('sync', path, async () => {
    const directory = await openDescriptor(path, 'r');
    try {
      await syncDescriptor(directory);
    } finally {
      closeSync(directory);
    }
  });
}

/** For each directory, the last sync that `syncParent` has queued, and whether later calls can still join it. */
const parentSyncs = new Map<string, { readonly done: Promise<void>; isWaiting: boolean }>();

/** Directories that are created concurrently share a sync of their parent, which starts after all of them exist. */
function syncParent(path: string): Promise<void> {
  const parent = dirname(path);
  const last = parentSyncs.get(parent);
  if (last?.isWaiting) return last.done;
  const run = async (): Promise<void> => {
    await last?.done.catch(() => {});
    next.isWaiting = false;
    try {
      await syncDirectory(parent);
    } finally {
      if (parentSyncs.get(parent) === next) parentSyncs.delete(parent);
    }
  };
  const next = { done: run(), isWaiting: true };
  parentSyncs.set(parent, next);
  return next.done;
}

/**
 * Creates missing parents level by level. (`mkdir` with `recursive` never returns if a parent exists but cannot contain
 * anything, for example below /proc.)
 */
async function makeDirectory(path: string): Promise<void> {
  try {
    await mkdir(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST' && (await stat(path)).isDirectory()) return;
    const parent = dirname(path);
    if (code !== 'ENOENT' || parent === path || (await exists(parent))) throw error;
    await makeDirectory(parent);
    await mkdir(path);
  }
  try {
    await syncParent(path);
  } catch (error) {
    // Otherwise a retry would find the directory and assume that its name is durable.
    await rmdir(path).catch(() => {});
    throw error;
  }
}

async function exists(path: string): Promise<boolean> {
  return (await stat(path).catch(() => undefined)) !== undefined;
}

/** Reads a small regular file with two calls on the thread pool, where `readFile` makes four. */
async function readContent(path: string): Promise<Uint8Array> {
  const file = await openDescriptor(path, 'r');
  try {
    const found = fstatSync(file);
    if (found.isFile() && found.size > 0 && found.size <= smallFileBytesMax) {
      // The additional byte shows whether the file has grown.
      const bytes = new Uint8Array(found.size + 1);
      const { bytesRead } = await readPart(file, bytes, 0, bytes.length, 0);
      if (bytesRead === found.size) return bytes.slice(0, bytesRead);
    }
    return new Uint8Array(await readWhole(file));
  } finally {
    closeSync(file);
  }
}

async function writeAndSync(path: string, content: Uint8Array): Promise<void> {
  const file = await openDescriptor(path, 'w', privateFileMode);
  try {
    await writeWhole(file, content);
    await syncDescriptor(file);
  } finally {
    closeSync(file);
  }
}

export const nodeDisk: Disk = {
  open: (path, options): Promise<DiskFile> =>
    attempt('open', path, async () => new NodeDiskFile(path, await openDescriptor(path, openFlags(options)))),

  openNow: (path, options): DiskFile => {
    try {
      return new NodeDiskFile(path, openSync(path, openFlags(options)));
    } catch (error) {
      throw toDiskError(error, 'open', path);
    }
  },

  makeDirectory: (path) =>
    attempt('create', path, async () => {
      await makeDirectory(resolve(path));
    }),

  list: (path) => attempt('list', path, async () => (await readdir(path)).sort()),

  stat: async (path) => {
    try {
      const found = await stat(path);
      const directory = found.isDirectory();
      return { kind: directory ? 'directory' : 'file', size: directory ? 0 : found.size, modifiedMs: found.mtimeMs };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw toDiskError(error, 'stat', path);
    }
  },

  readFile: (path) => attempt('read', path, () => readContent(path)),

  replaceFile: (path, content) =>
    attempt('replace', path, async () => {
      const temporary = `${path}.tmp`;
      await writeAndSync(temporary, content);
      await rename(temporary, path);
      await syncDirectory(dirname(path));
    }),

  rename: (from, to) => attempt('rename', from, () => rename(from, to)),
  // `rm` needs three calls on the thread pool for a file.
  remove: (path) => attempt('remove', path, () => unlink(path).catch(() => rm(path, { recursive: true, force: true }))),
  syncDirectory,
  freeBytes: (path) => attempt('stat', path, async () => spaceOf(await statfs(path)).freeBytes),
  totalBytes: (path) => attempt('stat', path, async () => spaceOf(await statfs(path)).totalBytes),
  lock: lockDirectory,
  locate: (path) => attempt('locate', path, () => locate(path)),
  threadsCount: Number(process.env.UV_THREADPOOL_SIZE) || 4,
};
