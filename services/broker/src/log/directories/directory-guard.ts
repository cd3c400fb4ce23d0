import { type Disk, DiskError, type DiskFile, type DiskLock, type DiskStat, isDiskShortage } from '@naru/runtime';
import { hasDirectoryId } from '../files/directory-identity.ts';

/**
 * A sync gets additional time for its data at this rate, 20 MB/s. With `flush.before.ack=false`, one sync may have to
 * write a whole segment, and a working disk needs many seconds for that.
 */
export const slowDiskBytesPerMs = 20_000;
/** Additional time for a removal, which may free terabytes. */
const removalMs = 300_000;

interface Call {
  readonly start: () => void;
  readonly reject: (error: DiskError) => void;
  /** The time for which the call has been the oldest one, minus its allowance. */
  ageMs: number;
}

/**
 * The disk of one of several data directories. It confines a fault to that directory:
 * - After `fail`, every call is rejected, including calls in progress, so that nothing waits for a hung disk.
 * - Calls never occupy all threads of the pool that the directories share.
 * - Nothing is created in a mount point whose file system has disappeared or was exchanged.
 */
export class DirectoryGuard implements Disk {
  readonly path: string;
  readonly #disk: Disk;
  readonly #runningMax: number;
  readonly #running = new Set<Call>();
  readonly #waiting = new Set<Call>();
  #directoryId: string | undefined;
  #failure: string | undefined;
  #onFailure = (): void => {};
  #isProbing = false;

  constructor(disk: Disk, path: string) {
    this.path = path;
    this.#disk = disk;
    this.#runningMax = Math.max(1, Math.floor(0.75 * (disk.threadsCount ?? Number.POSITIVE_INFINITY)));
  }

  /** The reason why the directory is offline. It stays offline until the broker restarts (row 56). */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** How long the oldest call has been overdue, in milliseconds. */
  get stalledMs(): number {
    return this.#running.values().next().value?.ageMs ?? 0;
  }

  /** From now on, the directory fails if it does not have this id. */
  opened(directoryId: string, onFailure: () => void): void {
    this.#directoryId = directoryId;
    this.#onFailure = onFailure;
  }

  fail(reason: string): void {
    if (this.#failure !== undefined) return;
    this.#failure = reason;
    for (const call of [...this.#running, ...this.#waiting]) call.reject(this.#offline());
    this.#onFailure();
  }

  /** Time is counted in ticks, so that a pause of the process is not attributed to the disk. */
  tick(elapsedMs: number): void {
    const [oldest] = this.#running;
    if (oldest !== undefined) oldest.ageMs += elapsedMs;
    if (this.#isProbing) return;
    this.#isProbing = true;
    void this.#checkMount().then(() => {
      this.#isProbing = false;
    });
  }

  async open(path: string, options?: { readonly create?: boolean }): Promise<DiskFile> {
    return new GuardedFile(this, await this.run(() => this.#disk.open(path, options)));
  }

  openNow(path: string, options?: { readonly create?: boolean }): DiskFile {
    this.assertOnline();
    return new GuardedFile(this, this.#disk.openNow(path, options));
  }

  makeDirectory(path: string): Promise<void> {
    return this.#change(path, () => this.#disk.makeDirectory(path));
  }

  list(path: string): Promise<string[]> {
    return this.run(() => this.#disk.list(path));
  }

  stat(path: string): Promise<DiskStat | undefined> {
    return this.run(() => this.#disk.stat(path));
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.run(() => this.#disk.readFile(path));
  }

  replaceFile(path: string, content: Uint8Array): Promise<void> {
    return this.#change(path, () => this.#disk.replaceFile(path, content));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#change(to, () => this.#disk.rename(from, to));
  }

  remove(path: string): Promise<void> {
    return this.#change(path, () => this.#disk.remove(path), removalMs);
  }

  syncDirectory(path: string): Promise<void> {
    return this.run(() => this.#disk.syncDirectory(path));
  }

  freeBytes(path: string): Promise<number> {
    return this.run(() => this.#disk.freeBytes(path));
  }

  totalBytes(path: string): Promise<number> {
    return this.run(() => this.#disk.totalBytes(path));
  }

  async lock(directory: string): Promise<DiskLock> {
    const lock = await this.run(() => this.#disk.lock(directory));
    return { release: () => this.release(() => lock.release()) };
  }

  assertOnline(): void {
    if (this.#failure !== undefined) throw this.#offline();
  }

  /** Runs a call of the underlying disk. */
  run<Result>(work: () => Promise<Result>, allowedMs = 0): Promise<Result> {
    if (this.#failure !== undefined) return Promise.reject(this.#offline());
    return this.#enqueue(async () => {
      this.assertOnline();
      return work();
    }, allowedMs);
  }

  /** Descriptors and the lock are also released after a failure, so that the disk can be unmounted. */
  release(work: () => Promise<void>): Promise<void> {
    const released = this.#enqueue(async () => work(), 0).catch((error: unknown) => {
      if (this.#failure === undefined) throw error;
    });
    return this.#failure === undefined ? released : Promise.resolve();
  }

  #enqueue<Result>(work: () => Promise<Result>, allowedMs: number): Promise<Result> {
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        this.#running.delete(call);
        this.#waiting.values().next().value?.start();
      };
      const start = (): void => {
        this.#waiting.delete(call);
        this.#running.add(call);
        void work().then(resolve, reject).then(finish);
      };
      const call: Call = { start, reject, ageMs: -allowedMs };
      if (this.#running.size < this.#runningMax) start();
      else this.#waiting.add(call);
    });
  }

  /** Changes inside a partition directory need no check, because that directory disappears with the file system. */
  async #change(path: string, work: () => Promise<void>, allowedMs = 0): Promise<void> {
    if (path.lastIndexOf('/') <= this.path.length) await this.#checkMount();
    return this.run(work, allowedMs);
  }

  async #checkMount(): Promise<void> {
    if (this.#directoryId === undefined || this.#failure !== undefined) return;
    try {
      if (!(await hasDirectoryId(this, this.path, this.#directoryId)))
        this.fail('it was unmounted, emptied or exchanged');
    } catch (error) {
      if (!isDiskShortage(error)) this.fail((error as Error).message);
    }
  }

  #offline(): DiskError {
    return new DiskError('io', this.path, `${this.path} is offline: ${this.#failure}`);
  }
}

/** Whether `path` is `directory` or lies below it. */
export function isWithin(path: string, directory: string): boolean {
  if (!path.startsWith(directory)) return false;
  return path.length === directory.length || path[directory.length] === '/' || directory.endsWith('/');
}

class GuardedFile implements DiskFile {
  readonly #guard: DirectoryGuard;
  readonly #file: DiskFile;
  #syncedSize = 0;
  #overwrittenBytes = 0;

  constructor(guard: DirectoryGuard, file: DiskFile) {
    this.#guard = guard;
    this.#file = file;
  }

  get path(): string {
    return this.#file.path;
  }

  get size(): number {
    return this.#file.size;
  }

  get #online(): DiskFile {
    this.#guard.assertOnline();
    return this.#file;
  }

  append(chunks: readonly Uint8Array[]): void {
    this.#online.append(chunks);
  }

  writeAt(position: number, bytes: Uint8Array): void {
    this.#online.writeAt(position, bytes);
    this.#overwrittenBytes += bytes.length;
  }

  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return this.#guard.run(() => this.#file.read(position, length, into));
  }

  readNow(position: number, length: number): Uint8Array {
    return this.#online.readNow(position, length);
  }

  truncate(size: number): void {
    this.#online.truncate(size);
  }

  sync(): Promise<void> {
    const bytes = Math.max(this.#overwrittenBytes, this.size - this.#syncedSize);
    this.#overwrittenBytes = 0;
    this.#syncedSize = this.size;
    return this.#guard.run(() => this.#file.sync(), bytes / slowDiskBytesPerMs);
  }

  close(): Promise<void> {
    return this.#guard.release(() => this.#file.close());
  }
}
