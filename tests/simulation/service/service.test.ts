// C15. `npm run sim:service` plays all faults and roles.
import { expect, test } from 'vitest';
import { checkService } from '../checkers/service.ts';
import { RunLog } from '../swarm/run-log.ts';
import { fewPartitions, playCase } from './run.ts';
import { ServiceStage } from './stage.ts';

const sample = { seed: 1, faultMs: 7_000, brokerSettings: fewPartitions };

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

test('workers leave a replaced leader that still responds to them', { timeout: 120_000 }, async () => {
  expect((await playCase({ ...sample, fault: 'cut-from-peers', workloads: ['jobs'] })).failure).toBeUndefined();
});

test('due records that are in flight to a frozen leader go to its successor', { timeout: 120_000 }, async () => {
  const stage = await new ServiceStage({ seed: 1, roles: ['leader'], workloads: ['schedules'] }).start();
  const { replicas } = stage.world.brokers.get(stage.victim) ?? expect.unreachable();
  const targets = replicas.hosted.flatMap(({ partition }) => (partition?.topic.startsWith('timers') ? partition : []));
  await stage.sim.runUntil(() => targets.some((one) => one.isLeader && one.log.logEndOffset > one.highWatermark));
  stage.inject('frozen');
  await stage.sim.runFor(sample.faultMs);
  checkService(stage.figures());
});
