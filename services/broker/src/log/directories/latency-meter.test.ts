import fc from 'fast-check';
import { expect, test } from 'vitest';
import { LatencyMeter } from './latency-meter.ts';

const durations = fc.array(fc.nat(5_000), { maxLength: 50 });

function typicalMs(durationsMs: readonly number[], times = new LatencyMeter()) {
  for (const each of durationsMs) times.ended(each);
  times.endPeriod(250);
  return times.typicalMs;
}

test('the syncs of an earlier period do not count', () => {
  fc.assert(
    fc.property(durations, durations, (earlier, later) => {
      const times = new LatencyMeter();
      typicalMs(earlier, times);
      expect(typicalMs(later, times)).toBe(typicalMs(later));
      expect(typicalMs([], times)).toBe(0);
    }),
  );
});

test('a stall that takes half of the time counts with at least a quarter of its duration', () => {
  fc.assert(
    fc.property(durations, (others) => {
      const stallMs = others.reduce((sum, each) => sum + each, 0);
      expect(typicalMs([...others, stallMs])).toBeGreaterThanOrEqual(stallMs / 4);
    }),
  );
});
