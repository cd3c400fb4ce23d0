import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { nextOccurrence } from '../../services/broker/src/schedules/core/recurrence.ts';
import { cronCases, wrongTimes } from '../harness/schedules/cron-model.ts';
import { Mutator } from './engine/mutator.ts';
import { loadTarget } from './inputs.ts';

test.each(['schedule-records', 'cron-rules'])('%s keeps its rules with mutated seeds', async (name) => {
  const { seeds, check } = await loadTarget(name);
  const random = new SeededRandom(name);
  const mutator = new Mutator(random, 300);
  const seed = (): Buffer => Buffer.from(seeds[random.nextInt(seeds.length)] as Uint8Array);
  const answers = new Set<boolean>();
  for (let i = 0; i < 1_000; i++) answers.add(await check(mutator.mutate(seed(), seed())));
  expect(answers.size).toBe(2);
});

test.each([
  ['Europe/Berlin', '03-28T01:00'],
  ['Europe/Berlin', '10-31T01:00'],
  ['America/New_York', '03-14T07:00'],
  ['America/New_York', '11-07T06:00'],
  ['America/Santiago', '04-04T03:00'],
  ['Australia/Lord_Howe', '04-03T15:00'],
  ['Australia/Lord_Howe', '10-02T15:30'],
])('a rule in %s neither returns nor pauses when the offset changes at %s', (timeZone, change) => {
  const random = new SeededRandom(change);
  for (let i = 0; i < 40; i++) {
    const afterMs = Date.parse(`2027-${change}Z`) + random.nextInt(9_000_000) - 4_500_000;
    const next = (cron: string) => nextOccurrence({ everyMs: 0, cron, timeZone }, afterMs, afterMs);
    const minutes = [1, 5, 15, 30][i % 4] as number;
    const periodMs = minutes * 60_000;
    expect(next(`*/${minutes} * * * *`), `${minutes} ${afterMs}`).toBe(afterMs - (afterMs % periodMs) + periodMs);
    expect(next(`${random.nextInt(60)} ${(23 + random.nextInt(5)) % 24} * * *`)).toBeGreaterThan(afterMs);
  }
});

test('generated rules have the times of a cron daemon when the clocks change', () => {
  for (const one of cronCases(0, 6)) {
    const { cron, timeZone } = one;
    const next = (afterMs: number) => nextOccurrence({ everyMs: 0, cron, timeZone }, afterMs, afterMs);
    expect(wrongTimes(one, next), `${cron} in ${timeZone}`).toEqual([]);
  }
});
