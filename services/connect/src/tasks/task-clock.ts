import { type Runtime, sleep } from '@naru/runtime';
import type { TaskClock } from '../api/connector.ts';

/** How long a task that always has work may keep the thread's timers and connections waiting. */
const turnMs = 10;

/** Returns the clock of a task whose waits end with `signal`. */
export function taskClock({ clock, timers }: Pick<Runtime, 'clock' | 'timers'>, signal: AbortSignal): TaskClock {
  let turnEndMs = 0;
  const nextTurn = async (): Promise<void> => {
    await new Promise<void>((resolve) => timers.nextTurn(resolve));
    turnEndMs = clock.monotonicMs() + turnMs;
  };
  return {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    sleep: (delayMs) => sleep(timers, delayMs, signal),
    yield: () => (clock.monotonicMs() < turnEndMs ? undefined : nextTurn()),
    after(delayMs, callback) {
      const cancel = (): void => {
        timer.cancel();
        signal.removeEventListener('abort', cancel);
      };
      const timer = timers.after(delayMs, () => {
        cancel();
        callback();
      });
      signal.addEventListener('abort', cancel);
      if (signal.aborted) cancel();
      return { cancel };
    },
  };
}

/** The number of records between two calls of `yield`, which would be measurable if it were awaited for each. */
export const recordsPerYield = 32;
