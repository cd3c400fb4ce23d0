import { errorCodes } from '@naru/kafka-protocol';
import { sleep, type Timers } from '@naru/runtime';

const pausesMs = [2, 4, 8, 16, 20, 50, 100, 200, 400];

/** Retries a request that Naru would have delayed until a change is complete. Returns the last response. */
export async function repeatUntil<Answer>(
  timers: Timers,
  ask: () => Promise<Answer>,
  isFinal: (answer: Answer) => boolean,
): Promise<Answer> {
  for (const pauseMs of pausesMs) {
    const answer = await ask();
    if (isFinal(answer)) return answer;
    await sleep(timers, pauseMs);
  }
  return ask();
}

/** The markers of the last transaction take milliseconds, which is much less than `retry.backoff.ms`. */
export function afterMarkers<Answer extends { readonly errorCode: number }>(
  timers: Timers,
  ask: () => Promise<Answer>,
): Promise<Answer> {
  return repeatUntil(timers, ask, ({ errorCode }) => errorCode !== errorCodes.CONCURRENT_TRANSACTIONS);
}
