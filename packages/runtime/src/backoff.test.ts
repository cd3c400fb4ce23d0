import { expect, test } from 'vitest';
import { backoffMs } from './backoff.ts';

test('the delay doubles up to the maximum', () => {
  expect([0, 1, 2, 3, 4, 5_000].map((retry) => backoffMs(retry, 100, 1_000))).toEqual([
    100, 200, 400, 800, 1_000, 1_000,
  ]);
  expect(backoffMs(10, 100)).toBe(102_400);
});

test('the maximum also limits the first delay', () => {
  expect(backoffMs(0, 100, 30)).toBe(30);
});

test('a first delay of 0 stays 0 after any number of retries', () => {
  expect(backoffMs(5_000, 0)).toBe(0);
});
