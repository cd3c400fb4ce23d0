import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { logStatuses } from '../../metadata/log-status.ts';
import { orderOf, replacements, type Step, steps, type Target, targetOf } from './replica-lifecycle.ts';

const [self, other] = [
  { brokerId: 1, brokerEpoch: 10 },
  { brokerId: 2, brokerEpoch: 20 },
];
const statuses = ['unopened', ...logStatuses] as const;
const dimensions = {
  status: statuses,
  isAssigned: [true, false],
  leader: [-1, 1, 2],
  membership: ['isr', 'isr before a restart', 'elr', 'none'],
  isOtherAlive: [true, false],
  recoverTo: [undefined, 7, 8],
  roleEpoch: [4, 5],
  logEpoch: [4, 5],
} as const;
type Situation = { [Name in keyof typeof dimensions]: (typeof dimensions)[Name][number] };

/** Every status of a log, with every change of the metadata that can reach it. */
const situations = Object.entries(dimensions)
  .reduce(
    (all, [name, values]) => all.flatMap((each) => values.map((value) => ({ ...each, [name]: value }))),
    [{} as Situation],
  )
  .map((situation) => {
    const { status, isAssigned, leader, membership, isOtherAlive, recoverTo } = situation;
    const isr = [
      other,
      ...(membership.startsWith('isr') ? [{ ...self, brokerEpoch: membership === 'isr' ? 10 : 9 }] : []),
    ];
    const state = {
      leader,
      leaderEpoch: 5,
      isr,
      elr: membership === 'elr' ? [self] : [],
      controllerEpoch: 1,
      recoverTo,
    };
    const image = {
      replicas: isAssigned ? [1, 2] : [2],
      adding: [],
      removing: [],
      state,
      stateVersion: 1,
      stateZxid: 1,
    };
    const target = targetOf(image, self, new Map(isOtherAlive ? [[2, 20]] : [])) as Target;
    const isDamaged = status === 'uncertain' || status === 'lost';
    const order = orderOf(target, { ...situation, damagedAt: isDamaged ? 7 : undefined });
    return { ...situation, isDamaged, step: steps[order][status] };
  });
type Played = (typeof situations)[number];

const isElected = (s: Played) => s.leader === 1 && s.membership === 'isr';
const isDispensable = (s: Played) =>
  s.isDamaged && s.leader === 2 && s.isOtherAlive && s.membership === 'none' && s.recoverTo === undefined;

test.each<[Step, (situation: Played) => boolean]>([
  ['open', (s) => s.status === 'unopened'],
  ['detach', (s) => s.status === 'offline'],
  ['lead', (s) => s.status === 'intact' && isElected(s)],
  ['follow', (s) => s.status === 'intact' && s.leader === 2],
  ['recover', (s) => s.isDamaged && isElected(s) && s.recoverTo === 7 && s.logEpoch < 5],
  ['end-epoch', (s) => isDispensable(s) && s.roleEpoch === 5],
  ['repair', (s) => isDispensable(s) && s.roleEpoch < 5],
])('an assigned replica takes the step %s exactly when its rule holds', (step, rule) => {
  const expected = situations.filter((each) => each.isAssigned && rule(each));
  expect(expected).not.toEqual([]);
  expect(situations.filter((each) => each.step === step)).toEqual(expected);
});

test('exactly the unassigned replicas are passed to the removal gate', () => {
  expect(situations.filter(({ step, isAssigned }) => (step === 'remove') === isAssigned)).toEqual([]);
});

test('the manual has every pair of order and status, and every replacement', () => {
  const page = readFileSync(new URL('../../../../../docs/internals/replica-lifecycle.md', import.meta.url), 'utf8');
  for (const [order, row] of Object.entries(steps)) {
    expect(page).toMatch(new RegExp(`\\| ${order} \\|[^|]+\\| ${statuses.map((each) => row[each]).join(' \\| ')} \\|`));
  }
  for (const [step, row] of Object.entries(replacements)) {
    for (const [condition, other] of Object.entries(row))
      expect(page).toContain(`| ${step} | ${condition} | ${other} |`);
  }
});
