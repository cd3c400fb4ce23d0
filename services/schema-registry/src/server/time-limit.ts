import type { Timers } from '@naru/runtime';
import { restError } from './errors.ts';

/** Fails with the error 50002 if the work takes longer than `limitMs`. The signal then tells the work to stop. */
export function within<T>(timers: Timers, limitMs: number, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  return new Promise((resolve, reject) => {
    const timer = timers.after(limitMs, () => {
      controller.abort(restError('timeout', `The brokers did not complete the operation within ${limitMs} ms`));
      reject(controller.signal.reason);
    });
    work(controller.signal)
      .finally(() => timer.cancel())
      .then(resolve, reject);
  });
}
