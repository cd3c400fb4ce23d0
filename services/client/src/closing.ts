import type { Runtime } from '@naru/runtime';

/** Options of `close`. */
export interface CloseOptions {
  /**
   * Time limit in milliseconds, after which pending records fail. By default, only `delivery.timeout.ms` limits each
   * record.
   */
  readonly timeoutMs?: number | undefined;
}

/** The part of a time limit that is kept for each later step of closing. */
export function reserveMs(timeoutMs: number): number {
  return Math.min(500, timeoutMs / 10);
}

/** Runs the steps one after another within one time limit. Throws the first error after all steps have ended. */
export async function closeInOrder(
  { clock }: Runtime,
  timeoutMs: number | undefined,
  steps: readonly ((options: CloseOptions) => Promise<unknown>[])[],
): Promise<void> {
  const beganMs = clock.monotonicMs();
  const results: Promise<unknown>[] = [];
  for (const [index, step] of steps.entries()) {
    const usedMs = clock.monotonicMs() - beganMs + (steps.length - 1 - index) * reserveMs(timeoutMs ?? 0);
    results.push(...step({ timeoutMs: timeoutMs && Math.max(0, timeoutMs - usedMs) }));
    // A caller that allows no time wants the producers to stop at once.
    if (timeoutMs !== 0) await Promise.allSettled(results);
  }
  await Promise.allSettled(results);
  await Promise.all(results);
}
