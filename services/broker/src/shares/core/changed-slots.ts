import type { shareState } from '@naru/rpc';
import type { Range, Span } from './ranges.ts';

const blockOffsets = 256;
const slotsCount = 64;

/** Tracks the slots in which the stored state of a share partition differs from the leader's. */
export class ChangedSlots {
  /**
   * The next offset to store. The offsets above it are in their first delivery, which a new leader repeats anyway. A
   * member that accepts its records in order therefore changes no slot.
   */
  nextOffset: number;
  readonly #changed = new Set<number>();
  readonly #stored: Set<number>;

  constructor(nextOffset: number, slots: readonly shareState.ShareSlot[]) {
    this.nextOffset = nextOffset;
    this.#stored = new Set(slots.map(({ index }) => index));
  }

  get isEmpty(): boolean {
    return this.#changed.size === 0;
  }

  add({ firstOffset, lastOffset }: Span): void {
    const first = blockOf(Math.min(firstOffset, this.nextOffset));
    const count = Math.min(blockOf(lastOffset) - first + 1, slotsCount);
    for (let i = 0; i < count; i++) this.#changed.add((first + i) % slotsCount);
    this.nextOffset = Math.max(this.nextOffset, lastOffset + 1);
  }

  /** Returns the changed slots, and treats them as stored from now on. `ranges` are in the order of their offsets. */
  take(ranges: readonly Range[]): shareState.ShareSlot[] {
    const slots = [...this.#changed].map((index): shareState.ShareSlot => ({ index, ranges: [] }));
    const byIndex = new Array<shareState.ShareRange[] | undefined>(slotsCount);
    for (const slot of slots) byIndex[slot.index] = slot.ranges;
    for (const range of ranges) {
      const end = Math.min(range.lastOffset + 1, this.nextOffset);
      for (let offset = range.firstOffset; offset < end; ) {
        const next = Math.min(end, (blockOf(offset) + 1) * blockOffsets);
        const stored = byIndex[blockOf(offset) % slotsCount];
        if (stored !== undefined) append(stored, range, offset, next - 1);
        offset = next;
      }
    }
    this.#changed.clear();
    for (const slot of slots) if (slot.ranges.length > 0) this.#stored.add(slot.index);
    return slots.filter((slot) => slot.ranges.length > 0 || this.#stored.delete(slot.index));
  }
}

function blockOf(offset: number): number {
  return Math.floor(offset / blockOffsets);
}

function append(stored: shareState.ShareRange[], range: Range, firstOffset: number, lastOffset: number): void {
  const { deliveryCount, state, dueMs } = range;
  const last = stored.at(-1);
  const isAlike = last?.deliveryCount === deliveryCount && last.state === state && last.dueMs === dueMs;
  if (isAlike && last.lastOffset + 1 === firstOffset) last.lastOffset = lastOffset;
  else stored.push({ firstOffset, lastOffset, deliveryCount, state, dueMs });
}
