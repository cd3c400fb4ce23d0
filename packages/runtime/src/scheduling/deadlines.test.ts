import { expect, test } from 'vitest';
import type { Clock, Timers } from '../clock.ts';
import { Deadlines } from './deadlines.ts';

test('many deadlines expire in their order over several turns, and can be cleared meanwhile', () => {
  let nowMs = 0;
  const due: (() => void)[] = [];
  const after = (_: number, ring: () => void): void => void due.push(ring);
  const deadlines = new Deadlines({ monotonicMs: () => nowMs } as Clock, { after } as unknown as Timers);
  const expired: number[] = [];
  const numbers = Array.from({ length: 2_500 }, (_, i) => i);
  for (const i of numbers) deadlines.set({ expired: () => expired.push(i) }, 10);
  const last = { expired: () => expired.push(-1) };
  const slot = deadlines.set(last, 10);
  nowMs = 10;
  due.shift()?.();
  expect(expired.length).toBe(1_000);
  deadlines.clear(last, slot);
  for (const ring of due) ring();
  expect(expired).toEqual(numbers);
});
