import { hashText } from './seeded-random.ts';

/**
 * A hash of all events in order. Two runs with the same seed must have the same hash. If the hashes differ, something
 * other than the seed has affected the run, such as a real clock, an iteration order or a thread.
 */
export class Trace {
  #low = 0x811c9dc5 | 0;
  #high = 0x6b43a9b5 | 0;
  readonly #linesMax: number;
  readonly #lines: string[] = [];

  /** `linesMax`: number of trace lines to keep for reading. */
  constructor(linesMax: number) {
    this.#linesMax = linesMax;
  }

  add(timeMs: number, line: string): void {
    this.mix(hashText(line));
    if (this.#linesMax === 0) return;
    this.#lines.push(`${timeMs.toFixed(3)} ${line}`);
    if (this.#lines.length >= 2 * this.#linesMax) this.#lines.splice(0, this.#linesMax);
  }

  mix(value: number): void {
    this.#low = Math.imul(this.#low ^ value, 0x01000193);
    this.#high = Math.imul(this.#high ^ (value + 0x9e3779b9), 0x85ebca6b);
    this.#high ^= this.#high >>> 13;
  }

  get hash(): string {
    return hex(this.#high) + hex(this.#low);
  }

  /** The last lines, oldest first. */
  get lines(): readonly string[] {
    return this.#lines.slice(-this.#linesMax);
  }
}

function hex(value: number): string {
  return (value >>> 0).toString(16).padStart(8, '0');
}
