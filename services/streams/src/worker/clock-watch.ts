import type { ClientLogger } from '@naru/client';
import type { Clock } from '@naru/runtime';

/** A smaller jump is an ordinary clock correction. */
const jumpMinMs = 10_000;

/** Returns a function that warns if the wall clock has jumped since its last call. Commits use the monotonic clock. */
export function watchClock(clock: Clock, logger: ClientLogger): () => void {
  let offsetMs = clock.wallMs() - clock.monotonicMs();
  return () => {
    const jumpMs = Math.round(clock.wallMs() - clock.monotonicMs() - offsetMs);
    offsetMs += jumpMs;
    if (Math.abs(jumpMs) >= jumpMinMs)
      logger.warn({ jumpMs }, 'the wall clock has jumped: scheduled functions continue from the new time');
  };
}
