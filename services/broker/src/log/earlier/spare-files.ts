import { type Disk, isDiskError } from '@naru/runtime';

/** Makes room on a full disk without a reserve, which early releases leave, by removing files that nothing needs. */
export class SpareFiles {
  readonly #disk: Disk;
  readonly #groups: Iterator<readonly string[], undefined>;

  /** The first groups of paths are removed first. */
  constructor(disk: Disk, groups: readonly (readonly string[])[]) {
    this.#disk = disk;
    this.#groups = groups.filter((paths) => paths.length > 0).values();
  }

  /** Repeats a step that lacks space, until it succeeds or nothing is left to remove. */
  async cover(step: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        return await step();
      } catch (error) {
        const paths = isDiskError(error, 'full') ? this.#groups.next().value : undefined;
        if (paths === undefined) throw error;
        for (const path of paths) await this.#disk.remove(path);
      }
    }
  }
}
