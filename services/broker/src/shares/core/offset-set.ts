import { binarySearch } from '@naru/runtime';
import type { Span } from './ranges.ts';

export const blockOffsets = 256;

export function blockOf(offset: number): number {
  return Math.floor(offset / blockOffsets);
}

interface Block {
  readonly index: number;
  /** The lowest bit of the first byte stands for the first offset. */
  readonly bits: Uint8Array;
  count: number;
}

/** A sorted set of offsets. Its memory depends on the blocks that contain them, and not on the gaps within a block. */
export class OffsetSet {
  size = 0;
  /** Infinite if the set is empty. */
  first = Number.POSITIVE_INFINITY;
  /** In ascending order, and never empty. */
  readonly blocks: Block[] = [];
  /** The result of the last search, which the next one usually repeats. */
  #position = 0;

  has(offset: number): boolean {
    const block = this.#find(offset);
    return block !== undefined && hasBit(block.bits, offset);
  }

  add(offset: number): void {
    let block = this.#find(offset);
    if (block === undefined) {
      block = { index: blockOf(offset), bits: new Uint8Array(blockOffsets / 8), count: 0 };
      this.blocks.splice(this.#position, 0, block);
    } else if (hasBit(block.bits, offset)) return;
    flipBit(block.bits, offset);
    block.count++;
    this.size++;
    this.first = Math.min(this.first, offset);
  }

  delete(offset: number): void {
    const block = this.#find(offset);
    if (block === undefined || !hasBit(block.bits, offset)) return;
    flipBit(block.bits, offset);
    this.size--;
    if (--block.count === 0) this.blocks.splice(this.#position, 1);
    if (offset === this.first) this.first = this.next(offset);
  }

  /** The first member at or after `offset`, or infinity. */
  next(offset: number): number {
    this.#find(offset);
    for (let position = this.#position; position < this.blocks.length; position++) {
      const { index, bits } = this.blocks[position] as Block;
      for (let at = Math.max(offset, index * blockOffsets); at < (index + 1) * blockOffsets; at++) {
        if (hasBit(bits, at)) return at;
      }
    }
    return Number.POSITIVE_INFINITY;
  }

  /** The number of consecutive members from `offset` on, up to `countMax`. */
  runAt(offset: number, countMax: number): number {
    let count = 0;
    while (count < countMax && this.has(offset + count)) count++;
    return count;
  }

  /** The consecutive members within a span. */
  runsIn({ firstOffset, lastOffset }: Span): Span[] {
    const runs: Span[] = [];
    for (let offset = this.next(firstOffset); offset <= lastOffset; ) {
      const end = offset + this.runAt(offset, lastOffset + 1 - offset);
      runs.push({ firstOffset: offset, lastOffset: end - 1 });
      offset = this.next(end);
    }
    return runs;
  }

  copy(): OffsetSet {
    const blocks = this.blocks.map((block) => ({ ...block, bits: block.bits.slice() }));
    return Object.assign(new OffsetSet(), { size: this.size, first: this.first, blocks });
  }

  #find(offset: number): Block | undefined {
    const { blocks } = this;
    const index = blockOf(offset);
    if (blocks[this.#position]?.index === index) return blocks[this.#position];
    this.#position = binarySearch(blocks.length, (i) => (blocks[i] as Block).index >= index);
    return blocks[this.#position]?.index === index ? blocks[this.#position] : undefined;
  }
}

/** The bitwise operators keep the low 32 bits of any offset. */
export function byteOf(offset: number): number {
  return (offset & (blockOffsets - 1)) >> 3;
}

export function hasBit(bits: Uint8Array, offset: number): boolean {
  return ((bits[byteOf(offset)] as number) & (1 << (offset & 7))) !== 0;
}

export function flipBit(bits: Uint8Array, offset: number): void {
  bits[byteOf(offset)] = (bits[byteOf(offset)] as number) ^ (1 << (offset & 7));
}
