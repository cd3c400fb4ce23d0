/** One record of the contract suite. */
export interface Item {
  /** Counts from 0 in the order of writing. */
  readonly id: number;
  readonly key: string;
  readonly text: string;
}

/** What the suite needs to know about an item that has arrived. */
export type Arrival = Pick<Item, 'id' | 'key'>;

/** What a connector's page promises. */
export interface Promised {
  /** Whether a record may arrive more than once after a crash. */
  readonly duplicates: 'allowed' | 'none';
  /** `latest` is for a target that keeps only the last value of each key. The default is `all`. */
  readonly keeps?: 'all' | 'latest';
}

/** Every even item repeats the key of the item that is this far before it. Every odd item has a key of its own. */
const keyCycle = 100;

function keyOf(id: number): string {
  return id % 2 === 0 ? `shared-${id % keyCycle}` : `own-${id}`;
}

/** Returns the items from `start` up to, but not including, `end`. */
export function items(start: number, end: number): Item[] {
  return Array.from({ length: end - start }, (_, i) => ({ id: start + i, key: keyOf(start + i), text: `größe ${i}` }));
}

/** Checks the items that arrive, in the order of their arrival. It throws at the first violation. */
export class Arrivals {
  readonly #promised: Promised;
  readonly #seen: Uint8Array;
  readonly #lastOfKey = new Map<string, number>();
  /** The number of different items. */
  distinct = 0;

  constructor(total: number, promised: Promised) {
    this.#seen = new Uint8Array(total);
    this.#promised = promised;
  }

  add({ id, key }: Arrival): void {
    if (typeof id !== 'number' || this.#seen[id] === undefined || key !== keyOf(id))
      throw new Error(`record ${JSON.stringify({ id, key })} was never written`);
    if (this.#seen[id] === 1 && this.#promised.duplicates === 'none') throw new Error(`record ${id} is duplicated`);
    const previous = id - keyCycle;
    if (this.#promised.keeps !== 'latest' && id % 2 === 0 && this.#seen[previous] === 0)
      throw new Error(`record ${previous} is missing or out of order: record ${id} of the same key arrived first`);
    if (this.#seen[id] === 0) this.distinct++;
    this.#seen[id] = 1;
    this.#lastOfKey.set(key, id);
  }

  /** Throws if an item is missing, or if a key does not end with its latest item. */
  checkComplete(): void {
    const total = this.#seen.length;
    for (let id = 0; id < total; id++) {
      const isLatest = id % 2 === 1 || id + keyCycle >= total;
      if (this.#seen[id] === 0 && (isLatest || this.#promised.keeps !== 'latest'))
        throw new Error(`record ${id} is missing; ${this.distinct} different records of ${total} arrived`);
      const last = this.#lastOfKey.get(keyOf(id));
      if (isLatest && last !== id) throw new Error(`key ${keyOf(id)} ends with record ${last} instead of ${id}`);
    }
  }
}
