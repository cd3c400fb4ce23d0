import type { Runtime, Timers } from '@naru/runtime';

/** How long the application's functions are called without a turn of the event loop. */
export const sliceMs = 4;
const sliceMsMax = 100;
/** A slice grows gradually, so that timers stay less than 20 ms late after a single stall. */
const sliceGrowthMax = 3;

const shares = new WeakMap<Timers, EventLoopShare>();

/**
 * Buffered records reach the application through promises alone, which would starve heartbeats, timers and signals for
 * as long as a backlog lasts. All clients of a process have one share, so that their slices do not add up.
 */
export class EventLoopShare {
  readonly #runtime: Runtime;
  #untilMs = Number.NEGATIVE_INFINITY;
  #lastSliceMs = sliceMs;
  #turn: Promise<void> | undefined;

  static of(runtime: Runtime): EventLoopShare {
    const share = shares.get(runtime.timers) ?? new EventLoopShare(runtime);
    shares.set(runtime.timers, share);
    return share;
  }

  private constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /**
   * Returns the next turn of the event loop if the slice is spent. After that turn, the caller must take one step
   * without asking again, because another caller may spend every slice.
   */
  turnIfDue(askedMs = this.#runtime.clock.monotonicMs()): Promise<void> | undefined {
    if (askedMs < this.#untilMs) return undefined;
    const { clock, timers } = this.#runtime;
    this.#turn ??= new Promise((resolve) => {
      timers.nextTurn(() => {
        const nowMs = clock.monotonicMs();
        // In a busy process, a fixed slice would leave the consumers almost no time.
        const wantedMs = Math.max(sliceMs, (nowMs - askedMs) / 2);
        this.#lastSliceMs = Math.min(wantedMs, sliceGrowthMax * this.#lastSliceMs, sliceMsMax);
        this.#untilMs = nowMs + this.#lastSliceMs;
        this.#turn = undefined;
        resolve();
      });
    });
    return this.#turn;
  }
}
