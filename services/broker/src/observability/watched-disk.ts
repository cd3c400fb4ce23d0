import type { Distribution } from '@naru/observability';
import { type Clock, type Disk, type DiskFile, isDiskError } from '@naru/runtime';

/** With fewer free bytes than this, a disk counts as full: the next large batch would not fit. */
const fullBytes = 1_048_576;
/**
 * How long the disk stays marked as full after a write failed for lack of space. A disk quota can be exhausted while
 * the file system has free space.
 */
const refusedMs = 5_000;
/** A sync that takes longer than this is reported as a hung disk. */
const syncMsMax = 3_000;

interface RunningSync {
  readonly startedMs: number;
  /** How much the file has grown, or was overwritten, since its previous sync. */
  readonly bytes: number;
}

/** Wraps a disk and detects when it is full or does not respond. */
export class WatchedDisk {
  readonly disk: Disk;
  readonly directory: string;
  readonly #syncMs: Distribution;
  readonly #disk: Disk;
  readonly #clock: Clock;
  /** Syncs in progress, the oldest first. */
  readonly #syncs = new Set<RunningSync>();
  /** Multi-sync operations in progress, the oldest first. */
  readonly #updates = new Set<RunningSync>();
  #lastSync = { durationMs: 0, bytes: 0 };
  #isMeasuringSpace = false;
  #refusedAtMs = Number.NEGATIVE_INFINITY;
  #freeBytes = Number.POSITIVE_INFINITY;
  #totalBytes = Number.POSITIVE_INFINITY;

  constructor(disk: Disk, clock: Clock, directory: string, syncMs: Distribution) {
    this.#syncMs = syncMs;
    this.#disk = disk;
    this.#clock = clock;
    this.directory = directory;
    this.disk = {
      open: async (path, options) => new WatchedFile(this.#fileWatcher, await disk.open(path, options)),
      openNow: (path, options) =>
        new WatchedFile(
          this.#fileWatcher,
          this.#detectFull(() => disk.openNow(path, options)),
        ),
      makeDirectory: (path) => this.#time(this.#updates, this.#detectFullLater(disk.makeDirectory(path))),
      list: (path) => disk.list(path),
      stat: (path) => disk.stat(path),
      readFile: (path) => disk.readFile(path),
      replaceFile: (path, content) => this.#time(this.#updates, this.#detectFullLater(disk.replaceFile(path, content))),
      rename: (from, to) => disk.rename(from, to),
      remove: (path) => disk.remove(path),
      syncDirectory: (path) => this.#time(this.#syncs, disk.syncDirectory(path)),
      freeBytes: (path) => disk.freeBytes(path),
      totalBytes: (path) => disk.totalBytes(path),
      lock: (directory) => disk.lock(directory),
    };
  }

  /** Uses the free space that was measured after the previous call. */
  get isFull(): boolean {
    if (!this.#isMeasuringSpace) void this.#measureSpace();
    return this.#freeBytes < fullBytes || this.#clock.monotonicMs() - this.#refusedAtMs < refusedMs;
  }

  /** The reason why the disk is not writable, or undefined if it is writable. */
  get fullness(): string | undefined {
    return this.isFull
      ? `the disk is full: ${this.room}; this broker stores no records there until space is freed`
      : undefined;
  }

  /** As of the last check; `Infinity` before the first one. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  get totalBytes(): number {
    return this.#totalBytes;
  }

  get room(): string {
    return `${this.directory} has ${this.#freeBytes} bytes free`;
  }

  get slowness(): string | undefined {
    const nowMs = this.#clock.monotonicMs();
    const waitedMs = nowMs - Math.min(this.oldestSync?.startedMs ?? nowMs, this.oldestUpdate?.startedMs ?? nowMs);
    if (waitedMs < syncMsMax) return undefined;
    return `the disk of ${this.directory} does not respond: a sync started ${Math.round(waitedMs / 1_000)} s ago, and this broker acknowledges no writes to it until the sync completes`;
  }

  get oldestSync(): RunningSync | undefined {
    return this.#syncs.values().next().value;
  }

  get lastSync(): { readonly durationMs: number; readonly bytes: number } {
    return this.#lastSync;
  }

  get oldestUpdate(): RunningSync | undefined {
    return this.#updates.values().next().value;
  }

  /** Only the duration of this sync matters. It protects no data, and a failed disk also fails the next write. */
  probe(): void {
    if (this.#syncs.size === 0) this.disk.syncDirectory(this.directory).catch(() => {});
  }

  /**
   * Runs one measurement at a time, because measurements would accumulate while the disk hangs. A failure keeps the
   * last value.
   */
  async #measureSpace(): Promise<void> {
    this.#isMeasuringSpace = true;
    const freeBytes = await this.#disk.freeBytes(this.directory).catch(() => this.#freeBytes);
    // Space was freed, which removes the cause of the earlier write failures.
    if (this.#freeBytes < fullBytes && freeBytes >= fullBytes) this.#refusedAtMs = Number.NEGATIVE_INFINITY;
    const hasChanged = freeBytes !== this.#freeBytes;
    this.#freeBytes = freeBytes;
    if (hasChanged) this.#totalBytes = await this.#disk.totalBytes(this.directory).catch(() => this.#totalBytes);
    this.#isMeasuringSpace = false;
  }

  readonly #fileWatcher: FileWatcher = {
    write: (write) => this.#detectFull(write),
    sync: (sync, bytes) => this.#time(this.#syncs, sync, bytes, this.#syncMs),
  };

  #time(running: Set<RunningSync>, sync: Promise<void>, bytes = 0, times?: Distribution): Promise<void> {
    const startedMs = this.#clock.monotonicMs();
    const entry = { startedMs, bytes };
    running.add(entry);
    const done = (): void => {
      running.delete(entry);
      const durationMs = this.#clock.monotonicMs() - startedMs;
      if (running === this.#syncs) this.#lastSync = { durationMs, bytes };
      times?.observe(durationMs);
    };
    sync.then(done, done);
    return sync;
  }

  #detectFull<Result>(write: () => Result): Result {
    try {
      return write();
    } catch (error) {
      this.#note(error);
      throw error;
    }
  }

  #detectFullLater<Result>(write: Promise<Result>): Promise<Result> {
    write.catch((error: unknown) => this.#note(error));
    return write;
  }

  #note(error: unknown): void {
    if (isDiskError(error, 'full')) this.#refusedAtMs = this.#clock.monotonicMs();
  }
}

interface FileWatcher {
  write(write: () => void): void;
  sync(sync: Promise<void>, bytes: number): Promise<void>;
}

/** A class, because an object with closures and accessors would take a kilobyte for each of thousands of files. */
class WatchedFile implements DiskFile {
  readonly #watcher: FileWatcher;
  readonly #file: DiskFile;
  #syncedSize: number;
  #overwrittenBytes = 0;

  constructor(watcher: FileWatcher, file: DiskFile) {
    this.#watcher = watcher;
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
    this.#watcher.write(() => this.#file.append(chunks));
  }

  writeAt(position: number, bytes: Uint8Array): void {
    this.#watcher.write(() => this.#file.writeAt(position, bytes));
    this.#overwrittenBytes += bytes.length;
  }

  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return this.#file.read(position, length, into);
  }

  readNow(position: number, length: number): Uint8Array {
    return this.#file.readNow(position, length);
  }

  truncate(size: number): void {
    this.#file.truncate(size);
  }

  sync(): Promise<void> {
    const bytes = Math.max(this.#overwrittenBytes, this.size - this.#syncedSize);
    this.#overwrittenBytes = 0;
    this.#syncedSize = this.size;
    return this.#watcher.sync(this.#file.sync(), bytes);
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
