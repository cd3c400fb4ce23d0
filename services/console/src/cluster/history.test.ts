import { expect, test } from 'vitest';
import { sparklineOf, trendOf } from './history.ts';

test.each([
  [[400, 300, 200], 'falling', 20_000],
  [[400, Number.NaN, 200], 'falling', 20_000],
  [[100, 200, 300], 'rising', null],
  [[50, 50, 50], 'steady', null],
  [[50, 80, 40, 70, 45, 75, 60], 'steady', null],
  [[0, 0, 0, 0, 0, 0, 900, 800, 700, 600], 'falling', 60_000],
  [[0, 0, 0, 0, 0, 0, 0, 0, 0, 100, 200, 300], 'rising', null],
  [[900, 800, 700, 600, 500, 400, 400, 400, 400], 'steady', null],
  [[200, 100, 0], 'steady', 0],
])('the lag %j is %s and ends in %s ms', (lags, direction, catchUpMs) => {
  expect(trendOf(lags, 10_000, lags.at(-1) as number)).toMatchObject({ direction, catchUpMs });
});

test('one sample has no trend', () => {
  expect(trendOf([Number.NaN, 5], 10_000, 5)).toBeUndefined();
});

test('a sparkline keeps gaps', () => {
  expect(sparklineOf([Number.NaN, ...Array(58).fill(2)])).toEqual([null, ...Array(29).fill(2)]);
});
