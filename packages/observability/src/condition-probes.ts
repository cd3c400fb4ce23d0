import type { Inspection } from './conditions.ts';

type Clock = { monotonicMs(): number };

const slowSyncMs = 250;
/** A single slow sync is usual, for example after a large write. */
const slowSamplesMin = 3;
const slowForMs = 60_000;
const recentMs = 15 * 60_000;

/** Percentiles would take minutes to show that a disk has become slow, or has recovered. */
export function slowSyncs(syncMs: { readonly count: number; readonly sum: number }, clock: Clock): Inspection {
  let last = { count: 0, sum: 0, meanMs: 0, atMs: 0 };
  let slowSamples = 0;
  return {
    sample: () => {
      const { count, sum } = syncMs;
      if (count === last.count) return;
      last = { count, sum, meanMs: (sum - last.sum) / (count - last.count), atMs: clock.monotonicMs() };
      slowSamples = last.meanMs > slowSyncMs ? slowSamples + 1 : 0;
    },
    trouble: () =>
      slowSamples >= slowSamplesMin && clock.monotonicMs() - last.atMs < slowForMs
        ? `the disk is slow: a sync takes ${Math.round(last.meanMs)} ms`
        : undefined,
  };
}

/** Holds for 15 minutes after a counter has grown, like the alerts on counters. */
export function recentIncrease(read: () => number, clock: Clock, text: string): Inspection {
  let count = 0;
  let untilMs = Number.NEGATIVE_INFINITY;
  return {
    sample: () => {
      const before = count;
      count = read();
      if (count > before) untilMs = clock.monotonicMs() + recentMs;
    },
    trouble: () => (clock.monotonicMs() < untilMs ? text : undefined),
  };
}

/** Holds when a state has lasted for `durationMs`. */
export function lasting(holds: () => boolean, durationMs: number, clock: Clock, text: string): Inspection {
  let sinceMs: number | undefined;
  return {
    sample: () => {
      sinceMs = holds() ? (sinceMs ?? clock.monotonicMs()) : undefined;
    },
    trouble: () => (sinceMs !== undefined && clock.monotonicMs() - sinceMs >= durationMs ? text : undefined),
  };
}
