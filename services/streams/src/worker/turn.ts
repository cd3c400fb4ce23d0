import type { Runtime } from '@naru/runtime';

/** How long a loop runs the application's functions before it yields to heartbeats, timers and queries. */
export const turnMs = 10;

/** The time that one loop has in the current turn of the event loop. */
export class Turn {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  #endMs = 0;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  get isOver(): boolean {
    return this.#runtime.clock.monotonicMs() >= this.#endMs;
  }

  begin(): void {
    this.#endMs = this.#runtime.clock.monotonicMs() + turnMs;
  }

  async next(): Promise<void> {
    await new Promise<void>((resolve) => this.#runtime.timers.nextTurn(resolve));
    this.begin();
  }
}
