import fc from 'fast-check';
import { expect, test } from 'vitest';
import { LatencyMeter } from './latency-meter.ts';

const durations = fc.array(fc.nat(5_000), { maxLength: 50 });

function currentMs(durationsMs: readonly number[], times = new LatencyMeter()) {
  for (const each of durationsMs) times.ended(each);
  times.endPeriod(250);
  return times.currentMs;
}

test('the syncs of an earlier period do not count', () => {
  fc.assert(
    fc.property(durations, fc.array(fc.nat(5_000), { minLength: 1 }), (earlier, later) => {
      const times = new LatencyMeter();
      currentMs(earlier, times);
      expect(currentMs(later, times)).toBe(currentMs(later));
    }),
  );
});

test('a stall that takes half of the time counts with at least half of its duration', () => {
  fc.assert(
    fc.property(durations, (others) => {
      const stallMs = others.reduce((sum, each) => sum + each, 0);
      expect(currentMs([...others, stallMs])).toBeGreaterThanOrEqual(stallMs / 2);
    }),
  );
});
