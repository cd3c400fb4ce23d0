import {
  type Disk,
  DiskError,
  type DiskFile,
  type DiskLocation,
  type DiskLock,
  type DiskStat,
  lockName,
} from '../disk.ts';
import { inputOutputError, type SimulatedDisk } from './disk.ts';
import { FileContent } from './file-content.ts';
import { nameOf, namesOf, parentOf } from './paths.ts';
import type { SimulatedProcess } from './process.ts';
import { simulatedReserve } from './space.ts';

export const hungPollMs = 100;

/** Faults of file descriptors; they can be changed at any time. */
export interface DescriptorFaults {
  /** While the process has this many files open, every call that needs a descriptor fails with `too-many-files`. */
  openFilesMax: number;
  /**
   * The worst case of a kernel: when the last descriptor of a file is closed, the write-back of its unsynced writes
   * fails, and no later sync reports it.
   */
  losesWritesOfClosedFiles: boolean;
}

/**
 * The disk of a machine as its process uses it. Calls change the page cache immediately and in order, and only their
 * results are delayed. A crash in between leaves a change whose caller never received the result.
 */
export class ProcessDisk implements Disk {
  readonly #disk: SimulatedDisk;
  readonly #process: SimulatedProcess;
  readonly #locks = new Set<string>();
  readonly #faults: DescriptorFaults;
  readonly #handleCounts = new WeakMap<FileContent, number>();
  #openCount = 0;

  constructor(disk: SimulatedDisk, process: SimulatedProcess, faults: DescriptorFaults) {
    this.#faults = faults;
    this.#disk = disk;
    this.#process = process;
  }

  open(path: string, options?: { readonly create?: boolean }): Promise<DiskFile> {
    return this.#operation(() => this.openNow(path, options));
  }

  openNow(path: string, options?: { readonly create?: boolean }): DiskFile {
    this.#checkDescriptor('open', path);
    const entry = this.#disk.tree.find(path);
    if (entry?.kind === 'directory') throw new DiskError('io', path, `cannot open ${path}: it is a directory`);
    if (entry) return this.#file(path, entry.content);
    if (!options?.create) throw this.#notFound('open', path);
    this.#disk.tree.checkSpaceForName(path);
    return this.#file(path, this.#process.alive ? this.#disk.tree.createFile(path) : new FileContent(0));
  }

  async makeDirectory(path: string): Promise<void> {
    this.#checkDescriptor('create', path);
    this.#disk.tree.checkSpaceForName(path);
    if (this.#process.alive) this.#disk.tree.makeDirectory(path);
    await this.#process.wait(this.#disk.syncMs());
    while (this.#disk.hasFault(path, 'hung')) await this.#process.wait(hungPollMs);
    this.#disk.tree.syncNamesTo(path);
  }

  list(path: string): Promise<string[]> {
    return this.#operation(() => {
      this.#checkDescriptor('list', path);
      return this.#disk.tree.directoryAt(path).names.list();
    });
  }

  stat(path: string): Promise<DiskStat | undefined> {
    return this.#operation(() => {
      this.#disk.checkVolume('stat', path);
      const entry = this.#disk.tree.find(path);
      if (entry === undefined) return undefined;
      if (entry.kind === 'directory') return { kind: 'directory', size: 0, modifiedMs: 0 };
      return { kind: 'file', size: entry.content.cached.length, modifiedMs: entry.content.modifiedMs };
    });
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.#operation(() => {
      this.#checkDescriptor('read', path);
      const entry = this.#disk.tree.find(path);
      if (entry?.kind !== 'file') throw this.#notFound('read', path);
      this.#disk.checkReadable(path);
      return entry.content.cached.read(0, entry.content.cached.length);
    });
  }

  async replaceFile(path: string, content: Uint8Array): Promise<void> {
    const temporary = `${parentOf(path)}/${nameOf(path)}.tmp`;
    const file = await this.open(temporary, { create: true });
    try {
      file.truncate(0);
      file.append([content]);
      await file.sync();
    } finally {
      file.closeNow?.();
    }
    await this.rename(temporary, path);
    await this.syncDirectory(parentOf(path));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#operation(() => {
      this.#disk.checkVolume('rename', from);
      if (this.#process.alive) this.#disk.tree.rename(from, to);
    });
  }

  /** Removes name by name, like a file system: a crash can leave a part of the directory. */
  async remove(path: string): Promise<void> {
    const entry = this.#disk.tree.find(path);
    if (entry?.kind === 'directory') {
      for (const name of entry.names.list()) await this.remove(`${path}/${name}`);
    }
    await this.#operation(() => {
      this.#disk.checkVolume('remove', path);
      if (this.#process.alive && this.#disk.tree.find(path)) this.#disk.tree.unlink(path);
    });
  }

  async syncDirectory(path: string): Promise<void> {
    this.#checkDescriptor('sync', path);
    const { names } = this.#disk.tree.directoryAt(path);
    const { changeCount } = names;
    await this.#process.wait(this.#disk.syncMs());
    while (this.#disk.hasFault(path, 'hung')) await this.#process.wait(hungPollMs);
    if (this.#disk.takeSyncFault(path)) throw inputOutputError('sync', path);
    names.syncTo(changeCount);
  }

  async freeBytes(path: string): Promise<number> {
    if (this.#disk.tree.find(path) === undefined) throw this.#notFound('stat', path);
    return this.#disk.hasFault(path, 'full') ? 0 : this.#disk.tree.freeBytes;
  }

  async totalBytes(path: string): Promise<number> {
    if (this.#disk.tree.find(path) === undefined) throw this.#notFound('stat', path);
    return this.#disk.tree.totalBytes;
  }

  async locate(path: string): Promise<DiskLocation> {
    const realPath = `/${namesOf(path).join('/')}`;
    const mountPoint = this.#disk.hasFault(path, 'unmounted') ? '/' : `/${namesOf(path)[0]}`;
    return { realPath, mountPoint, identity: realPath };
  }

  lock(directory: string): Promise<DiskLock> {
    return this.#operation(() => {
      this.#disk.tree.directoryAt(directory);
      const lockKey = `${parentOf(directory)}/${nameOf(directory)}`;
      if (this.#locks.has(lockKey)) {
        throw new DiskError('locked', directory, `cannot lock ${directory}: another process uses it`);
      }
      this.#locks.add(lockKey);
      if (this.#process.alive) this.#disk.tree.makeDirectory(`${lockKey}/${lockName}`);
      const { tree } = this.#disk;
      return {
        reserve:
          tree.space &&
          simulatedReserve(tree, `/${namesOf(directory).join('/')}/${lockName}`, () => this.#process.alive),
        release: async () => {
          this.#locks.delete(lockKey);
        },
      };
    });
  }

  /** Runs the operation immediately and returns its outcome later. */
  async #operation<Result>(run: () => Result): Promise<Result> {
    const outcome = attempt(run);
    await this.#process.wait(this.#disk.operationMs());
    if (outcome.ok) return outcome.value;
    throw outcome.error;
  }

  #file(path: string, content: FileContent): DiskFile {
    this.#countHandle(content, 1);
    return new SimulatedFile(path, content, this.#disk, this.#process, () => this.#countHandle(content, -1));
  }

  #countHandle(content: FileContent, change: 1 | -1): void {
    const count = (this.#handleCounts.get(content) ?? 0) + change;
    this.#handleCounts.set(content, count);
    this.#openCount += change;
    if (count === 0 && this.#faults.losesWritesOfClosedFiles && this.#process.alive) {
      content.forgetTo(content.changeCount);
    }
  }

  #checkDescriptor(action: string, path: string): void {
    this.#disk.checkVolume(action, path);
    if (this.#openCount < this.#faults.openFilesMax) return;
    throw new DiskError('too-many-files', path, `cannot ${action} ${path}: too many open files`);
  }

  #notFound(action: string, path: string): DiskError {
    return new DiskError('not-found', path, `cannot ${action} ${path}: no such file or directory`);
  }
}

type Outcome<Result> = { readonly ok: true; readonly value: Result } | { readonly ok: false; readonly error: unknown };

function attempt<Result>(run: () => Result): Outcome<Result> {
  try {
    return { ok: true, value: run() };
  } catch (error) {
    return { ok: false, error };
  }
}

class SimulatedFile implements DiskFile {
  readonly path: string;
  readonly #content: FileContent;
  readonly #disk: SimulatedDisk;
  readonly #process: SimulatedProcess;
  readonly #onClosed: () => void;
  #closed = false;
  #failure: DiskError | undefined;
  /** The code of a killed process runs until its next wait. A loop that appends up to a size must still end. */
  #ignoredBytes = 0;

  constructor(
    path: string,
    content: FileContent,
    disk: SimulatedDisk,
    process: SimulatedProcess,
    onClosed: () => void,
  ) {
    this.path = path;
    this.#onClosed = onClosed;
    this.#content = content;
    this.#disk = disk;
    this.#process = process;
  }

  get identity(): unknown {
    return this.#content;
  }

  get size(): number {
    return this.#content.cached.length + this.#ignoredBytes;
  }

  append(chunks: readonly Uint8Array[]): void {
    if (!this.#mayWrite('append to')) {
      for (const { length } of chunks) this.#ignoredBytes += length;
      return;
    }
    const start = this.size;
    try {
      for (const chunk of chunks) this.#write(this.size, chunk);
    } catch (error) {
      this.#disk.tree.resize(this.#content, start);
      throw error;
    }
  }

  /** Only takes time, in which other appends and faults can occur. */
  async prepareAppend(): Promise<void> {
    await this.#process.wait(this.#disk.operationMs());
  }

  writeAt(position: number, bytes: Uint8Array): void {
    if (this.#mayWrite('write')) this.#write(position, bytes);
  }

  #write(position: number, bytes: Uint8Array): void {
    if (position + bytes.length > this.size && this.#disk.hasFault(this.path, 'full')) {
      throw new DiskError('full', this.path, `cannot write ${this.path}: no space left on the device`);
    }
    this.#disk.tree.write(this.path, this.#content, position, bytes);
  }

  async read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    this.#checkOpen('read');
    await this.#process.wait(this.#disk.operationMs());
    this.#disk.checkReadable(this.path);
    const bytes = this.#content.cached.read(position, length);
    const bad = this.#disk.badSectors.get(this.#content);
    if (bad !== undefined && bad.position >= position && bad.position < position + bytes.length) {
      if (bad.effect === 'fails') throw inputOutputError('read', this.path);
      await new Promise(() => {});
    }
    into?.set(bytes);
    return into?.subarray(0, bytes.length) ?? bytes;
  }

  readNow(position: number, length: number): Uint8Array {
    this.#checkOpen('read');
    this.#disk.checkReadable(this.path);
    return this.#content.cached.read(position, length);
  }

  truncate(size: number): void {
    if (this.#mayWrite('truncate')) this.#disk.tree.resize(this.#content, size);
  }

  async sync(): Promise<void> {
    this.#mayWrite('sync');
    const { changeCount } = this.#content;
    await this.#process.wait(this.#disk.syncMs());
    while (this.#disk.hasFault(this.path, 'hung')) await this.#process.wait(hungPollMs);
    if (this.#disk.takeSyncFault(this.path)) {
      this.#content.forgetTo(changeCount);
      this.#failure ??= inputOutputError('sync', this.path);
    }
    if (this.#failure) throw this.#failure;
    this.#content.syncTo(changeCount);
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.closeNow();
    await this.#process.wait(this.#disk.operationMs());
  }

  closeNow(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#onClosed();
  }

  #checkOpen(action: string): void {
    if (this.#closed) throw new DiskError('closed', this.path, `cannot ${action} ${this.path}: it is closed`);
  }

  /** False if the process has exited (see `SimulatedProcess`). */
  #mayWrite(action: string): boolean {
    this.#checkOpen(action);
    this.#disk.checkVolume(action, this.path);
    if (this.#failure) throw this.#failure;
    return this.#process.alive;
  }
}
