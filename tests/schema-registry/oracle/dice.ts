import { SeededRandom } from '@naru/runtime/simulated';

/** Seeded choices for the generators of schemas. */
export class Dice extends SeededRandom {
  pick<T>(choices: readonly T[]): T {
    return choices[this.nextInt(choices.length)]!;
  }

  shuffled<T>(items: readonly T[]): T[] {
    const left = [...items];
    return items.flatMap(() => left.splice(this.nextInt(left.length), 1));
  }

  /** Returns from one to `max` different items. */
  some<T>(items: readonly T[], max: number): T[] {
    return this.shuffled(items).slice(0, 1 + this.nextInt(max));
  }
}

/** Half of these are members of every JavaScript object, or have another special meaning. */
export const fieldNames =
  'a b c snake_case camelCase value length constructor valueOf toString hasOwnProperty toJSON'.split(' ');
