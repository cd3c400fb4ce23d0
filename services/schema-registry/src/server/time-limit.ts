import { within as resultWithin, type Timers } from '@naru/runtime';
import { restError } from './errors.ts';

/** Fails with the error 50002 if the work takes longer than `limitMs`. The signal then tells the work to stop. */
export async function within<T>(
  timers: Timers,
  limitMs: number,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const running = work(controller.signal).then((result) => ({ result }));
  const done = await resultWithin({ runtime: { timers } }, limitMs, running);
  if (done !== undefined) return done.result;
  controller.abort(restError('timeout', `The brokers did not complete the operation within ${limitMs} ms`));
  throw controller.signal.reason;
}
