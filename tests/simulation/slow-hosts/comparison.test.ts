// Row 111. `npm run sim:slow-hosts` plays all cases, and compares them with earlier releases.
import { expect, test } from 'vitest';
import { play } from './cases.ts';
import type { Cluster } from './cluster.ts';
import { faults } from './faults.ts';

const options = { timeout: 180_000 };
const run = (name: string) => play({ name, versions: [], seed: 1 });

const toleratedIn = ({ hosts }: Cluster): string[] =>
  hosts.flatMap(({ broker }) =>
    (broker?.consoleParts.conditions.report() ?? []).flatMap(({ name, text }) =>
      name === 'slowness-tolerated' ? text : [],
    ),
  );

test.each(['idle/sync-300+sync-300', 'replay/degraded'])('%s ends with quick writes', options, async (name) => {
  const { medianMs, cluster } = await run(name);
  expect(medianMs).toBeLessThan(10);
  expect(toleratedIn(cluster)).toEqual([]);
});

test(
  'a hung disk costs less than three seconds while the commits of a bulk load are long on all hosts',
  options,
  async () => {
    expect((await run('burst-small-segments/hung')).longestMs).toBeLessThan(3_000);
  },
);

test('a replay that saturates any disk moves its leader once and back, and a condition says so', options, async () => {
  const { movesCount, cluster } = await run('replay-fills-disk/none');
  expect(movesCount).toBe(2);
  const text = /broker 1 on b1 has recently needed \d+ ms to sync .* followed a load .* until that load ends/;
  expect(toleratedIn(cluster)).toEqual([expect.stringMatching(text)]);
});

test('a slow disk does not return because a load slows the disk of another broker', options, async () => {
  expect((await run('backup/sync-300')).movesCount).toBe(1);
});

test('a bulk load without idempotence waits for the responses of its former leader', options, async () => {
  expect(await run('burst-small-segments/sync-50')).toMatchObject({ movesCount: 1, duplicatesCount: 0 });
});

test('the steady load of a busy broker does not excuse a second starved host', options, async () => {
  expect((await run('hot/starved+starved')).medianMs).toBeLessThan(30);
});

test('a single long sync does not end the result of a trial', options, async () => {
  const { cluster } = await run('replay-fills-disk/none');
  const leaders = new Set<unknown>();
  for (let stalls = 0; stalls < 3; stalls++) {
    const heal = faults.hung(cluster.hosts[0], cluster);
    await cluster.sim.runFor(1200);
    heal();
    for (let i = 0; i < 16; i++) {
      await cluster.sim.runFor(250);
      leaders.add(cluster.leaderOf('load'));
    }
  }
  expect([...leaders]).toEqual([1]);
});

test('a condition says why a partition needs a slow broker', options, async () => {
  const { cluster } = await run('idle/sync-300');
  const { sim, hosts } = cluster;
  const maintenance = hosts[1].broker?.maintenance ?? expect.unreachable();
  await sim.complete(maintenance.begin());
  await sim.runFor(3_000);
  const stays = 'broker 1 on b1 needs \\d+ ms .* stays in the ISR of measured-0, measured-1, measured-2, because';
  expect(toleratedIn(cluster)).toEqual([expect.stringMatching(`${stays} .* maintenance mode, until`)]);
  await sim.complete(maintenance.end());
  hosts[2].node.crash();
  hosts[2].broker = undefined;
  await sim.runFor(12_000);
  expect(toleratedIn(cluster)).toEqual([
    expect.stringMatching(/broker 1 on b1 needs .* until three brokers are registered/),
  ]);
});
