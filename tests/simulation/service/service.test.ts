// C15. `npm run sim:service` plays all faults and roles.
import { expect, test } from 'vitest';
import { RunLog } from '../swarm/run-log.ts';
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
  const lines: string[] = [];
  expect((await playCase(run, new RunLog((line) => lines.push(line)))).failure).toBeUndefined();
  expect(lines.filter((line) => line.includes('records cannot be fetched'))).toEqual([]);
  expect((await playCase({ ...run, brokerSettings: off, coordinatorSettings: off })).failure).toMatch(violation);
});

test.each([
  ['jobs', 'cut-from-peers'],
  ['transactions', 'delay-300'],
] as const)('%s leave a replaced leader that still responds (%s)', { timeout: 120_000 }, async (workload, fault) => {
  expect((await playCase({ ...sample, fault, workloads: [workload] })).failure).toBeUndefined();
});
