import { binarySearch } from '@naru/runtime';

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
    const at = binarySearch(items.length, (index) => this.#precedes(item, items[index] as Item));
    if (items.length >= this.#countMax) {
      this.droppedCount++;
      if (at === items.length) return;
      items.pop();
    }
    items.splice(at, 0, item);
  }
}
