import { expect, test } from 'vitest';
import { type Duration, milliseconds } from './duration.ts';

test('durations have a unit, or are milliseconds', () => {
  const all: Duration[] = [250, '250ms', '1.5s', '5m', '2h', '7d'];
  expect(all.map(milliseconds)).toEqual([250, 250, 1_500, 300_000, 7_200_000, 604_800_000]);
});

test.each([-1, 0.5, Number.NaN, '5 m', '5min', '', '-1s'])('%s is rejected', (duration) => {
  expect(() => milliseconds(duration as Duration)).toThrow(`'${duration}' is not a valid duration`);
});
