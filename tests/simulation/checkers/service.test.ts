import { expect, test } from 'vitest';
import { excessesOf, Timings } from './service.ts';

/** One write starts every 100 ms. It takes 10 ms before the fault at 0. `latencyAt` may omit a write. */
function excesses(latencyAt: (startMs: number) => number | undefined): string[] {
  const clock = { nowMs: 0 };
  const timings = new Timings(clock);
  for (let startMs = -2_000; startMs < 10_000; startMs += 100) {
    const latencyMs = startMs < 0 ? 10 : latencyAt(startMs);
    if (latencyMs === undefined) continue;
    const end = timings.begin('write', 'records-0', startMs);
    clock.nowMs = startMs + latencyMs;
    if (clock.nowMs <= 10_000) end();
  }
  clock.nowMs = 10_000;
  return timings.figures(0).flatMap(excessesOf);
}

test('C15 holds up to its bounds, and no further', () => {
  expect(excesses((ms) => (ms < 5_000 ? 3_000 : ms < 6_000 ? 30 : 15))).toEqual([]);
  expect(excesses((ms) => (ms === 0 ? 3_001 : 10))).toEqual(['write took 3001 ms']);
  expect(excesses(() => 16)).toEqual(['write p50 10 → 16 ms']);
  expect(excesses((ms) => (ms === 5_000 ? 31 : 10))).toEqual(['write p99 10 → 31 ms']);
});

test('an operation that never ends, or a load that stops, violates C15', () => {
  expect(excesses((ms) => (ms === 0 ? Number.POSITIVE_INFINITY : 10))).toEqual(['write took 10000 ms']);
  expect(excesses(() => undefined)).toHaveLength(2);
});
