import type { Pausable } from '../limits/request-budget.ts';

/** Pauses a stream while the broker's budget is exhausted or the client does not read its responses. */
export class StreamBackpressure implements Pausable {
  readonly #stream: Pausable;
  #holds = 0;
  #isCongested = false;
  #isClosed = false;

  constructor(stream: Pausable) {
    this.#stream = stream;
  }

  pause(): void {
    if (this.#holds++ === 0 && !this.#isClosed) this.#stream.pause();
  }

  resume(): void {
    if (--this.#holds === 0 && !this.#isClosed) this.#stream.resume();
  }

  /** Called when a response did not fit into the send buffer. Pauses the stream until `drained` is called. */
  congested(): void {
    if (this.#isCongested || this.#isClosed) return;
    this.#isCongested = true;
    this.pause();
  }

  drained(): void {
    if (!this.#isCongested) return;
    this.#isCongested = false;
    this.resume();
  }

  close(): void {
    this.#isClosed = true;
  }
}
