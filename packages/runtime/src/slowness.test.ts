import { expect, test } from 'vitest';
import { isMuchSlower, Slowness } from './slowness.ts';

function observer() {
  const slowness = new Slowness();
  let nowMs = 0;
  /** Repeats a pattern of slow (`S`) and normal periods, and returns the time until the stage is reached. */
  return (pattern: string, stage: string | undefined, limitMs = 400_000) => {
    for (let period = 0; period * 250 < limitMs; period++) {
      nowMs += 250;
      slowness.observe(pattern[period % pattern.length] === 'S', nowMs);
      if (slowness.stage === stage) return (period + 1) * 250;
    }
    return undefined;
  };
}

test('a difference must be large both as a factor and in milliseconds', () => {
  expect([isMuchSlower(55, 5), isMuchSlower(20, 1), isMuchSlower(280, 140)]).toEqual([true, false, false]);
});

test('lasting and frequent slowness is found, and occasional pauses are not', () => {
  expect(observer()('S', 'slow')).toBe(1_500);
  expect(observer()('SS..', 'slow')).toBeLessThan(5_000);
  expect(observer()('SSS.........', 'slow')).toBeUndefined();
});

test('each repetition doubles the hold up to five minutes, and ten healthy minutes end that', () => {
  const until = observer();
  const hold = () => until('S', 'slow') && until('.', 'recovering') && until('.', undefined);
  expect(Array.from({ length: 9 }, hold)).toEqual([3, 6, 12, 24, 48, 96, 192, 300, 300].map((s) => s * 1_000));
  until('.', 'slow', 600_000);
  expect(hold()).toBe(3_000);
});
