import { longWorkOf, type Runtime } from '@naru/runtime';

/** The console shares the broker's event loop, and yields after working for this long. */
const sliceMs = 1;
/** The size of the matches at which a request returns. */
const keptBytesMax = 4 * 1_048_576;

/** The time and memory that one request may use. */
export class Budget {
  scanned = 0;
  scannedBytes = 0;
  keptBytes = 0;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #signal: AbortSignal;
  readonly #endMs: number;
  #sliceEndMs = 0;
  #isLate = false;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, timeMs: number, signal: AbortSignal) {
    this.#runtime = runtime;
    this.#signal = signal;
    this.#endMs = runtime.clock.monotonicMs() + timeMs;
  }

  get isSpent(): boolean {
    return this.#isLate || this.keptBytes >= keptBytesMax;
  }

  get mustYield(): boolean {
    return this.#runtime.clock.monotonicMs() >= this.#sliceEndMs;
  }

  /** Lets the broker serve its clients. Throws if the user has stopped the request. */
  async yield(): Promise<void> {
    await longWorkOf(this.#runtime).next();
    this.#signal.throwIfAborted();
    this.#sliceEndMs = this.#runtime.clock.monotonicMs() + sliceMs;
    this.#isLate = this.#sliceEndMs >= this.#endMs;
  }
}
