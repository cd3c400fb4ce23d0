import type { Change, Zxid } from './command.ts';
import { isWithin, parentOf } from './path.ts';

/** Receives the changes of a path. */
export interface Watcher {
  readonly path: string;
  /** Also receives the changes of everything below `path`. */
  readonly recursive: boolean;
  /**
   * Called with all covered changes of one zxid. The call is made inside `apply`, before any response can reveal the
   * changes.
   */
  onChanges(changes: readonly Change[], zxid: Zxid): void;
}

export function covers(watcher: Pick<Watcher, 'path' | 'recursive'>, path: string): boolean {
  return watcher.recursive ? isWithin(path, watcher.path) : path === watcher.path;
}

/** Finds the watchers of a changed path: those of the path itself, and recursive ones of its ancestors. */
export class WatchIndex {
  readonly #single = new Map<string, Set<Watcher>>();
  readonly #recursive = new Map<string, Set<Watcher>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(watcher: Watcher): void {
    const index = watcher.recursive ? this.#recursive : this.#single;
    let watchers = index.get(watcher.path);
    if (watchers === undefined) {
      watchers = new Set();
      index.set(watcher.path, watchers);
    }
    if (watchers.has(watcher)) return;
    watchers.add(watcher);
    this.#size += 1;
  }

  remove(watcher: Watcher): void {
    const index = watcher.recursive ? this.#recursive : this.#single;
    const watchers = index.get(watcher.path);
    if (!watchers?.delete(watcher)) return;
    this.#size -= 1;
    if (watchers.size === 0) index.delete(watcher.path);
  }

  /** Notifies each watcher once, with all changes that it covers, in order. */
  dispatch(zxid: Zxid, changes: readonly Change[]): void {
    if (this.#size === 0) return;
    const changesOf = new Map<Watcher, Change[]>();
    for (const change of changes) {
      for (const watcher of this.#watchersOf(change.path)) {
        const covered = changesOf.get(watcher);
        if (covered === undefined) changesOf.set(watcher, [change]);
        else covered.push(change);
      }
    }
    for (const [watcher, covered] of changesOf) watcher.onChanges(covered, zxid);
  }

  *#watchersOf(path: string): Iterable<Watcher> {
    yield* this.#single.get(path) ?? [];
    if (this.#recursive.size === 0) return;
    for (let ancestor = path; ; ancestor = parentOf(ancestor)) {
      yield* this.#recursive.get(ancestor) ?? [];
      if (ancestor === '/') return;
    }
  }
}
