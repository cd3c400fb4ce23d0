import type { Distribution } from '@naru/observability';
import {
  type Clock,
  type Disk,
  DiskError,
  type DiskFile,
  type DiskLock,
  type DiskStat,
  isDiskError,
  isDiskShortage,
} from '@naru/runtime';
import { hasDirectoryId } from '../files/directory-identity.ts';
import { UnreadableError } from '../log-errors.ts';
import { type CallKind, type DiskCall, DiskMonitor, tickMs } from './disk-monitor.ts';
import { type BudgetedDisk, SpaceBudget, type SpaceRules } from './space-budget.ts';

/**
 * A sync gets additional time for its data at this rate, 20 MB/s. With `flush.before.ack=false`, one sync may have to
 * write a whole segment, and a working disk needs many seconds for that.
 */
export const slowDiskBytesPerMs = 20_000;
/** Additional time for a removal, which may free terabytes. */
const removalMs = 300_000;

/** A read that fails this often has met a bad sector. */
const readAttempts = 4;

export interface DirectoryGuardOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  /** Receives the durations of the syncs of files. */
  readonly syncMs: Distribution;
  readonly isOneOfSeveral: boolean;
  readonly space: SpaceRules;
}

/**
 * The disk of one data directory. It reports every call to the directory's monitor, and passes every write through
 * its budget. If there are several directories, it also confines a fault to this one (row 82):
 * - After `fail`, every call is rejected, including calls in progress, so that nothing waits for a hung disk.
 * - Calls never occupy all threads of the pool that the directories share.
 * - Nothing is created in a mount point whose file system has disappeared or was exchanged.
 */
export class DirectoryGuard implements BudgetedDisk {
  readonly path: string;
  readonly monitor: DiskMonitor;
  readonly budget: SpaceBudget;
  readonly #options: DirectoryGuardOptions;
  readonly #disk: Disk;
  readonly #waiting = new Set<() => void>();
  #freeThreads: number;
  #directoryId: string | undefined;
  #failure: string | undefined;
  #onFailure = (): void => {};
  #isProbing = false;

  constructor(options: DirectoryGuardOptions, path: string) {
    const threadsCount = (options.isOneOfSeveral && options.disk.threadsCount) || Number.POSITIVE_INFINITY;
    this.path = path;
    this.budget = new SpaceBudget(options.space);
    this.monitor = new DiskMonitor(this, path, this.budget);
    this.#options = options;
    this.#disk = options.disk;
    this.#freeThreads = Math.max(1, Math.floor(0.75 * threadsCount));
  }

  get threadsCount(): number | undefined {
    return this.#disk.threadsCount;
  }

  /** The reason why the directory is offline. It stays offline until the broker restarts (row 56). */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** From now on, the directory fails if it does not have this id. */
  opened(directoryId: string, onFailure: () => void): void {
    this.#directoryId = directoryId;
    this.#onFailure = onFailure;
  }

  fail(reason: string): void {
    if (this.#failure !== undefined) return;
    this.#failure = reason;
    for (const call of this.monitor.calls) call.reject(this.#offline());
    this.#onFailure();
  }

  /** Stops waiting for the reads of a file. Their threads stay occupied until the kernel returns. */
  abandonReads(path: string): void {
    for (const call of this.monitor.calls) {
      if (call.kind !== 'read' || call.path !== path) continue;
      this.monitor.calls.delete(call);
      call.reject(new UnreadableError(path, `a read of ${path} does not complete, although its disk responds`));
    }
  }

  tick(): void {
    this.monitor.tick();
    if (this.#isProbing) return;
    this.#isProbing = true;
    void this.#checkMount().then(() => {
      this.#isProbing = false;
    });
  }

  budgetAt(): SpaceBudget {
    return this.budget;
  }

  async open(path: string, options?: { readonly create?: boolean }): Promise<DiskFile> {
    return new GuardedFile(this, await this.run(() => this.budget.cover(() => this.#disk.open(path, options))));
  }

  openNow(path: string, options?: { readonly create?: boolean }): DiskFile {
    return new GuardedFile(
      this,
      this.runNow(() => this.budget.coverNow(() => this.#disk.openNow(path, options))),
    );
  }

  makeDirectory(path: string): Promise<void> {
    return this.#change(path, () => this.#disk.makeDirectory(path), 'update');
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
    return this.#change(path, () => this.#disk.replaceFile(path, content), 'update');
  }

  rename(from: string, to: string): Promise<void> {
    return this.#change(to, () => this.#disk.rename(from, to));
  }

  remove(path: string): Promise<void> {
    return this.#change(path, () => this.#disk.remove(path), 'other', removalMs);
  }

  syncDirectory(path: string): Promise<void> {
    return this.sync(() => this.#disk.syncDirectory(path));
  }

  freeBytes(path: string): Promise<number> {
    return this.run(() => this.#disk.freeBytes(path));
  }

  totalBytes(path: string): Promise<number> {
    return this.run(() => this.#disk.totalBytes(path));
  }

  async lock(directory: string): Promise<DiskLock> {
    const lock = await this.run(() => this.#disk.lock(directory));
    this.budget.hold(lock.reserve);
    return {
      release: () => {
        this.budget.hold(undefined);
        return this.release(() => lock.release());
      },
    };
  }

  assertOnline(): void {
    if (this.#failure !== undefined) throw this.#offline();
  }

  /** Runs a call of the underlying disk. */
  run<Result>(work: () => Promise<Result>, kind: CallKind = 'other', allowedMs = 0, path = this.path): Promise<Result> {
    if (this.#failure !== undefined) return Promise.reject(this.#offline());
    const online = (): Promise<Result> => (this.#failure === undefined ? work() : Promise.reject(this.#offline()));
    // The first tick can follow immediately.
    return this.#enqueue(online, { kind, path, overdueMs: -allowedMs - tickMs });
  }

  runNow<Result>(work: () => Result): Result {
    this.assertOnline();
    try {
      return work();
    } catch (error) {
      this.monitor.noteError(error);
      throw error;
    }
  }

  /** `bytes` is the amount of data that the sync of a file has to write. */
  sync(work: () => Promise<void>, bytes?: number): Promise<void> {
    const { clock, syncMs } = this.#options;
    const startedMs = clock.monotonicMs();
    const allowedMs = (bytes ?? 0) / slowDiskBytesPerMs;
    this.monitor.syncs.started();
    const synced = this.run(work, 'sync', allowedMs);
    synced.then(
      () => {
        const durationMs = clock.monotonicMs() - startedMs;
        this.monitor.syncs.ended(durationMs);
        this.monitor.lastSync = { durationMs, overdueMs: durationMs - allowedMs };
        if (bytes !== undefined) syncMs.observe(durationMs);
      },
      () => this.monitor.syncs.ended(clock.monotonicMs() - startedMs),
    );
    return synced;
  }

  async read(work: () => Promise<Uint8Array>, length: number, path: string): Promise<Uint8Array> {
    const bytes = await this.run(work, 'read', length / slowDiskBytesPerMs, path);
    this.monitor.readBytes += bytes.length;
    return bytes;
  }

  /** Descriptors and the lock are also released after a failure, so that the disk can be unmounted. */
  release(work: () => Promise<void>): Promise<void> {
    const released = this.#enqueue(async () => work(), { kind: 'other', path: this.path, overdueMs: 0 }).catch(
      (error: unknown) => {
        if (this.#failure === undefined) throw error;
      },
    );
    return this.#failure === undefined ? released : Promise.resolve();
  }

  #enqueue<Result>(work: () => Promise<Result>, { kind, path, overdueMs }: Omit<DiskCall, 'reject'>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const call: DiskCall = { kind, path, overdueMs, reject };
      const start = async (): Promise<void> => {
        this.#waiting.delete(start);
        this.#freeThreads--;
        try {
          resolve(await work());
        } catch (error) {
          this.monitor.noteError(error);
          reject(error);
        }
        this.#freeThreads++;
        this.monitor.calls.delete(call);
        this.#waiting.values().next().value?.();
      };
      this.monitor.calls.add(call);
      if (this.#freeThreads > 0) void start();
      else this.#waiting.add(start);
    });
  }

  /** Changes inside a partition directory need no check, because that directory disappears with the file system. */
  async #change(path: string, work: () => Promise<void>, kind: CallKind = 'other', allowedMs = 0): Promise<void> {
    if (this.#directoryId !== undefined && path.lastIndexOf('/') <= this.path.length) await this.#checkMount();
    return this.run(() => this.budget.cover(work), kind, allowedMs);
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

/** A class, because an object with closures and accessors would take a kilobyte for each of thousands of files. */
class GuardedFile implements DiskFile {
  readonly #guard: DirectoryGuard;
  readonly #file: DiskFile;
  #syncedSize: number;
  #overwrittenBytes = 0;
  #isClosed = false;
  /** Further reads would occupy more threads, and a close would wait for the read that hangs. */
  #hang: UnreadableError | undefined;

  constructor(guard: DirectoryGuard, file: DiskFile) {
    this.#guard = guard;
    this.#file = file;
    this.#syncedSize = file.size;
  }

  get path(): string {
    return this.#file.path;
  }

  get size(): number {
    return this.#file.size;
  }

  append(chunks: readonly Uint8Array[]): void {
    this.#guard.runNow(() => this.#guard.budget.append(this.#file, chunks));
  }

  prepareAppend(chunks: readonly Uint8Array[]): Promise<void> {
    const { size } = this;
    // The chunks may be appended while the call waits for a thread. A write that stalls is a part of a stalled sync.
    return this.#guard.run(async () => (this.size === size ? this.#file.prepareAppend?.(chunks) : undefined), 'sync');
  }

  writeAt(position: number, bytes: Uint8Array): void {
    this.#guard.runNow(() => this.#guard.budget.coverNow(() => this.#file.writeAt(position, bytes)));
    this.#overwrittenBytes += bytes.length;
  }

  async read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    for (let attempt = 1; this.#hang === undefined; attempt++) {
      try {
        return await this.#guard.read(() => this.#file.read(position, length, into), length, this.path);
      } catch (error) {
        if (error instanceof UnreadableError) this.#hang = error;
        else if (!isDiskError(error, 'io') || this.#guard.failure !== undefined || this.#isClosed) throw error;
        else if (attempt === readAttempts) throw new UnreadableError(this.path, error.message);
      }
    }
    throw this.#hang;
  }

  readNow(position: number, length: number): Uint8Array {
    return this.#guard.runNow(() => this.#file.readNow(position, length));
  }

  truncate(size: number): void {
    this.#guard.runNow(() => this.#file.truncate(size));
  }

  sync(): Promise<void> {
    const bytes = Math.max(this.#overwrittenBytes, this.size - this.#syncedSize);
    this.#overwrittenBytes = 0;
    this.#syncedSize = this.size;
    return this.#guard.sync(() => this.#file.sync(), bytes);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    if (this.#hang === undefined) return this.#guard.release(() => this.#file.close());
    this.#file.close().catch(() => {});
    return Promise.resolve();
  }
}
