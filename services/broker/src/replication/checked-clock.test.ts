import { expect, test } from 'vitest';
import { CheckedClock } from './checked-clock.ts';

const [trueMs, hourMs] = [1e12, 3_600_000];

/** The monotonic clock stands at 0, so offsets are equal to times. */
function clockAt(errorMs: number, ...witnessErrorsMs: number[]) {
  const host = { errorMs, monotonicMs: () => 0, wallMs: (): number => trueMs + host.errorMs };
  const clock = new CheckedClock(host);
  clock.compare(witnessErrorsMs.map((ms) => trueMs + ms));
  return { host, clock };
}

test.each([
  [hourMs, '60 min ahead of'],
  [-hourMs, '60 min behind'],
])('two witnesses correct an error of %i ms, also after they have fallen silent', (errorMs, text) => {
  const { clock } = clockAt(errorMs, 0, 0);
  clock.compare([]);
  expect([clock.wallMs(), clock.confirmedMs(), clock.trouble()]).toEqual([trueMs, trueMs, expect.stringMatching(text)]);
});

test('of two clocks that disagree, the later one stamps and the earlier one expires', () => {
  for (const { clock } of [clockAt(0, hourMs), clockAt(hourMs, 0)])
    expect([clock.wallMs(), clock.confirmedMs()]).toEqual([trueMs + hourMs, trueMs]);
});

test('until the next comparison, a jump stamps nothing early and expires nothing', () => {
  const { host, clock } = clockAt(0, 0, 0);
  host.errorMs = -hourMs;
  expect([clock.wallMs(), clock.confirmedMs()]).toEqual([trueMs, trueMs]);
  host.errorMs = hourMs;
  expect([clock.wallMs(), clock.confirmedMs()]).toEqual([trueMs + hourMs, trueMs]);
});

test('delays follow the clock only when a majority has moved', () => {
  const { host, clock } = clockAt(0, 0, 0);
  for (const errorMs of [hourMs, -hourMs]) {
    clock.compare([trueMs + errorMs]);
    expect(clock.steady.wallMs()).toBe(trueMs);
  }
  host.errorMs = hourMs;
  expect(clock.steady.wallMs()).toBe(trueMs);
  clock.compare([trueMs + hourMs]);
  expect(clock.steady.wallMs()).toBe(trueMs + hourMs);
});

test('Q4: delays on a corrected clock do not follow the latency of the witnesses', () => {
  const { clock } = clockAt(-hourMs, 0, 0);
  for (const noiseMs of [60, -60]) {
    clock.compare([trueMs + noiseMs, trueMs + noiseMs]);
    expect(clock.steady.wallMs()).toBe(trueMs);
  }
});
