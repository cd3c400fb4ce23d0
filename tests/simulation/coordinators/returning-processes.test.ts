import { addCoordinator, fetchState, removeCoordinator, restoreCoordinator } from '@naru/coordinator';
import { expect, test } from 'vitest';
import { Operator } from './operator.ts';

const leaderOf = ({ cluster }: Operator) => cluster.coordinators[0]?.status().leaderId ?? 0;
const coordinatorOf = ({ cluster }: Operator, id: number) =>
  cluster.coordinators.find((each) => each.status().nodeId === id);

test.each(['follower', 'leader'])('a frozen %s that was removed wakes up and disturbs nothing', async (role) => {
  const operator = await Operator.start(1);
  const { cluster } = operator;
  const { sim } = cluster;
  await operator.untilVoters(1, 2, 3);
  const old = [1, 2, 3].find((id) => (id === leaderOf(operator)) === (role === 'leader')) as number;
  const rest = [1, 2, 3, 4].filter((id) => id !== old);
  cluster.node(`c${old}`).pause();
  await sim.runFor(3_000);
  await operator.on(4, addCoordinator, [1, 2, 3, 4]);
  await cluster.restartCoordinator(4, cluster.coordinatorConfig(4, [1, 2, 3, 4]));
  await sim.runUntil(() => coordinatorOf(operator, 4)?.status().role === 'follower');
  await sim.runFor(1_000);
  await operator.on(4, (client) => removeCoordinator(client, old), rest);
  await operator.create('before', [[1, 2, 3]]);
  const state = () => [
    coordinatorOf(operator, 4)?.status().term,
    ...cluster.brokers.map(({ self }) => self?.brokerEpoch),
  ];
  const before = state();
  cluster.node(`c${old}`).resume();
  await sim.runFor(5_000);
  expect(state()).toEqual(before);
  expect(coordinatorOf(operator, old)?.conditions.map(({ name }) => name)).toContain('no-leader');
  cluster.crashCoordinator(coordinatorOf(operator, 4)?.status().leaderId ?? 0);
  await operator.create('after', [[1, 2, 3]]);
  await operator.send('before', 'value');
  expect(cluster.failures).toEqual([]);
});

test.each([
  { command: 'recover', isCutOff: false },
  { command: 'recover', isCutOff: true },
  { command: 'snapshot restore', isCutOff: true },
])(
  'the frozen majority wakes after $command, cut off from the new leader: $isCutOff',
  async ({ command, isCutOff }) => {
    const operator = await Operator.start(2);
    const { cluster } = operator;
    const { sim } = cluster;
    await operator.untilVoters(1, 2, 3);
    const survivor = [1, 2, 3].find((id) => id !== leaderOf(operator)) as number;
    const frozen = [1, 2, 3].filter((id) => id !== survivor).map((id) => cluster.node(`c${id}`));
    const options = command === 'recover' ? {} : { snapshot: await operator.on(survivor, fetchState) };
    await operator.create('t', [[1, 2, 3]]);
    await operator.send('t', 'before');
    await sim.runFor(1_500);
    for (const node of frozen) node.pause();
    cluster.crashCoordinator(survivor);
    await operator.on(survivor, (client) => restoreCoordinator(client, options));
    await cluster.restartCoordinator(survivor);
    const generation = () => coordinatorOf(operator, survivor)?.tree().get('/recovery')?.stat.czxid ?? Number.NaN;
    const untilRegistered = () =>
      sim.runUntil(() => cluster.brokers.filter(({ self }) => self && self.brokerEpoch > generation()).length === 3);
    await untilRegistered();
    await operator.create('new', [[1, 2, 3]]);
    await operator.send('new', 'restored');
    if (isCutOff) for (const { name } of frozen) sim.network.cut(name, `c${survivor}`);
    for (const node of frozen) node.resume();
    // A broker that starts must not settle for the former quorum.
    cluster.losePowerOfBroker(1);
    cluster.restartLater(1);
    await sim.runFor(5_000);
    await untilRegistered();
    await operator.send('t', 'after');
    sim.network.healAll();
    await operator.untilVoters(1, 2, 3);
    await sim.runFor(3_000);
    cluster.crashCoordinator(survivor);
    await operator.create('last', [[1, 2, 3]]);
    expect([await operator.read('t'), await operator.read('new')]).toEqual([['before', 'after'], ['restored']]);
    expect(cluster.failures).toEqual([]);
  },
);
