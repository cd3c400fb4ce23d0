import { expect, test } from 'vitest';
import { CheckedClock } from '../replication/checked-clock.ts';
import type { CleanupWitnesses } from '../replication/removal/cleanup-witnesses.ts';
import { ScheduleClock } from './schedule-clock.ts';

const trueMs = 1e12;
const errorsMs = [0, 2_879, -2_879, 59_000, 61_000, -61_000, 691_200_000, -691_200_000];

test.each(['own', 'other'])('D2: two hosts deliver nothing early, however the %s clock jumps', (faulty) => {
  const histories = errorsMs.flatMap((first) => errorsMs.map((second) => [first, second]));
  for (const history of histories) {
    // The monotonic clock stands at 0, so offsets are equal to times.
    let ownMs = trueMs;
    const clock = new CheckedClock({ monotonicMs: () => 0, wallMs: () => ownMs });
    const witnesses = { clock, agreedMs: () => clock.confirmedMs() ?? 0, isOneHost: false };
    const schedules = new ScheduleClock(witnesses as CleanupWitnesses);
    clock.compare([trueMs]);
    for (const errorMs of history) {
      if (faulty === 'own') ownMs = trueMs + errorMs;
      const beforeMs = schedules.reachedMs();
      clock.compare([faulty === 'own' ? trueMs : trueMs + errorMs]);
      for (const reachedMs of [beforeMs, schedules.reachedMs()]) {
        expect(reachedMs, `${history}`).toBeLessThanOrEqual(trueMs);
        expect(reachedMs, `${history}`).toBeGreaterThan(trueMs - 120_000);
      }
    }
  }
});

test('deliveries continue while the only witness is far behind', () => {
  let elapsedMs = 0;
  const clock = new CheckedClock({ monotonicMs: () => elapsedMs, wallMs: () => trueMs + elapsedMs });
  const witnesses = { clock, agreedMs: () => clock.confirmedMs() ?? 0, isOneHost: false };
  clock.compare([trueMs]);
  clock.compare([trueMs - 691_200_000]);
  elapsedMs = 3_600_000;
  expect(new ScheduleClock(witnesses as CleanupWitnesses).reachedMs()).toBe(trueMs + elapsedMs);
});
