import { Distribution } from '@naru/observability';
import { type Disk, type Runtime, type Timer, untilNextTick } from '@naru/runtime';
import { DirectoryGuard, isWithin } from './directory-guard.ts';
import { type DiskMonitor, tickMs } from './disk-monitor.ts';
import type { BudgetedDisk, SpaceRules } from './space-budget.ts';

export interface StallLimits {
  /** How long a directory may hang before it goes offline. */
  directoryMs(): number;
  /** How long a read may hang on a disk that responds to other calls. */
  readonly readMs: number;
  /** Whether the file belongs to a log whose records another broker can serve. */
  hasOtherCopy(path: string): boolean;
}

/** The disks of the data directories. `disk` passes each call to the directory that contains its path. */
export class DataDisks {
  readonly disk: Disk;
  /** How long the syncs of files took, in milliseconds. */
  readonly syncMs = new Distribution();
  readonly all: readonly DiskMonitor[];
  /** The directories that can go offline. Empty if there is one directory, because its failure stops the broker. */
  readonly guards: readonly DirectoryGuard[];
  readonly #directories: readonly DirectoryGuard[];
  #timer: Timer | undefined;

  constructor({ disk, clock, timers }: Runtime, paths: readonly string[], limits: StallLimits, space: SpaceRules) {
    const isOneOfSeveral = paths.length > 1;
    this.#directories = paths.map(
      (path) => new DirectoryGuard({ disk, clock, syncMs: this.syncMs, isOneOfSeveral, space }, path),
    );
    this.guards = isOneOfSeveral ? this.#directories : [];
    this.all = this.#directories.map(({ monitor }) => monitor);
    this.disk = isOneOfSeveral ? this.#routed(disk) : (this.#directories[0] as Disk);
    const tick = (): void => {
      this.#tick(limits);
      this.#timer = timers.after(untilNextTick(clock, tickMs), tick);
    };
    tick();
  }

  get online(): readonly DiskMonitor[] {
    return this.all.filter((_, i) => this.guards[i]?.failure === undefined);
  }

  /** The free space of the fullest directory. */
  get freeBytes(): number {
    return Math.min(...this.online.map((disk) => disk.freeBytes));
  }

  of(path: string): DiskMonitor | undefined {
    return this.all.find(({ directory }) => isWithin(path, directory));
  }

  close(): void {
    this.#timer?.cancel();
  }

  #tick(limits: StallLimits): void {
    const online = this.#directories.filter(({ failure }) => failure === undefined);
    for (const guard of online) {
      guard.tick();
      const read = guard.monitor.oldest('read');
      if (read === undefined || read.overdueMs < limits.readMs / 2) continue;
      const isAlone = guard.monitor.overdueMs('sync') <= 0;
      if (read.overdueMs >= limits.readMs && isAlone && limits.hasOtherCopy(read.path)) guard.abandonReads(read.path);
      else guard.monitor.probe();
    }
    // If all disks hang, the fault is probably in a shared part, and the broker waits for its end.
    if (!online.some(({ monitor }) => monitor.overdueMs() <= 0)) return;
    const timeoutMs = limits.directoryMs();
    for (const guard of online) {
      if (guard.monitor.overdueMs() >= timeoutMs) guard.fail(`its disk has not responded for ${timeoutMs} ms`);
    }
  }

  #routed(other: Disk): BudgetedDisk {
    const at = (path: string): Disk => this.guards.find((guard) => isWithin(path, guard.path)) ?? other;
    const locate = other.locate?.bind(other);
    return {
      threadsCount: other.threadsCount,
      budgetAt: (path) => this.of(path)?.budget,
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
