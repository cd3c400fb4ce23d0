import { randomUUID } from 'node:crypto';
import type { StatsFs } from 'node:fs';
import { chmod, mkdir, open, readdir, rename, rm, rmdir, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { ListingPage, StoreBackend } from '../../object-store/guarded-store.ts';
import {
  type ByteRange,
  chunksOfBody,
  type ListedObject,
  type ObjectBody,
  ObjectStoreError,
} from '../../object-store/object-store.ts';
import { spaceOf } from '../reserve-file.ts';

/** Distinguishes a store from the empty mount point that remains without its file system. `cp DIR/*` copies it. */
const markerName = '@naru-store';
/** Holds objects until they are complete. */
const uploadsName = '.uploads';
const abandonedAfterMs = 86_400_000;
const pageSize = 1000;
/** On one machine, the brokers share the file system. The smaller of these amounts is left to them. */
const reserve = { bytes: 2 ** 30, share: 0.05 } as const;
/** ext4, XFS and Btrfs. Their disk may also hold logs, whose syncs wait for a large sync of an object. */
const localTypes = [0xef53, 0x5846_5342, 0x9123_683e];
const localSyncBytes = 1024 * 1024;

/** A mount that hangs blocks a thread for each request, and the node's own disks need the rest of the pool. */
const requestsMax = 2;
let requestsCount = 0;
const waiting = new Set<() => void>();

/** A store with one file for each object. It does not use `Disk`, whose writes would block the event loop. */
export class DirectoryBackend implements StoreBackend {
  readonly #root: string;
  #hasRemovedAbandoned = false;
  readonly #closed = new Set<string>();

  constructor(root: string) {
    this.#root = root;
  }

  prepare(signal: AbortSignal): Promise<void> {
    return request(signal, async () => {
      const marker = join(this.#root, markerName);
      if (await stat(marker).catch(ignoreMissing)) return;
      // A backup contains all records and credentials. A directory that exists keeps its permissions.
      const firstCreated = await mkdir(this.#root, { recursive: true, mode: 0o700 });
      await writeDurably(marker, Buffer.from('This directory is an object store of Naru. Keep this file.\n'));
      await syncParents(marker, dirname(firstCreated ?? marker));
    });
  }

  put(key: string, body: Uint8Array | ObjectBody, signal: AbortSignal): Promise<void> {
    return request(signal, async () => {
      await this.#requireMarker();
      const system = await statfs(this.#root);
      this.#requireSpace(system, body.length);
      const upload = join(this.#root, uploadsName, randomUUID());
      await mkdir(dirname(upload), { recursive: true });
      const path = join(this.#root, key);
      const publish = (): Promise<void> => mkdir(dirname(path), { recursive: true }).then(() => rename(upload, path));
      try {
        await writeDurably(upload, body, localTypes.includes(system.type) ? localSyncBytes : Infinity);
        if (!this.#hasRemovedAbandoned) await this.#removeAbandoned(upload);
        // A concurrent deletion removes the directory if it finds it empty.
        await publish().catch(publish);
      } catch (error) {
        await rm(upload, { force: true });
        throw error;
      }
      await syncParents(path, join(this.#root, '.'));
      await this.#closeToOthers(key.split('/', 1)[0] as string);
      // If the file system was unmounted meanwhile, the object is on this host's own disk.
      await this.#requireMarker();
    });
  }

  get(key: string, range: ByteRange | undefined, signal: AbortSignal): Promise<Buffer> {
    return request(signal, async () => {
      const bytes = await readRange(join(this.#root, key), range).catch(ignoreMissing);
      if (bytes) return bytes;
      await this.#requireMarker();
      throw new ObjectStoreError('not-found', 'the object does not exist');
    });
  }

  list(prefix: string, token: string | undefined, signal: AbortSignal, afterKey = ''): Promise<ListingPage> {
    return request(signal, async () => {
      const objects: ListedObject[] = [];
      for await (const object of this.#walk(prefix, token ?? afterKey)) {
        if (objects.push(object) === pageSize) break;
      }
      await this.#requireMarker();
      return { objects, next: objects[pageSize - 1]?.key };
    });
  }

  delete(key: string, signal: AbortSignal): Promise<void> {
    return request(signal, async () => {
      await this.#requireMarker();
      await rm(join(this.#root, key), { force: true });
      await syncDirectory(join(this.#root, dirname(key))).catch(ignoreMissing);
      try {
        for (let parent = dirname(key); parent !== '.'; parent = dirname(parent)) await rmdir(join(this.#root, parent));
      } catch {
        // The directory has other objects.
      }
    });
  }

  async *#walk(prefix: string, afterKey: string): AsyncIterable<ListedObject> {
    const directory = prefix.slice(0, prefix.lastIndexOf('/') + 1);
    const entries = await readdir(join(this.#root, directory), { withFileTypes: true }).catch(ignoreMissing);
    const keys = (entries ?? [])
      .filter(({ name }) => !name.startsWith('.') && name !== 'lost+found')
      .map((entry) => `${directory}${entry.name}${entry.isDirectory() ? '/' : ''}`)
      .filter((key) => key.startsWith(prefix));
    for (const key of keys.sort()) {
      if (key.endsWith('/')) {
        if (key > afterKey || afterKey.startsWith(key)) yield* this.#walk(key, afterKey);
      } else if (key > afterKey) {
        const found = await stat(join(this.#root, key)).catch(ignoreMissing);
        if (found) yield { key, size: found.size, isArchived: false, version: String(found.ctimeMs) };
      }
    }
  }

  async #requireMarker(): Promise<void> {
    if (await stat(join(this.#root, markerName)).catch(ignoreMissing)) return;
    const advice = 'check the path, and that the shared file system is mounted on this host';
    throw new ObjectStoreError('no-store', `the directory is not a store, because ${markerName} is missing; ${advice}`);
  }

  /** Earlier releases left their folders open. The root keeps its mode, because other programs may use it too. */
  async #closeToOthers(name: string): Promise<void> {
    if (this.#closed.has(name)) return;
    this.#closed.add(name);
    const folder = join(this.#root, name);
    const found = await stat(folder).catch(ignoreMissing);
    if (found?.isDirectory() && found.mode & 0o007) await chmod(folder, found.mode & 0o7770).catch(() => {});
  }

  #requireSpace(system: StatsFs, bytes: number): void {
    const { freeBytes, totalBytes } = spaceOf(system);
    // Some network file systems report no size.
    if (totalBytes === 0 || freeBytes - bytes >= Math.min(reserve.bytes, totalBytes * reserve.share)) return;
    throw new Error(`the file system is nearly full, with ${Math.floor(freeBytes / 2 ** 20)} MiB left`);
  }

  /** Removes the uploads of killed processes. A new file tells the time, because a file server has its own clock. */
  async #removeAbandoned(newUpload: string): Promise<void> {
    this.#hasRemovedAbandoned = true;
    const directory = dirname(newUpload);
    const nowMs = (await stat(newUpload)).mtimeMs;
    for (const name of await readdir(directory)) {
      const found = await stat(join(directory, name)).catch(ignoreMissing);
      if (found && nowMs - found.mtimeMs > abandonedAfterMs) await rm(join(directory, name), { force: true });
    }
  }
}

/** Runs `work` when fewer than `requestsMax` requests are running, including those whose deadline has passed. */
async function request<Result>(signal: AbortSignal, work: () => Promise<Result>): Promise<Result> {
  if (requestsCount < requestsMax) requestsCount++;
  else {
    await new Promise<void>((resolve, reject) => {
      waiting.add(resolve);
      signal.addEventListener('abort', () => waiting.delete(resolve) && reject(signal.reason));
    });
  }
  try {
    return await work();
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    throw ['EACCES', 'EPERM', 'EROFS'].includes(code) ? new ObjectStoreError('denied', message) : error;
  } finally {
    const [next] = waiting;
    if (next) {
      waiting.delete(next);
      next();
    } else requestsCount--;
  }
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error;
}

async function readRange(path: string, range: ByteRange | undefined): Promise<Buffer> {
  const file = await open(path);
  try {
    const { size } = await file.stat();
    const { start, length } = range ?? { start: 0, length: size };
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(length, size - start)));
    for (let filled = 0; filled < bytes.length; ) {
      const { bytesRead } = await file.read(bytes, filled, bytes.length - filled, start + filled);
      if (bytesRead === 0) throw new Error('the file was truncated during the read');
      filled += bytesRead;
    }
    return bytes;
  } finally {
    await file.close();
  }
}

async function writeDurably(path: string, body: Uint8Array | ObjectBody, syncBytes = Infinity): Promise<void> {
  const file = await open(path, 'w');
  try {
    let unsyncedBytes = 0;
    for await (const chunk of chunksOfBody(body)) {
      for (let at = 0; at < chunk.length; at += syncBytes) {
        if (unsyncedBytes >= syncBytes) {
          await file.datasync();
          unsyncedBytes = 0;
        }
        const slice = chunk.subarray(at, at + syncBytes);
        await file.writeFile(slice);
        unsyncedBytes += slice.length;
      }
    }
    await file.datasync();
  } finally {
    await file.close();
  }
}

/** Syncs every directory from that of `path` up to `top`, because another writer may have just created one of them. */
async function syncParents(path: string, top: string): Promise<void> {
  for (let child = path; child.length > top.length; child = dirname(child)) await syncDirectory(dirname(child));
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path);
  await directory.sync().finally(() => directory.close());
}
