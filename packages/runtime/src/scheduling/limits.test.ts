import { expect, test } from 'vitest';
import { createSimulation } from '../simulated/simulation.ts';
import { RateLimit } from './limits.ts';

test('a higher rate shortens the wait, and a lower one applies to later bytes', () => {
  let rate = Number.POSITIVE_INFINITY;
  const limit = new RateLimit(createSimulation({ seed: 1 }).addNode('node').runtime, () => rate);
  expect([limit.charge(1e9), limit.charge(1e9)]).toEqual([0, 0]);
  rate = 100;
  expect(limit.charge(400)).toBe(4_000);
  rate = 200;
  expect(limit.charge(0)).toBe(2_000);
  rate = 1;
  expect(limit.charge(1)).toBe(3_000);
  rate = Number.POSITIVE_INFINITY;
  expect(limit.charge(1)).toBe(0);
});
