import type { Disk } from '@naru/runtime';
import { MarkerFiles, offsetBefore } from './files/marker-files.ts';
import { segmentName } from './segment/segment.ts';

/** An empty marker file, specific to Naru, whose name contains the log start offset. */
export const logStartSuffix = '.logstart';

/**
 * The log start offset, stored in a file name like the base offsets of segments. File contents can be corrupted
 * silently, and a wrong log start offset deletes records on this replica and, if it is the leader, on every replica
 * (row 64).
 *
 * If there are several marker files, the largest offset applies. A move writes the new file before it removes the old
 * file, so either the old or the new log start offset is in effect after a crash.
 */
export class LogStartMark extends MarkerFiles {
  #offsets: number[];

  constructor(names: readonly string[], disk: Disk, directory: string) {
    super(disk, directory);
    this.#offsets = names.flatMap((name) => offsetBefore(logStartSuffix, name) ?? []);
  }

  get offsets(): readonly number[] {
    return this.#offsets;
  }

  /** Undefined when no record was ever deleted, or when an earlier release without markers wrote the directory. */
  get offset(): number | undefined {
    return this.#offsets.length === 0 ? undefined : Math.max(...this.#offsets);
  }

  /** Durable when it resolves. Throws `DiskError`. */
  async move(offset: number): Promise<void> {
    if (offset === this.offset) return;
    if (!this.#offsets.includes(offset)) await this.createDurably(nameOf(offset));
    const former = this.#offsets.filter((each) => each !== offset);
    this.#offsets = [offset, ...former];
    await this.removeAll(former.map(nameOf));
    // A smaller marker that reappears after a crash has no effect. A larger marker would take effect, so its removal
    // must be durable.
    if (former.some((each) => each > offset)) await this.disk.syncDirectory(this.directory);
    this.#offsets = [offset];
  }

  /**
   * Advances the log start offset when the disk has no space even for an empty file, by renaming a file that is about
   * to be deleted. Durable when it resolves. Throws `DiskError`.
   */
  async moveByRenaming(offset: number, spareFile: string): Promise<void> {
    if (offset === this.offset || (await this.disk.stat(spareFile)) === undefined) return;
    await this.disk.rename(spareFile, this.pathOf(nameOf(offset)));
    await this.disk.syncDirectory(this.directory);
    this.#offsets.push(offset);
  }
}

function nameOf(offset: number): string {
  return segmentName(offset) + logStartSuffix;
}
