import { SeededRandom } from '@naru/runtime/simulated';

/** Steps by the name of their feature. A step is false if it is not possible. */
export type Steps<T> = Readonly<Record<string, false | (() => T)>>;

/** The random choices of one seed. Named choices are its *features*. */
export class Draws {
  readonly seed: number;
  readonly features: Set<string> = new Set();
  readonly #random: SeededRandom;
  readonly #without: readonly string[];

  /** `without` lists features that are left out, which helps to find the cause of a difference. */
  constructor(seed: number, without: readonly string[]) {
    this.seed = seed;
    this.#random = new SeededRandom(`history ${seed}`);
    this.#without = without;
  }

  has(...features: readonly string[]): boolean {
    return features.some((feature) => this.features.has(feature));
  }

  draw(feature: string, probability: number): boolean {
    if (this.chance(probability) && !this.#without.includes(feature)) this.features.add(feature);
    return this.has(feature);
  }

  choose<T>(steps: Steps<T>): T | undefined {
    const possible = Object.entries(steps).filter(([name, step]) => step && !this.#without.includes(name));
    const [name, step] = this.pick(possible) ?? [];
    if (!name || !step) return undefined;
    this.features.add(name);
    return step();
  }

  chance(probability: number): boolean {
    return this.#random.chance(probability);
  }

  below(limit: number): number {
    return this.#random.nextInt(Math.max(1, limit));
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }
}
