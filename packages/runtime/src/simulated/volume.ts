import type { FileTree } from './file-tree.ts';

/** A top-level directory of a simulated disk, as a file system with its own faults. Faults survive a restart. */
export class SimulatedVolume {
  readonly #path: string;
  readonly #tree: () => FileTree;
  /** @internal */
  readonly faults = new Set<'failed' | 'full' | 'hung' | 'unmounted'>();

  /** @internal */
  constructor(path: string, tree: () => FileTree) {
    this.#path = path;
    this.#tree = tree;
  }

  /** Every call fails with an input/output error. */
  fail(): void {
    this.faults.add('failed');
  }

  /** Writes that extend a file fail. */
  fill(): void {
    this.faults.add('full');
  }

  /** No sync completes. */
  hang(): void {
    this.faults.add('hung');
  }

  /** Leaves an empty mount point, as `umount --lazy` does. Open files remain usable. */
  unmount(): void {
    if (this.faults.has('unmounted')) return;
    this.faults.add('unmounted');
    this.#rename(this.#path, this.#detachedPath);
  }

  /** Ends all faults. Anything that was written to the empty mount point disappears. */
  heal(): void {
    if (this.faults.has('unmounted')) this.#attach(this.#detachedPath);
    this.faults.clear();
  }

  /** Mounts a new, empty file system. */
  replace(): void {
    this.heal();
    this.#attach(this.#detachedPath);
  }

  /** Exchanges the mount points of two mounted volumes. */
  swapWith(other: SimulatedVolume): void {
    this.#rename(this.#path, this.#detachedPath);
    this.#rename(other.#path, this.#path);
    other.#attach(this.#detachedPath);
  }

  get #detachedPath(): string {
    return `/unmounted-${this.#path.slice(1)}`;
  }

  #attach(from: string): void {
    this.#rename(from, this.#path);
    this.#tree().unlink(from);
    this.#tree().syncNamesTo(from);
  }

  /** Replaces `to`, and leaves an empty directory at `from`. */
  #rename(from: string, to: string): void {
    const tree = this.#tree();
    tree.makeDirectory(from);
    tree.unlink(to);
    tree.rename(from, to);
    tree.makeDirectory(from);
    tree.syncNamesTo(from);
  }
}
