import { EventLoopShare } from '@naru/client/internal';
import { type Runtime, sleep } from '@naru/runtime';
import type { TaskClock } from '../api/connector.ts';

/** The slice of the event loop that a task asks for. A shorter one lowers the rate of sources. */
const turnMs = 10;

/** Returns the clock of a task whose waits end with `signal`. */
export function taskClock({ clock, timers }: Pick<Runtime, 'clock' | 'timers'>, signal: AbortSignal): TaskClock {
  const share = EventLoopShare.of({ clock, timers });
  return {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    sleep: (delayMs) => sleep(timers, delayMs, signal),
    yield: () => (share.remainingMs > 0 ? undefined : share.turn(turnMs)),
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
