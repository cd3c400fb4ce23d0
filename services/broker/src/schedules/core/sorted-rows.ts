import { binarySearch } from '@naru/runtime';

/** The first two numbers of a row are its key. */
export type Key = readonly [number, number, ...number[]];

interface Block {
  readonly numbers: Float64Array;
  /** The number of rows, which is never 0. */
  length: number;
}

const blockRows = 128;

/**
 * Rows of numbers, in the order of their unique keys. They are kept in blocks outside the JavaScript heap, because
 * every full garbage collection would otherwise visit each row.
 */
export class SortedRows<Row extends Key> {
  size = 0;
  readonly #width: number;
  readonly #blocks: Block[] = [];

  constructor(width: Row['length']) {
    this.#width = width;
  }

  get(key: Key): Row | undefined {
    const [at, index] = this.#after(key);
    const block = this.#blocks[at];
    return block && index > 0 && this.#compare(block, index - 1, key) === 0 ? this.#row(block, index - 1) : undefined;
  }

  /** The key must be new. */
  add(row: Row): void {
    const width = this.#width;
    let [at, index] = this.#after(row);
    let block = this.#blocks[at];
    if (block === undefined || block.length === blockRows) {
      const upper: Block = { numbers: new Float64Array(blockRows * width), length: 0 };
      this.#blocks.splice(at + 1, 0, upper);
      if (block !== undefined) this.#move(block, blockRows / 2, upper);
      if (block === undefined || index > block.length) [block, index] = [upper, index - upper.length];
    }
    block.numbers.copyWithin((index + 1) * width, index * width, block.length++ * width).set(row, index * width);
    this.size++;
  }

  /** Returns the removed row. */
  delete(key: Key): Row | undefined {
    const [at, index] = this.#after(key);
    const block = this.#blocks[at];
    if (block === undefined || index === 0 || this.#compare(block, index - 1, key) !== 0) return undefined;
    const row = this.#row(block, index - 1);
    block.numbers.copyWithin((index - 1) * this.#width, index * this.#width, block.length-- * this.#width);
    this.size--;
    if (block.length === 0) this.#blocks.splice(at, 1);
    this.#joinIfSparse(at);
    if (at > 0) this.#joinIfSparse(at - 1);
    return row;
  }

  /** The rows must not change during the iteration. */
  *after(key?: Key): Generator<Row> {
    for (let [at, index] = key ? this.#after(key) : [0, 0]; at < this.#blocks.length; at++, index = 0) {
      for (const block = this.#blocks[at] as Block; index < block.length; index++) yield this.#row(block, index);
    }
  }

  countUpTo(key: Key): number {
    const [at, index] = this.#after(key);
    return this.#blocks.slice(0, at).reduce((count, { length }) => count + length, index);
  }

  #joinIfSparse(at: number): void {
    const [lower, upper] = [this.#blocks[at], this.#blocks[at + 1]];
    if (lower === undefined || upper === undefined || lower.length + upper.length > 0.75 * blockRows) return;
    this.#move(upper, 0, lower);
    this.#blocks.splice(at + 1, 1);
  }

  /** Appends the rows from `index` on to another block. */
  #move(from: Block, index: number, to: Block): void {
    to.numbers.set(from.numbers.subarray(index * this.#width, from.length * this.#width), to.length * this.#width);
    to.length += from.length - index;
    from.length = index;
  }

  #row({ numbers }: Block, index: number): Row {
    const row: number[] = [];
    for (let i = 0; i < this.#width; i++) row.push(numbers[index * this.#width + i] as number);
    return row as unknown as Row;
  }

  #compare({ numbers }: Block, index: number, key: Key): number {
    return (numbers[index * this.#width] as number) - key[0] || (numbers[index * this.#width + 1] as number) - key[1];
  }

  /** The block and the index that follow the last row up to `key`. */
  #after(key: Key): [number, number] {
    const blocks = this.#blocks;
    const at = Math.max(0, binarySearch(blocks.length, (i) => this.#compare(blocks[i] as Block, 0, key) > 0) - 1);
    return [at, binarySearch(blocks[at]?.length ?? 0, (i) => this.#compare(blocks[at] as Block, i, key) > 0)];
  }
}
