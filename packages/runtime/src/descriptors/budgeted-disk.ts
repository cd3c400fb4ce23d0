import { posix } from 'node:path';
import type { Disk, DiskFile } from '../disk.ts';
import type { FileShare } from './file-share.ts';
import { type FileHome, ReopeningFile } from './reopening-file.ts';

/** Wraps a disk so that any number of open files and concurrent calls use only the descriptors of the share. */
export function budgetedDisk(disk: Disk, share: FileShare): Disk {
  const files = new OpenFiles();
  const home: FileHome = { disk, share, onClosed: (file) => files.delete(file) };
  const adopt = (handle: DiskFile, isCounted: boolean): DiskFile => {
    const file = new ReopeningFile(home, handle, normalized(handle.path), isCounted);
    files.add(file);
    share.balance();
    return file;
  };
  const withDescriptor = async <Result>(call: () => Promise<Result>): Promise<Result> => {
    const result = await share.take(call);
    share.release();
    return result;
  };
  const unlinking = (path: string, call: () => Promise<void>): Promise<void> => {
    for (const file of files.at(path)) file.pin();
    return call();
  };
  return {
    open: (path, options) => share.take(async () => adopt(await disk.open(path, options), true)),
    openNow: (path, options) => {
      const handle = share.openNow(() => disk.openNow(path, options));
      return adopt(handle, share.takeNow());
    },
    makeDirectory: (path) => withDescriptor(() => disk.makeDirectory(path)),
    list: (path) => withDescriptor(() => disk.list(path)),
    stat: (path) => disk.stat(path),
    readFile: (path) => withDescriptor(() => disk.readFile(path)),
    replaceFile: (path, content) => withDescriptor(() => unlinking(path, () => disk.replaceFile(path, content))),
    rename: (from, to) => unlinking(to, () => files.renaming(from, to, () => disk.rename(from, to))),
    remove: (path) => withDescriptor(() => unlinking(path, () => disk.remove(path))),
    syncDirectory: (path) => withDescriptor(() => disk.syncDirectory(path)),
    freeBytes: (path) => disk.freeBytes(path),
    totalBytes: (path) => disk.totalBytes(path),
    lock: (directory) => disk.lock(directory),
    ...(disk.locate && { locate: disk.locate.bind(disk) }),
    threadsCount: disk.threadsCount,
  };
}

/** Indexes open files by path and by each ancestor directory, and tracks their renames. */
class OpenFiles {
  readonly #byPath = new Map<string, Set<ReopeningFile>>();
  readonly #all = new Set<ReopeningFile>();

  at(path: string): readonly ReopeningFile[] {
    return [...(this.#byPath.get(normalized(path)) ?? [])];
  }

  add(file: ReopeningFile): void {
    this.#all.add(file);
    for (const path of file.names.flatMap(withParents)) {
      this.#byPath.set(path, (this.#byPath.get(path) ?? new Set<ReopeningFile>()).add(file));
    }
  }

  /** False if the file is not open. */
  delete(file: ReopeningFile): boolean {
    for (const path of file.names.flatMap(withParents)) {
      const files = this.#byPath.get(path);
      if (files?.delete(file) && files.size === 0) this.#byPath.delete(path);
    }
    return this.#all.delete(file);
  }

  /** While `rename` runs, a file has both names, because a synchronous call cannot wait for the outcome. */
  async renaming(from: string, to: string, rename: () => Promise<void>): Promise<void> {
    const [source, target] = [normalized(from), normalized(to)];
    const moved = (name: string): string =>
      name === source || name.startsWith(`${source}/`) ? target + name.slice(source.length) : name;
    const files = this.at(source);
    for (const file of files) this.#setNames(file, [...file.names, ...file.names.map(moved)]);
    await rename();
    for (const file of files) this.#setNames(file, file.names.map(moved));
  }

  #setNames(file: ReopeningFile, names: readonly string[]): void {
    const isOpen = this.delete(file);
    file.names = [...new Set(names)];
    if (isOpen) this.add(file);
  }
}

function normalized(path: string): string {
  return posix.normalize(path).replace(/(?<=.)\/$/, '');
}

function withParents(name: string): string[] {
  const paths = [name];
  for (let end = name.lastIndexOf('/'); end > 0; end = name.lastIndexOf('/', end - 1)) paths.push(name.slice(0, end));
  return paths;
}
