/** The clocks of a process: one for durations and one for timestamps. */
export interface Clock {
  /**
   * Milliseconds since an arbitrary origin, with a fractional part. The value never decreases. Use it for all
   * durations, such as timeouts, session deadlines and retries.
   */
  monotonicMs(): number;
  /** Milliseconds since 1970-01-01 UTC. The value may jump, so use it only for timestamps in records and messages. */
  wallMs(): number;
}

/** A started timer. `cancel` is idempotent and has no effect after the timer has fired. */
export interface Timer {
  cancel(): void;
}

/**
 * Schedules callbacks. All deferred work must use this interface. Callbacks run on the event loop, never inside the
 * call that scheduled them.
 */
export interface Timers {
  /**
   * Runs `callback` once, after at least `delayMs` milliseconds. A negative delay, which results from a deadline that
   * has passed, is treated as 0. A pending timer keeps the process alive.
   */
  after(delayMs: number, callback: () => void): Timer;
  /** Runs `callback` after all pending events have been handled (Node: setImmediate). */
  nextTurn(callback: () => void): Timer;
  /** The time that a step of long work counts for at least. Set where computing takes no time, as in simulations. */
  readonly stepMsMin?: number;
}

/**
 * The delay until the next tick of periodic work, which is between half an interval and one and a half intervals. Ticks
 * fall on multiples of their interval, so that an idle process wakes once for all work that is due.
 */
export function untilNextTick(clock: Pick<Clock, 'monotonicMs'>, intervalMs: number): number {
  const nowMs = clock.monotonicMs();
  return (Math.round(nowMs / intervalMs) + 1) * intervalMs - nowMs;
}

/** Formats a duration for a message. Durations that are computed from the monotonic clock have a fractional part. */
export function formatMs(durationMs: number): string {
  return `${Math.max(0, Math.round(durationMs))} ms`;
}

/** Resolves after `delayMs`; rejects with the signal's reason if `signal` aborts earlier. */
export function sleep(timers: Timers, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) {
      reject(signal.reason);
      return;
    }
    const onAbort = (): void => {
      timer.cancel();
      reject(signal?.reason);
    };
    const timer = timers.after(delayMs, () => {
      signal?.removeEventListener('abort', onAbort);
      resolve();
    });
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}
