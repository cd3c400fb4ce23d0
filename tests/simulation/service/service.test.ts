// C15. `npm run sim:service` plays all faults and roles.
import { expect, test } from 'vitest';
import { fewPartitions, playCase } from './run.ts';

const sample = { seed: 1, faultMs: 7_000, brokerSettings: fewPartitions };

test('all services continue while the host with all roles is frozen', { timeout: 120_000 }, async () => {
  const { lines, failure } = await playCase({ ...sample, fault: 'frozen' });
  expect(failure, lines.join('\n')).toBeUndefined();
});

test.each([
  ['sync-300', /^C15: write p50/],
  ['cut-off', /^C15: write took/],
] as const)('%s violates C15 only without fast failover', { timeout: 120_000 }, async (fault, violation) => {
  const run = { ...sample, fault, workloads: ['records'] } as const;
  const off = { 'fast.failover.enable': false };
  expect((await playCase(run)).failure).toBeUndefined();
  expect((await playCase({ ...run, brokerSettings: off, coordinatorSettings: off })).failure).toMatch(violation);
});

test('workers leave a replaced leader that still responds to them', { timeout: 120_000 }, async () => {
  expect((await playCase({ ...sample, fault: 'cut-from-peers', workloads: ['jobs'] })).failure).toBeUndefined();
});
