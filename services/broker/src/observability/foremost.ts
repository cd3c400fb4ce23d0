/** Keeps the first items of an order in a fixed amount of memory. Among equal items, the earlier ones stay. */
export class Foremost<Item> {
  readonly items: Item[] = [];
  droppedCount = 0;
  readonly #countMax: number;
  readonly #precedes: (one: Item, other: Item) => boolean;

  constructor(countMax: number, precedes: (one: Item, other: Item) => boolean) {
    this.#countMax = countMax;
    this.#precedes = precedes;
  }

  add(item: Item): void {
    const { items } = this;
    let low = 0;
    for (let high = items.length; low < high; ) {
      const middle = (low + high) >> 1;
      if (this.#precedes(item, items[middle] as Item)) high = middle;
      else low = middle + 1;
    }
    if (items.length >= this.#countMax) {
      this.droppedCount++;
      if (low === items.length) return;
      items.pop();
    }
    items.splice(low, 0, item);
  }
}
