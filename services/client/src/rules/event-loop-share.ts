import type { Runtime, Timers } from '@naru/runtime';

/** How long the application's functions are called without a turn of the event loop, by default. */
export const sliceMs = 4;
const sliceMsMax = 100;
/** A slice grows gradually, so that timers stay less than 20 ms late after a single stall. */
const sliceGrowthMax = 3;

type Time = Pick<Runtime, 'clock' | 'timers'>;

const shares = new WeakMap<Timers, EventLoopShare>();

/**
 * Buffered records reach the application through promises alone, which would starve heartbeats, timers and signals for
 * as long as a backlog lasts. All clients, Streams threads and Connect tasks of a thread have one share, so that their
 * slices do not add up.
 */
export class EventLoopShare {
  readonly #runtime: Time;
  readonly #waiting: { readonly resume: () => void; readonly wantedMs: number }[] = [];
  #untilMs = Number.NEGATIVE_INFINITY;
  #lastSliceMs = sliceMs;
  /** The turn of the event loop in which the next slice begins. */
  #nextTurn: { readonly askedMs: number } | undefined;

  static of(runtime: Time): EventLoopShare {
    const share = shares.get(runtime.timers) ?? new EventLoopShare(runtime);
    shares.set(runtime.timers, share);
    return share;
  }

  private constructor(runtime: Time) {
    this.#runtime = runtime;
  }

  /** The rest of the slice, which is negative once the slice is spent. */
  get remainingMs(): number {
    return this.#untilMs - this.#runtime.clock.monotonicMs();
  }

  /**
   * Returns the next turn of the event loop if the slice is spent. After that turn, the caller must take one step
   * without asking again, because another caller may spend every slice.
   */
  turnIfDue(askedMs = this.#runtime.clock.monotonicMs()): Promise<void> | undefined {
    if (askedMs < this.#untilMs) return undefined;
    return this.turn();
  }

  /** Resolves in a later turn of the event loop. A slice that begins with this caller lasts `wantedMs`. */
  turn(wantedMs = sliceMs): Promise<void> {
    return new Promise((resume) => {
      this.#waiting.push({ resume, wantedMs });
      this.#schedule();
    });
  }

  /** Each caller has a callback of its own, so that its step has ended before the next one is resumed. */
  #schedule(): void {
    const { clock, timers } = this.#runtime;
    this.#nextTurn ??= { askedMs: clock.monotonicMs() };
    const turn = this.#nextTurn;
    timers.nextTurn(() => {
      const nowMs = clock.monotonicMs();
      if (turn === this.#nextTurn) this.#beginSlice(nowMs, nowMs - turn.askedMs);
      if (nowMs < this.#untilMs) this.#waiting.shift()?.resume();
      else this.#schedule();
    });
  }

  #beginSlice(nowMs: number, otherWorkMs: number): void {
    // In a busy process, a fixed slice would leave the callers almost no time.
    const wantedMs = Math.max(this.#waiting[0]?.wantedMs ?? sliceMs, otherWorkMs / 2);
    this.#lastSliceMs = Math.min(wantedMs, sliceGrowthMax * this.#lastSliceMs, sliceMsMax);
    this.#untilMs = nowMs + this.#lastSliceMs;
    this.#nextTurn = undefined;
  }
}
