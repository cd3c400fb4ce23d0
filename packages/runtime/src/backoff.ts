/** Keeps the factor finite, because a first delay of 0 times infinity is NaN. */
const doublingsMax = 64;

/**
 * Exponential backoff: returns the delay before retry number `retry`, counted from 0. The delay doubles from `firstMs`
 * up to `maxMs`. Callers that may fail together add their own jitter.
 */
export function backoffMs(retry: number, firstMs: number, maxMs: number = Number.POSITIVE_INFINITY): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(retry, doublingsMax));
}
