import { link, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';

/** LevelDB's lock and message files; they contain no data. */
const ignored = new Set(['LOCK', 'LOG', 'LOG.old']);
/** Names the manifest, which names all other files. */
const root = 'CURRENT';

/**
 * Preserves the original files of a LevelDB as links in an adjacent directory. Opening a LevelDB rewrites it: its log
 * becomes a table, and unreferenced files are deleted. If the content is then rejected, the original files must be
 * restored, so that an operator can replace a damaged file.
 */
export class OriginalFiles {
  readonly #path: string;
  readonly #kept: string;
  readonly #names: readonly string[];

  private constructor(path: string, kept: string, names: readonly string[]) {
    this.#path = path;
    this.#kept = kept;
    this.#names = names;
  }

  /** Returns undefined on a file system without links. In that case the files cannot be restored. */
  static async keep(path: string): Promise<OriginalFiles | undefined> {
    const kept = `${path}.before`;
    // Left by a process that was killed before its first write.
    await rm(kept, { recursive: true, force: true });
    const names = (await readdir(path)).filter((name) => !ignored.has(name));
    if (names.length === 0) return undefined;
    try {
      await mkdir(kept);
      for (const name of names) await link(join(path, name), join(kept, name));
      return new OriginalFiles(path, kept, names);
    } catch {
      await rm(kept, { recursive: true, force: true });
      return undefined;
    }
  }

  /**
   * Restores all files. The store must be closed. A crash at any point leaves a complete store, because CURRENT is
   * restored after the files that it refers to.
   */
  async restore(): Promise<void> {
    // Another process tried to open the store meanwhile and removed the links as leftovers.
    const kept = await readdir(this.#kept).catch(() => []);
    if (kept.length < this.#names.length) return this.drop();
    const others = this.#names.filter((name) => name !== root);
    for (const name of [...others, ...this.#names.filter((each) => each === root)]) {
      await rename(join(this.#kept, name), join(this.#path, name));
    }
    for (const name of await readdir(this.#path)) {
      if (!this.#names.includes(name) && !ignored.has(name)) await rm(join(this.#path, name), { force: true });
    }
    await this.drop();
  }

  /** Removes the links. Called when the store is about to change. */
  async drop(): Promise<void> {
    await rm(this.#kept, { recursive: true, force: true });
  }
}
