import { backoffMs, type Random } from '@naru/runtime';

/** Share by which a pause varies, so that clients that failed together do not retry together. */
const jitter = 0.2;

/**
 * Returns the pause in milliseconds before retry number `attempt`, counted from 1. It doubles from `firstMs` up to
 * `maxMs`, ± 20 % (KIP-580).
 */
export function jitteredBackoffMs(attempt: number, firstMs: number, maxMs: number, random: Random): number {
  // At least 1 ms, also with a backoff of 0: a call that fails immediately would keep the processor busy.
  const pause = Math.max(1, backoffMs(attempt - 1, firstMs, maxMs));
  return pause * (1 - jitter + 2 * jitter * random.nextFloat());
}
