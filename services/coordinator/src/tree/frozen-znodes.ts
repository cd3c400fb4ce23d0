import type { Znode } from './znode.ts';

/** What the tree tells before it modifies a znode. */
export interface ChangeObserver {
  beforeChange(znode: Znode): void;
}

/**
 * Znodes as they were at one zxid, which can be read while commands continue to change the tree. It holds a reference
 * to each znode, and a copy only of those that change. Deleted znodes remain in it. The reader must release it.
 */
export class FrozenZnodes<Copy> implements ChangeObserver {
  readonly #znodes: readonly Znode[];
  readonly #copyOf: (znode: Znode) => Copy;
  readonly #observers: Set<ChangeObserver>;
  readonly #before = new WeakMap<Znode, Copy>();

  constructor(znodes: readonly Znode[], copyOf: (znode: Znode) => Copy, observers: Set<ChangeObserver>) {
    this.#znodes = znodes;
    this.#copyOf = copyOf;
    this.#observers = observers.add(this);
  }

  get length(): number {
    return this.#znodes.length;
  }

  at(index: number): Copy {
    const znode = this.#znodes[index] as Znode;
    return this.#before.get(znode) ?? this.#copyOf(znode);
  }

  beforeChange(znode: Znode): void {
    if (!this.#before.has(znode)) this.#before.set(znode, this.#copyOf(znode));
  }

  release(): void {
    this.#observers.delete(this);
  }
}
