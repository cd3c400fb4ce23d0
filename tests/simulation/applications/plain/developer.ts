import type { Program } from '../program.ts';

/** The mistakes that a program may make, each with what its error must say about the fix. */
export const fixes = {
  'a reader reads ahead': /acknowledgementMode: 'explicit'/,
  'a function returns from its loop': /acknowledge\(record\)/,
  'a handler is a generator': /make it an async function/,
  'subscribe is called twice': /subscribe.*one call|one call.*subscribe|subscribe\(\[/,
  'an option of run is invalid': /concurrency|retry/,
  'onDeserializationError returns nothing': /onDeserializationError.*'skip'/,
  'a value is undefined': /value: null|return null/,
  'send has the option of schedule': /schedule/,
  'an option of Streams is misnamed': /timestampExtractor.*timestamp/,
} as const;

export type Mistake = keyof typeof fixes;

/** An error of the application's own work. */
export class Outage extends Error {}

/** Makes mistakes, and corrects one only when an error names its fix. */
export class Developer {
  readonly #program: Program;
  readonly #mistakes = new Map<Mistake, 'made' | 'corrected'>();

  constructor(program: Program) {
    this.#program = program;
  }

  mayMake(mistake: Mistake, probability = 1): void {
    if (this.#program.chance(probability) && this.#program.choose(mistake)) this.#mistakes.set(mistake, 'made');
  }

  makes(mistake: Mistake): boolean {
    return this.#mistakes.get(mistake) === 'made';
  }

  /** Call this where a mistake has had its effect without an error. */
  checkNoticed(mistake: Mistake): void {
    this.#program.check(!this.makes(mistake), 'a recognized mistake is an error', mistake);
  }

  /** Returns whether the program has been corrected, and must be started again. */
  read(error: unknown): boolean {
    const chain = causesOf(error);
    this.#program.note('the program fails with', ...chain);
    if (chain.some((one) => one instanceof Outage)) return false;
    // Concurrent handlers may report a mistake that has just been corrected.
    const named = [...this.#mistakes.keys()].filter((mistake) => fixes[mistake].test(chain.join('\n')));
    const mistake = named.find((one) => this.makes(one));
    if (mistake !== undefined) this.#mistakes.set(mistake, 'corrected');
    if (named.length > 0) return mistake !== undefined;
    // The SDK cannot tell a loop that keeps failing from one that returns.
    const isExplained = fixes['a function returns from its loop'].test(`${error}`);
    this.#program.check(isExplained, 'an error names the fix of a mistake', error);
    return false;
  }
}

function causesOf(error: unknown): unknown[] {
  return error instanceof Error && error.cause !== undefined ? [error, ...causesOf(error.cause)] : [error];
}
