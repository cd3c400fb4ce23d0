/** Records with the same time are ordered by their offsets in the internal topic, which are unique. */
export interface Position {
  readonly dueMs: number;
  readonly offset: number;
}

const blockLengthMax = 512;

function compare(a: Position, b: Position): number {
  return a.dueMs - b.dueMs || a.offset - b.offset;
}

/** A sorted list in blocks. Unlike a heap, it can be read in pages, and unlike a tree, it has no node for each item. */
export class DueOrder<Item extends Position> {
  size = 0;
  /** No block is empty. */
  readonly #blocks: Item[][] = [];

  get first(): Item | undefined {
    return this.#blocks[0]?.[0];
  }

  add(item: Item): void {
    const [at, index] = this.#after(item);
    const block = this.#blocks[at];
    this.size++;
    if (block === undefined) return void this.#blocks.push([item]);
    block.splice(index, 0, item);
    const half = blockLengthMax / 2;
    if (block.length > blockLengthMax) this.#blocks.splice(at, 1, block.slice(0, half), block.slice(half));
  }

  /** The item must be in the list. */
  delete(item: Item): void {
    const [at, index] = this.#after(item);
    const block = this.#blocks[at] as Item[];
    this.size--;
    if (index === 1) block.shift();
    else block.splice(index - 1, 1);
    if (block.length === 0) this.#blocks.splice(at, 1);
  }

  /** The list must not change during the iteration. */
  *after(position?: Position): Generator<Item> {
    for (let [at, index] = position ? this.#after(position) : [0, 0]; at < this.#blocks.length; at++, index = 0) {
      for (const block = this.#blocks[at] as Item[]; index < block.length; index++) yield block[index] as Item;
    }
  }

  countUpTo(dueMs: number): number {
    const [at, index] = this.#after({ dueMs, offset: Number.POSITIVE_INFINITY });
    return this.#blocks.slice(0, at).reduce((count, { length }) => count + length, index);
  }

  /** The block and the index that follow the last item up to `position`. */
  #after(position: Position): [number, number] {
    const at = Math.max(0, countWhile(this.#blocks, (block) => compare(block[0] as Item, position) <= 0) - 1);
    return [at, countWhile(this.#blocks[at] ?? [], (item) => compare(item, position) <= 0)];
  }
}

function countWhile<Item>(items: readonly Item[], holds: (item: Item) => boolean): number {
  let low = 0;
  for (let high = items.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (holds(items[middle] as Item)) low = middle + 1;
    else high = middle;
  }
  return low;
}
