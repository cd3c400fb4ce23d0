import type { Runtime, Timer, Timers } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';

const stepsCount = 25;

/**
 * A real runtime for tests with short timeouts. Each timer runs in steps, so after a stall of the process a peer on the
 * same event loop can still respond before the timer expires.
 */
export function createStepwiseRuntime(): Runtime {
  const runtime = createNodeRuntime();
  const after: Timers['after'] = (delayMs, callback) => {
    const stepMs = Math.ceil(delayMs / stepsCount);
    let timer: Timer;
    const wait = (remainingMs: number): void => {
      const next = remainingMs > stepMs ? () => wait(remainingMs - stepMs) : callback;
      timer = runtime.timers.after(Math.min(stepMs, remainingMs), next);
    };
    wait(delayMs);
    return { cancel: () => timer.cancel() };
  };
  return { ...runtime, timers: { ...runtime.timers, after } };
}
