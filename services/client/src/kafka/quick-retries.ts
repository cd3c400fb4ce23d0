import { errorCodes } from '@naru/kafka-protocol';
import { sleep, type Timers } from '@naru/runtime';

const pausesMs = [2, 4, 8, 16, 20, 50, 100, 200, 400];

/** Retries a request that Naru would have delayed until a change is complete. Returns the last response. */
export async function repeatUntil<Response>(
  timers: Timers,
  ask: () => Promise<Response>,
  isFinal: (response: Response) => boolean,
): Promise<Response> {
  for (const pauseMs of pausesMs) {
    const response = await ask();
    if (isFinal(response)) return response;
    await sleep(timers, pauseMs);
  }
  return ask();
}

/** The markers of the last transaction take milliseconds, which is much less than `retry.backoff.ms`. */
export function afterMarkers<Response extends { readonly errorCode: number }>(
  timers: Timers,
  ask: () => Promise<Response>,
): Promise<Response> {
  return repeatUntil(timers, ask, ({ errorCode }) => errorCode !== errorCodes.CONCURRENT_TRANSACTIONS);
}
