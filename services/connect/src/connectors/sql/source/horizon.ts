import type { OpenTransaction } from './open-transactions.ts';

/** An id or a time as the database returns it. */
export type Key = string | number;

interface Sighting {
  readonly key: Key;
  readonly atMs: number;
  /** The transactions that it waits for. They are known when the statements that were running have ended. */
  ids?: ReadonlySet<string>;
}

export interface Patience {
  /** How long each key is held at least. */
  readonly delayMs: number;
  /** How old a key is at least when it is seen. Younger statements have later keys. */
  readonly ageMs: number;
  /** After this time, a key no longer waits for transactions. */
  readonly timeoutMs: number | undefined;
}

const sightingsMax = 100;

/**
 * Finds the highest key that is safe to read. The database assigns keys in ascending order, so an uncommitted row with
 * a lower key than a visible row belongs to a transaction that was open when the visible row was seen. The visible
 * row's key is safe once all those transactions have ended.
 */
export class Horizon {
  /** The key that the last call has released, if any. */
  key: Key | undefined;
  /** What the oldest held key waits for, and for how long. */
  wait: { readonly name: string; readonly ms: number } | undefined;
  readonly #patience: Patience;
  readonly #sightings: Sighting[] = [];

  constructor(patience: Patience) {
    this.#patience = patience;
  }

  get isHolding(): boolean {
    return this.#sightings.length > 0;
  }

  /** `top` is the highest unread key, which was seen before `nowMs`. `open` must have been listed after `nowMs`. */
  advance(top: Key | undefined, open: readonly OpenTransaction[], nowMs: number): void {
    const sightings = this.#sightings;
    const { delayMs, ageMs, timeoutMs = Number.POSITIVE_INFINITY } = this.#patience;
    if (top === undefined) sightings.length = 0;
    else if (top !== sightings.at(-1)?.key) sightings.splice(sightingsMax - 1, 1, { key: top, atMs: nowMs });
    const statements = open.filter(({ statementMs }) => statementMs !== undefined);
    const transactions = open.filter(({ statementMs }) => statementMs === undefined);
    const obstacles = sightings.map((sighting) => {
      const running = statements.find(({ statementMs = 0 }) => statementMs > nowMs - sighting.atMs + ageMs);
      if (!running) sighting.ids ??= new Set(transactions.map(({ id }) => id));
      return sighting.ids ? transactions.find(({ id }) => sighting.ids?.has(id)) : running;
    });
    const last = sightings.findLastIndex(({ atMs }, i) => nowMs - atMs >= delayMs + (obstacles[i] ? timeoutMs : 0));
    this.key = sightings.splice(0, last + 1).at(-1)?.key;
    const obstacle = obstacles[last + 1];
    this.wait = obstacle && { name: obstacle.name, ms: nowMs - sightings[0]!.atMs };
  }
}
