import { expect, test } from 'vitest';
import { judgeFlaw } from './recovery-verdict.ts';

const both = [false, true];
const all = both.flatMap((isUnreadable) =>
  both.flatMap((wasCleanShutdown) =>
    both.flatMap((hasLaterBatch) =>
      (['below-recovery-point', 'beyond-recovery-point', 'recovery-point-lost'] as const).flatMap((place) =>
        (['none', 'beyond-recovery-point', 'synced-part'] as const).map((damageMark) => ({
          isUnreadable,
          wasCleanShutdown,
          hasLaterBatch,
          place,
          damageMark,
        })),
      ),
    ),
  ),
);
const factsWith = (kind: string) => all.filter((facts) => judgeFlaw(facts).kind === kind);
const afterCrash = { isUnreadable: false, wasCleanShutdown: false };

test('row 57: of all combinations of facts, only the readable end of an unmarked log is removed', () => {
  const end = { ...afterCrash, hasLaterBatch: false, damageMark: 'none' };
  expect(factsWith('torn-tail')).toEqual([
    { ...end, place: 'beyond-recovery-point' },
    { ...end, place: 'recovery-point-lost' },
  ]);
});

test('row 57: a damaged log stays eligible only beyond a known recovery point', () => {
  const beyond = { ...afterCrash, place: 'beyond-recovery-point' };
  expect(factsWith('uncertain')).toEqual([
    { ...beyond, hasLaterBatch: false, damageMark: 'beyond-recovery-point' },
    { ...beyond, hasLaterBatch: true, damageMark: 'none' },
    { ...beyond, hasLaterBatch: true, damageMark: 'beyond-recovery-point' },
  ]);
});
