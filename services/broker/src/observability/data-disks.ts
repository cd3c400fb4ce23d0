import { Distribution } from '@naru/observability';
import { type Disk, type Runtime, type Timer, untilNextTick } from '@naru/runtime';
import { DirectoryGuard, isWithin } from '../log/directories/directory-guard.ts';
import { WatchedDisk } from './watched-disk.ts';

const tickMs = 250;

/** The disks of the data directories. `disk` passes each call to the directory that contains its path. */
export class DataDisks {
  readonly disk: Disk;
  /** How long the syncs of files took, in milliseconds. */
  readonly syncMs = new Distribution();
  readonly all: readonly WatchedDisk[];
  /** Empty if there is one directory, because its failure stops the broker. */
  readonly guards: readonly DirectoryGuard[];
  #timer: Timer | undefined;

  /** `timeoutMs` returns how long a directory may hang before it goes offline. */
  constructor({ disk, clock, timers }: Runtime, paths: readonly string[], timeoutMs: () => number) {
    this.guards = paths.length === 1 ? [] : paths.map((path) => new DirectoryGuard(disk, path));
    this.all = paths.map((path, i) => new WatchedDisk(this.guards[i] ?? disk, clock, path, this.syncMs));
    this.disk = paths.length === 1 ? (this.all[0] as WatchedDisk).disk : this.#routed(disk);
    const tick = (): void => {
      this.#tick(timeoutMs());
      this.#timer = timers.after(untilNextTick(clock, tickMs), tick);
    };
    if (this.guards.length > 0) tick();
  }

  get online(): readonly WatchedDisk[] {
    return this.all.filter((_, i) => this.guards[i]?.failure === undefined);
  }

  /** The free space of the fullest directory. */
  get freeBytes(): number {
    return Math.min(...this.online.map((disk) => disk.freeBytes));
  }

  of(path: string): WatchedDisk | undefined {
    return this.all.find(({ directory }) => isWithin(path, directory));
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** If all disks hang, the fault is probably in a shared part, and the broker waits for its end. */
  #tick(timeoutMs: number): void {
    const online = this.guards.filter(({ failure }) => failure === undefined);
    for (const guard of online) guard.tick(tickMs);
    if (!online.some(({ stalledMs }) => stalledMs <= tickMs)) return;
    for (const guard of online) {
      if (guard.stalledMs > timeoutMs) guard.fail(`its disk has not responded for ${timeoutMs} ms`);
    }
  }

  #routed(other: Disk): Disk {
    const at = (path: string): Disk => this.of(path)?.disk ?? other;
    const locate = other.locate?.bind(other);
    return {
      open: (path, options) => at(path).open(path, options),
      openNow: (path, options) => at(path).openNow(path, options),
      makeDirectory: (path) => at(path).makeDirectory(path),
      list: (path) => at(path).list(path),
      stat: (path) => at(path).stat(path),
      readFile: (path) => at(path).readFile(path),
      replaceFile: (path, content) => at(path).replaceFile(path, content),
      rename: (from, to) => at(from).rename(from, to),
      remove: (path) => at(path).remove(path),
      syncDirectory: (path) => at(path).syncDirectory(path),
      freeBytes: (path) => at(path).freeBytes(path),
      totalBytes: (path) => at(path).totalBytes(path),
      lock: (path) => at(path).lock(path),
      ...(locate && {
        locate: (path) => this.guards.find((guard) => guard.path === path)?.run(() => locate(path)) ?? locate(path),
      }),
    };
  }
}
