import { posix } from 'node:path';
import { type Disk, DiskError, type DiskFile, type DiskLock, type DiskStat } from '@naru/runtime';
import { isWithin } from './directory-guard.ts';
import { type BudgetedDisk, budgetOf, type SpaceBudget } from './space-budget.ts';

/** The current location of a path of a log, which may have moved since it was opened. */
export function currentPath(disk: Disk, path: string): string {
  return disk instanceof MovableDirectory ? disk.resolve(path) : path;
}

/**
 * The disk as one log uses it on a broker with several data directories. It reports the changes of the log's files, and
 * can redirect all paths and open files to a copy. The log and its replica therefore keep their state during a move,
 * and a leader remains the leader.
 */
export class MovableDirectory implements BudgetedDisk {
  /** Called after the file with this name has changed from `position` onwards, or was created or removed. */
  onChange: ((name: string, position: number) => void) | undefined;
  readonly files = new Set<MovableFile>();
  readonly #disk: Disk;
  #path: string;
  #formerPaths: readonly string[] = [];
  #runningCount = 0;
  #onIdle: (() => void) | undefined;
  #pause: Promise<unknown> | undefined;
  #lastNaming: Promise<unknown> = Promise.resolve();

  constructor(disk: Disk, path: string) {
    this.#disk = disk;
    this.#path = path;
  }

  resolve(path: string): string {
    const former = this.#formerPaths.find((each) => isWithin(path, each));
    return former === undefined ? path : this.#path + path.slice(former.length);
  }

  /** Runs `work` while no asynchronous call is in progress. Appends continue, but none of them becomes durable. */
  async paused<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = new Promise<void>((resolve) => {
      if (this.#runningCount === 0) resolve();
      else this.#onIdle = resolve;
    })
      .then(work)
      .finally(() => {
        this.#pause = undefined;
        this.#onIdle = undefined;
      });
    this.#pause = done.catch(() => {});
    return done;
  }

  /**
   * Switches to an identical copy, during a pause. Leftover files and files without a name stay open in the old
   * directory. If the call throws, nothing has changed.
   */
  redirect(path: string, isLeftover: (name: string) => boolean): void {
    const unused = new Map<MovableFile, DiskFile>();
    try {
      for (const file of this.files) {
        if (file.name === undefined || isLeftover(file.name)) continue;
        const handle = this.#disk.openNow(`${path}/${file.name}`);
        unused.set(file, handle);
        if (handle.size < file.size) throw new DiskError('not-found', file.path, `the end of ${file.path} is missing`);
      }
      for (const [file, handle] of unused) {
        unused.set(file, file.handle);
        file.handle = handle;
      }
      this.#formerPaths = [...new Set([...this.#formerPaths, this.#path])];
      this.#path = path;
    } finally {
      for (const handle of unused.values()) handle.close().catch(() => {});
    }
  }

  /** Runs an asynchronous call outside of a pause. */
  async run<Result>(call: () => Promise<Result>): Promise<Result> {
    while (this.#pause !== undefined) await this.#pause;
    this.#runningCount++;
    try {
      return await call();
    } finally {
      if (--this.#runningCount === 0) this.#onIdle?.();
    }
  }

  open(path: string, options?: { readonly create?: boolean }): Promise<DiskFile> {
    return this.#naming(async () => this.#adopt(await this.#disk.open(this.resolve(path), options), options));
  }

  openNow(path: string, options?: { readonly create?: boolean }): DiskFile {
    return this.#adopt(this.#disk.openNow(this.resolve(path), options), options);
  }

  makeDirectory(path: string): Promise<void> {
    return this.run(() => this.#disk.makeDirectory(this.resolve(path)));
  }

  list(path: string): Promise<string[]> {
    return this.run(() => this.#disk.list(this.resolve(path)));
  }

  stat(path: string): Promise<DiskStat | undefined> {
    return this.run(() => this.#disk.stat(this.resolve(path)));
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.run(() => this.#disk.readFile(this.resolve(path)));
  }

  replaceFile(path: string, content: Uint8Array): Promise<void> {
    return this.run(async () => {
      await this.#disk.replaceFile(this.resolve(path), content);
      this.#renamed(path, undefined);
      this.#renamed(`${path}.tmp`, undefined);
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.#naming(async () => {
      await this.#disk.rename(this.resolve(from), this.resolve(to));
      this.#renamed(to, undefined);
      this.#renamed(from, posix.basename(to));
    });
  }

  remove(path: string): Promise<void> {
    return this.#naming(async () => {
      await this.#disk.remove(this.resolve(path));
      this.#renamed(path, undefined);
    });
  }

  syncDirectory(path: string): Promise<void> {
    return this.run(() => this.#disk.syncDirectory(this.resolve(path)));
  }

  budgetAt(): SpaceBudget | undefined {
    return budgetOf(this.#disk, this.#path);
  }

  freeBytes(): Promise<number> {
    return this.#disk.freeBytes(posix.dirname(this.#path));
  }

  totalBytes(): Promise<number> {
    return this.#disk.totalBytes(posix.dirname(this.#path));
  }

  lock(directory: string): Promise<DiskLock> {
    return this.#disk.lock(directory);
  }

  /** These calls run one at a time, because the name of a file that is opened during a rename would be unknown. */
  #naming<Result>(call: () => Promise<Result>): Promise<Result> {
    const done = this.#lastNaming.then(() => this.run(call));
    this.#lastNaming = done.catch(() => {});
    return done;
  }

  #adopt(handle: DiskFile, options: { readonly create?: boolean } | undefined): DiskFile {
    const name = posix.basename(handle.path);
    const file = new MovableFile(this, name, handle);
    this.files.add(file);
    if (options?.create) this.onChange?.(name, handle.size);
    return file;
  }

  #renamed(path: string, newName: string | undefined): void {
    const name = posix.basename(path);
    for (const file of this.files) if (file.name === name) file.name = newName;
    this.onChange?.(name, 0);
  }
}

class MovableFile implements DiskFile {
  /** Undefined if the file was removed or replaced. */
  name: string | undefined;
  handle: DiskFile;
  readonly #directory: MovableDirectory;

  constructor(directory: MovableDirectory, name: string, handle: DiskFile) {
    this.#directory = directory;
    this.name = name;
    this.handle = handle;
  }

  get path(): string {
    return this.handle.path;
  }

  get size(): number {
    return this.handle.size;
  }

  append(chunks: readonly Uint8Array[]): void {
    this.#changing(this.size).append(chunks);
  }

  prepareAppend(chunks: readonly Uint8Array[]): Promise<void> {
    const { size } = this;
    return this.#directory.run(async () => (this.size === size ? this.handle.prepareAppend?.(chunks) : undefined));
  }

  writeAt(position: number, bytes: Uint8Array): void {
    this.#changing(position).writeAt(position, bytes);
  }

  truncate(size: number): void {
    this.#changing(size).truncate(size);
  }

  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return this.#directory.run(() => this.handle.read(position, length, into));
  }

  readNow(position: number, length: number): Uint8Array {
    return this.handle.readNow(position, length);
  }

  sync(): Promise<void> {
    return this.#directory.run(() => this.handle.sync());
  }

  close(): Promise<void> {
    return this.#directory.run(() => {
      this.#directory.files.delete(this);
      return this.handle.close();
    });
  }

  #changing(position: number): DiskFile {
    if (this.name !== undefined) this.#directory.onChange?.(this.name, position);
    return this.handle;
  }
}
