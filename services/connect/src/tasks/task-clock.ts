import { type Runtime, sleep } from '@naru/runtime';
import type { TaskClock } from '../api/connector.ts';

/** How long a task that always has work may keep the thread's timers and connections waiting. */
const turnMs = 10;

/** The turn of the task that yielded last in each thread. Tasks resume one per turn, or their times would add up. */
const lastTurns = new WeakMap<Runtime['timers'], Promise<void>>();

/** Returns the clock of a task whose waits end with `signal`. */
export function taskClock({ clock, timers }: Pick<Runtime, 'clock' | 'timers'>, signal: AbortSignal): TaskClock {
  let turnEndMs = 0;
  const nextTurn = async (): Promise<void> => {
    const previous = lastTurns.get(timers) ?? Promise.resolve();
    const turn = previous.then(() => new Promise<void>((resolve) => timers.nextTurn(resolve)));
    lastTurns.set(timers, turn);
    await turn;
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
