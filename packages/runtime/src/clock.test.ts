import { expect, test } from 'vitest';
import { untilNextTick } from './clock.ts';

test.each([
  ['a tick that is on time', 1_000, 1_250],
  ['a tick that is late', 1_040, 1_250],
  ['a tick that a rounding error has made early', 999.999, 1_250],
  ['a stall that ends shortly before a multiple', 2_240, 2_500],
])('the next tick after %s', (_, nowMs, nextMs) => {
  expect(nowMs + untilNextTick({ monotonicMs: () => nowMs }, 250)).toBeCloseTo(nextMs);
});
