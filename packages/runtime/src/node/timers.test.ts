import { expect, onTestFinished, test, vi } from 'vitest';
import { formatMs, sleep } from '../clock.ts';
import { nodeTimers } from './timers.ts';

test.each([-5, -0.5, Number.NEGATIVE_INFINITY, Number.NaN])('a delay of %d ms causes no warning', async (delayMs) => {
  // Node warns only once in each process, so the test checks the argument.
  const started = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => started.mockRestore());
  const slept = sleep(nodeTimers, delayMs);
  expect(started.mock.lastCall?.[1]).toBe(0);
  await slept;
});

test('messages contain whole milliseconds', () => {
  expect([10_000 / 3, 10_698.092360000002, -0.2].map(formatMs)).toEqual(['3333 ms', '10698 ms', '0 ms']);
});
