/** Values that take effect when a position, such as an offset, reaches theirs. Each supersedes the earlier ones. */
export class Milestones<T> {
  /** The value of the last milestone that was reached. */
  value: T;
  readonly #aheadMax: number;
  readonly #ahead: { readonly position: number; readonly value: T }[] = [];

  /** Beyond `aheadMax`, a new milestone replaces the last one, which delays a value but never advances one. */
  constructor(initial: T, aheadMax: number) {
    this.value = initial;
    this.#aheadMax = aheadMax;
  }

  add(position: number, value: T): void {
    const ahead = this.#ahead;
    while (ahead.length >= this.#aheadMax || (ahead.length > 0 && ahead.at(-1)!.position >= position)) ahead.pop();
    ahead.push({ position, value });
  }

  reach(position: number): T {
    while (this.#ahead.length > 0 && this.#ahead[0]!.position <= position) this.value = this.#ahead.shift()!.value;
    return this.value;
  }
}
