import type { Disk } from '@naru/runtime';
import { segmentName } from './segment/segment.ts';

/** An empty marker file, specific to Naru, whose name contains the log start offset. */
export const logStartSuffix = '.logstart';

const nothing = new Uint8Array(0);

/**
 * The log start offset, stored in a file name like the base offsets of segments. File contents can be corrupted
 * silently, and a wrong log start offset deletes records on this replica and, if it is the leader, on every replica
 * (row 64).
 *
 * If there are several marker files, the largest offset applies. A move writes the new file before it removes the old
 * file, so either the old or the new log start offset is in effect after a crash.
 */
export class LogStartMark {
  readonly #disk: Disk;
  readonly #directory: string;
  #offsets: number[];

  private constructor(disk: Disk, directory: string, offsets: number[]) {
    this.#disk = disk;
    this.#directory = directory;
    this.#offsets = offsets;
  }

  static among(names: readonly string[], disk: Disk, directory: string): LogStartMark {
    const offsets = names.map(offsetOf).filter((offset) => offset !== undefined);
    return new LogStartMark(disk, directory, offsets);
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
    if (!this.#offsets.includes(offset)) await this.#disk.replaceFile(this.#path(offset), nothing);
    const former = this.#offsets.filter((each) => each !== offset);
    this.#offsets = [offset, ...former];
    for (const each of former) await this.#disk.remove(this.#path(each));
    // A smaller marker that reappears after a crash has no effect. A larger marker would take effect, so its removal
    // must be durable.
    if (former.some((each) => each > offset)) await this.#disk.syncDirectory(this.#directory);
    this.#offsets = [offset];
  }

  /**
   * Advances the log start offset when the disk has no space even for an empty file, by renaming a file that is about
   * to be deleted. Durable when it resolves. Throws `DiskError`.
   */
  async moveByRenaming(offset: number, spareFile: string): Promise<void> {
    if (offset === this.offset || (await this.#disk.stat(spareFile)) === undefined) return;
    await this.#disk.rename(spareFile, this.#path(offset));
    await this.#disk.syncDirectory(this.#directory);
    this.#offsets.push(offset);
  }

  #path(offset: number): string {
    return `${this.#directory}/${segmentName(offset)}${logStartSuffix}`;
  }
}

function offsetOf(fileName: string): number | undefined {
  const match = /^(\d{20})\.logstart$/.exec(fileName);
  const offset = match === null ? undefined : Number(match[1]);
  return offset !== undefined && Number.isSafeInteger(offset) ? offset : undefined;
}
