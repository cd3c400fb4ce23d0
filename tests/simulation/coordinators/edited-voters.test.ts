// Row 80: an edited list of voters either works or changes nothing.

import { removeCoordinator } from '@naru/coordinator';
import { expect, test } from 'vitest';
import { Operator } from './operator.ts';

async function singleCoordinator() {
  const operator = await Operator.start(1, {}, 1);
  await operator.create('t', [[1, 2, 3]]);
  await operator.send('t', 'before');
  const { cluster } = operator;
  for (const id of [2, 3, 4, 5]) cluster.sim.addNode(`c${id}`).crash();
  const start = async (ids: number[], members: number[]) => {
    for (const id of ids) await cluster.restartCoordinator(id, cluster.coordinatorConfig(id, members));
  };
  const expectService = async () => {
    await operator.create('new', [[1]]);
    expect(await operator.read('t')).toEqual(['before']);
    expect(cluster.failures).toEqual([]);
  };
  return { operator, cluster, start, expectService };
}

test.each([[[1, 2, 3]], [[1, 2, 3, 4, 5]]])(
  'the quorum grows when all nodes start with the members %j',
  async (ids) => {
    const { operator, cluster, start, expectService } = await singleCoordinator();
    cluster.crashCoordinator(1);
    await start(ids.slice(1), ids);
    await cluster.sim.runFor(10_000);
    await start([1], ids);
    await operator.untilVoters(...ids);
    await expectService();
  },
);

test('empty nodes beside a coordinator with the old settings elect nobody, and name the command', async () => {
  const { cluster, start, expectService } = await singleCoordinator();
  await start([2, 3], [1, 2, 3]);
  await cluster.sim.runFor(60_000);
  expect(cluster.coordinators.map((each) => each.status().leaderId)).toEqual([1, 0, 0]);
  expect(cluster.coordinators[1]?.status().trouble).toMatch(/not a member.*naru coordinator add/);
  await expectService();
});

test('empty nodes that have stopped waiting do not displace the state', async () => {
  const { cluster, start, expectService } = await singleCoordinator();
  cluster.crashCoordinator(1);
  await start([2, 3], [1, 2, 3]);
  await cluster.sim.runUntil(() => cluster.coordinators.some((each) => each.status().leaderId > 0));
  // Another election gives their log a later term than that of coordinator 1.
  await cluster.sim.runFor(1_000);
  for (const id of [2, 3]) cluster.crashCoordinator(id);
  await start([2, 3], [1, 2, 3]);
  await cluster.sim.runFor(40_000);
  await start([1], [1, 2, 3]);
  await cluster.sim.runFor(10_000);
  await expectService();
});

test('a sole voter whose settings name unreachable members waits, and works again with its old settings', async () => {
  const { cluster, start, expectService } = await singleCoordinator();
  cluster.crashCoordinator(1);
  await start([1], [1, 2, 3]);
  await cluster.sim.runFor(60_000);
  expect(cluster.coordinators[0]?.status().trouble).toMatch(/only voter.*coordinator 2 at c2/);
  cluster.crashCoordinator(1);
  await start([1], [1]);
  await expectService();
});

test('a removed coordinator that starts again says that it is not a member', async () => {
  const operator = await Operator.start(1);
  const { cluster } = operator;
  await operator.untilVoters(1, 2, 3);
  cluster.crashCoordinator(3);
  await cluster.sim.runFor(3_000);
  await operator.on(1, (client) => removeCoordinator(client, 3));
  await cluster.restartCoordinator(3);
  await cluster.sim.runFor(5_000);
  expect(cluster.coordinators[2]?.status().trouble).toMatch('coordinator 3 is not a member');
});
