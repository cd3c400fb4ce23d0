/** Keeps the newest of any number of items in a fixed amount of memory. Among equal times, the first ones stay. */
export class Newest<Item> {
  /** The newest first. */
  readonly entries: { readonly timeMs: number; readonly item: Item }[] = [];
  hasDropped = false;
  readonly #countMax: number;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  add(timeMs: number, item: Item): void {
    const { entries } = this;
    let low = 0;
    for (let high = entries.length; low < high; ) {
      const middle = (low + high) >> 1;
      if ((entries[middle]?.timeMs ?? 0) >= timeMs) low = middle + 1;
      else high = middle;
    }
    if (entries.length === this.#countMax) {
      this.hasDropped = true;
      if (low === entries.length) return;
      entries.pop();
    }
    entries.splice(low, 0, { timeMs, item });
  }
}
