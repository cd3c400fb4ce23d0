import type { Runtime } from '@naru/runtime';
import type { SimulatedNode, Simulation } from '@naru/runtime/simulated';

/** A simulated process whose code can take time. Its clock then runs ahead, and its events wait for that time. */
export class BlockingProcess {
  readonly runtime: Runtime;
  /** The sum of all blocks. */
  blockedMs = 0;
  readonly #sim: Simulation;
  readonly #node: SimulatedNode;
  #busyUntilMs = 0;

  constructor(sim: Simulation, name: string) {
    this.#sim = sim;
    this.#node = sim.addNode(name);
    const { clock, timers } = this.#node.runtime;
    this.runtime = {
      ...this.#node.runtime,
      clock: {
        monotonicMs: () => clock.monotonicMs() + this.#aheadMs,
        wallMs: () => clock.wallMs() + Math.floor(this.#aheadMs),
      },
      timers: {
        after: (delayMs, callback) => timers.after(Math.max(0, delayMs) + this.#aheadMs, callback),
        nextTurn: (callback) => timers.nextTurn(callback),
      },
    };
  }

  block(durationMs: number): void {
    this.blockedMs += durationMs;
    this.#busyUntilMs = this.#sim.nowMs + this.#aheadMs + durationMs;
    this.#node.pause();
    this.#sim.at(this.#aheadMs, () => this.#aheadMs === 0 && this.#node.resume());
  }

  get #aheadMs(): number {
    return Math.max(0, this.#busyUntilMs - this.#sim.nowMs);
  }
}
