import type { Timers } from '@naru/runtime';

/** About a millisecond of sending. */
const bytesBetweenPauses = 512 * 1024;

/**
 * Makes a loop of sends yield to the event loop periodically. Each transaction begins with an empty buffer. Without
 * pauses, the brokers would be idle until the loop has filled the buffer, and the application would be idle while the
 * commit drains it.
 */
export class SendPauses {
  readonly #timers: Timers;
  #bytes = 0;
  #current: Promise<void> | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Resolves in the next turn; undefined when no pause is due. */
  get current(): Promise<void> | undefined {
    return this.#current;
  }

  count(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < bytesBetweenPauses) return;
    this.#bytes = 0;
    this.#current ??= new Promise((resolve) => {
      this.#timers.nextTurn(() => {
        this.#current = undefined;
        resolve();
      });
    });
  }
}
