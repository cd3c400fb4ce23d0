/** The place of a record in the merged order of its partition. */
export interface Rank {
  readonly time: number;
  readonly offset: number;
}

export function byRank(a: Rank, b: Rank): number {
  return a.time - b.time || a.offset - b.offset;
}

/** A binary heap whose first item has the lowest rank. */
export class RankHeap<T extends Rank> {
  /** Any sorted array is a valid value. */
  items: T[] = [];

  push(item: T): void {
    const { items } = this;
    let index = items.length;
    while (index > 0) {
      const parent = (index - 1) >>> 1;
      if (byRank(items[parent]!, item) <= 0) break;
      items[index] = items[parent]!;
      index = parent;
    }
    items[index] = item;
  }

  removeFirst(): void {
    const { items } = this;
    const last = items.pop();
    if (last === undefined || items.length === 0) return;
    let index = 0;
    for (let child = 1; child < items.length; child = 2 * index + 1) {
      if (child + 1 < items.length && byRank(items[child + 1]!, items[child]!) < 0) child++;
      if (byRank(last, items[child]!) <= 0) break;
      items[index] = items[child]!;
      index = child;
    }
    items[index] = last;
  }
}
