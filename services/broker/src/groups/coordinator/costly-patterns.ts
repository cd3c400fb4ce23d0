import { Slots } from '@naru/runtime';
import type { Workers } from '@naru/runtime/workers';
import type { PatternMatches } from '../server-assigned/pattern-matches.ts';
import { matchTopicsTask } from './match-topics-task.ts';

const topicsPerTask = 50;
const checkedMax = 16;

/** Compiles and matches large patterns on a worker thread. Its methods reject with `WorkerError`. */
export class CostlyPatterns {
  readonly #workers: Workers;
  /** One pattern at a time leaves room in the lane for compaction, and is compiled only once. */
  readonly #slots = new Slots(1);
  /** The members of a group have the same pattern, and join at the same time. */
  readonly #checked = new Map<string, Promise<boolean>>();

  constructor(workers: Workers) {
    this.#workers = workers;
  }

  isValid(source: string): Promise<boolean> {
    const known = this.#checked.get(source);
    if (known !== undefined) return known;
    if (this.#checked.size >= checkedMax) this.#checked.clear();
    const checked = this.#slots.run(() => this.#workers.run(matchTopicsTask, { source, topics: [] })).then(Boolean);
    this.#checked.set(source, checked);
    checked.catch(() => this.#checked.delete(source));
    return checked;
  }

  update(pattern: PatternMatches): Promise<void> {
    return this.#slots.run(async () => {
      const { untested, finish } = pattern.beginUpdate();
      finish(await this.#match(pattern.source, untested));
    });
  }

  /** Returns the names that match a valid pattern. */
  filter(source: string, names: readonly string[]): Promise<string[]> {
    return this.#slots.run(() => this.#match(source, names));
  }

  async #match(source: string, names: readonly string[]): Promise<string[]> {
    const found: string[] = [];
    for (let from = 0; from < names.length; from += topicsPerTask) {
      const input = { source, topics: names.slice(from, from + topicsPerTask), sizeMax: Number.POSITIVE_INFINITY };
      found.push(...((await this.#workers.run(matchTopicsTask, input)) ?? []));
    }
    return found;
  }
}
