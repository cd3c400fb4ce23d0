/**
 * Measures how long a server's connection has had no calls and streams. It counts the ticks of the keepalive, so it
 * needs no timer of its own, and pings do not keep the connection open.
 */
export class IdleTimeout {
  readonly #tickMs: number;
  /** 0 disables the timeout. */
  readonly #idleMsMax: number;
  #idleMs = 0;

  constructor({ keepaliveMs, idleMsMax }: { readonly keepaliveMs: number; readonly idleMsMax: number }) {
    this.#tickMs = keepaliveMs;
    this.#idleMsMax = idleMsMax;
  }

  /** Call this when a call or a stream begins. */
  opened(): void {
    // The next tick does not count, because its interval has already started.
    this.#idleMs = -this.#tickMs;
  }

  /** Returns whether the connection has been idle for too long. */
  tick(openStreams: number): boolean {
    if (openStreams > 0) this.#idleMs = 0;
    else this.#idleMs += this.#tickMs;
    return this.#idleMsMax > 0 && this.#idleMs >= this.#idleMsMax;
  }
}
