import type { shareState } from '@naru/rpc';
import { blockOf, blockOffsets, byteOf, flipBit, hasBit, type OffsetSet } from './offset-set.ts';

type Stored = shareState.ShareRange;

/**
 * Adds the waiting jobs of a slot to its ranges. All jobs without a history share bitmaps, so the size of a write does
 * not depend on how the keys alternate. No two ranges overlap.
 */
export function withWaitingJobs(ranges: readonly Stored[], blocks: OffsetSet['blocks'], nextOffset: number): Stored[] {
  const stored: Stored[] = [];
  const byBlock = new Map<number, { bits: Uint8Array; failed: Stored[] }>();
  for (const { index, bits, count } of blocks) {
    if (count < blockOffsets) byBlock.set(index, { bits: bits.slice(), failed: [] });
    else stored.push(withoutHistory(index * blockOffsets, Math.min((index + 1) * blockOffsets, nextOffset) - 1));
  }
  for (const range of ranges) {
    const index = blockOf(range.firstOffset);
    const block = byBlock.get(index) ?? { bits: new Uint8Array(blockOffsets / 8), failed: [] };
    byBlock.set(index, block);
    if (range.deliveryCount + range.state + range.dueMs > 0) block.failed.push(range);
    else for (let offset = range.firstOffset; offset <= range.lastOffset; offset++) flipBit(block.bits, offset);
  }
  for (const [index, { bits, failed }] of byBlock) {
    let offset = index * blockOffsets;
    for (const range of failed) {
      stored.push(...between(bits, offset, range.firstOffset), range);
      offset = range.lastOffset + 1;
    }
    stored.push(...between(bits, offset, Math.min((index + 1) * blockOffsets, nextOffset)));
  }
  return stored.sort((a, b) => a.firstOffset - b.firstOffset);
}

function between(bits: Uint8Array, start: number, end: number): Stored[] {
  let [firstOffset, lastOffset] = [start, end - 1];
  while (firstOffset <= lastOffset && !hasBit(bits, firstOffset)) firstOffset++;
  if (firstOffset > lastOffset) return [];
  while (!hasBit(bits, lastOffset)) lastOffset--;
  return [withoutHistory(firstOffset, lastOffset, bits.slice(byteOf(firstOffset), byteOf(lastOffset) + 1))];
}

function withoutHistory(firstOffset: number, lastOffset: number, unfinished?: Uint8Array): Stored {
  return { firstOffset, lastOffset, deliveryCount: 0, state: 0, dueMs: 0, unfinished };
}
