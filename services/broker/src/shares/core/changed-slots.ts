import type { shareState } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { blockOf, blockOffsets, type OffsetSet } from './offset-set.ts';
import type { Range, RangeList, Span } from './ranges.ts';
import { withWaitingJobs } from './stored-bitmaps.ts';
import { encodeRange } from './stored-ranges.ts';

const slotsCount = 64;

/** Tracks the slots in which the stored state of a share partition differs from the leader's (row 87). */
export class ChangedSlots {
  /**
   * The next offset to store. The offsets above it are in their first delivery, which a new leader repeats anyway. A
   * member that accepts its records in order therefore changes no slot.
   */
  nextOffset: number;
  isEmpty = true;
  readonly #changed = new Set<number>();
  #storedNextOffset: number;

  constructor(nextOffset: number) {
    this.nextOffset = nextOffset;
    this.#storedNextOffset = nextOffset;
  }

  add({ firstOffset, lastOffset }: Span): void {
    this.isEmpty = false;
    this.#mark(firstOffset, Math.min(lastOffset + 1, this.#storedNextOffset));
    this.nextOffset = Math.max(this.nextOffset, lastOffset + 1);
  }

  rewind(nextOffset: number): void {
    this.isEmpty = false;
    this.nextOffset = this.#storedNextOffset = nextOffset;
  }

  #mark(offset: number, end: number): void {
    const count = offset < end ? Math.min(blockOf(end - 1) - blockOf(offset) + 1, slotsCount) : 0;
    for (let i = 0; i < count; i++) this.#changed.add(slotOf(offset + i * blockOffsets));
  }

  /** Returns the changed slots, and treats them as stored from now on. */
  take(all: RangeList, waiting: OffsetSet | undefined): shareState.ShareSlot[] {
    for (const range of all.overlapping({ firstOffset: this.#storedNextOffset, lastOffset: this.nextOffset })) {
      this.#mark(Math.max(range.firstOffset, this.#storedNextOffset), Math.min(range.lastOffset + 1, this.nextOffset));
    }
    for (let offset = waiting?.next(this.#storedNextOffset); offset !== undefined && offset < this.nextOffset; ) {
      this.#changed.add(slotOf(offset));
      offset = waiting?.next((blockOf(offset) + 1) * blockOffsets);
    }
    this.#storedNextOffset = this.nextOffset;
    this.isEmpty = true;
    if (this.#changed.size === 0) return [];
    const slots = [...this.#changed].map((index): shareState.ShareSlot => ({ index, ranges: [] }));
    const byIndex = new Array<shareState.ShareRange[] | undefined>(slotsCount);
    for (const slot of slots) byIndex[slot.index] = slot.ranges;
    for (const range of all.items) {
      const end = Math.min(range.lastOffset + 1, this.nextOffset);
      for (let offset = range.firstOffset; offset < end; ) {
        const next = Math.min(end, (blockOf(offset) + 1) * blockOffsets);
        const stored = byIndex[slotOf(offset)];
        if (stored !== undefined) append(stored, range, offset, next - 1);
        offset = next;
      }
    }
    this.#changed.clear();
    if (!waiting?.size) return slots;
    const stored = waiting.blocks.filter(
      ({ index }) => index * blockOffsets < this.nextOffset && byIndex[index % slotsCount],
    );
    const blocks = groupBy(stored, ({ index }) => index % slotsCount);
    for (const slot of slots) slot.ranges = withWaitingJobs(slot.ranges, blocks.get(slot.index) ?? [], this.nextOffset);
    return slots;
  }
}

function slotOf(offset: number): number {
  return blockOf(offset) & (slotsCount - 1);
}

function append(stored: shareState.ShareRange[], range: Range, firstOffset: number, lastOffset: number): void {
  const next = encodeRange(range, firstOffset, lastOffset);
  const last = stored.at(-1);
  const hasSameCounts = last?.deliveryCount === next.deliveryCount && last.failureCount === next.failureCount;
  const isAlike = hasSameCounts && last.state === next.state && last.dueMs === next.dueMs;
  if (isAlike && last.lastOffset + 1 === firstOffset) last.lastOffset = lastOffset;
  else stored.push(next);
}
