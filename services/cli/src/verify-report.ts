import type { Findings } from '@naru/connect/verify';
import { Progress } from './progress.ts';

/** Without a terminal, progress is a line at this interval. */
const logIntervalMs = 5_000;
const remarksMax = 100;

/** Ends a comparison that has found enough differences. */
export class LimitReached extends Error {}

/** Prints the findings of `naru verify` as they arise. */
export class VerifyReport implements Findings {
  differences = 0;
  readonly #unit: string;
  readonly #differencesMax: number;
  #omissions = 0;
  #remarks = 0;
  #progress: Progress | undefined;
  #logAtMs = 0;

  constructor(unit: string, differencesMax: number) {
    this.#unit = unit;
    this.#differencesMax = differencesMax;
  }

  /** The beginning of the last line, and the exit status. */
  get result(): { readonly summary: string; readonly status: number } {
    if (this.differences > 0) return { summary: `Differences: ${this.differences}`, status: 1 };
    if (this.#omissions > 0) return { summary: 'Incomplete: only the compared part is known to be equal', status: 2 };
    return { summary: 'No differences', status: 0 };
  }

  difference(text: string): void {
    // Other partitions are still being compared when the limit is reached.
    if (this.differences === this.#differencesMax) throw new LimitReached();
    this.print(`difference: ${text}`);
    if (++this.differences === this.#differencesMax) throw new LimitReached();
  }

  omission(text: string): void {
    this.#omissions++;
    this.print(`not compared: ${text}`);
  }

  remark(text: string): void {
    if (this.#remarks < remarksMax) this.print(`note: ${text}`);
    if (this.#remarks++ === remarksMax) this.print('note: further notes are not shown');
  }

  progress(count: number, total?: number): void {
    this.#progress ??= new Progress(this.#unit, total);
    this.#progress.add(count);
    if (process.stderr.isTTY || performance.now() < this.#logAtMs) return;
    this.#logAtMs = performance.now() + logIntervalMs;
    process.stderr.write(`read ${this.#progress.count}${total === undefined ? '' : ` of ${total}`} ${this.#unit}\n`);
  }

  print(line: string): void {
    this.close();
    process.stdout.write(`${line}\n`);
  }

  close(): void {
    this.#progress?.close();
  }
}
