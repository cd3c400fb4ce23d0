import { addCoordinator, removeCoordinator } from '@naru/coordinator';
import { expect, test } from 'vitest';
import { Operator } from './operator.ts';

test('brokers keep their sessions while every coordinator is replaced, and find the new ones after a restart', async () => {
  const operator = await Operator.start(1);
  const { cluster } = operator;
  const epochs = () => cluster.brokers.map(({ self }) => self?.brokerEpoch);
  const before = epochs();
  for (const old of [1, 2, 3]) {
    const members = [old, old + 1, old + 2, old + 3];
    await operator.on(old + 3, addCoordinator, members);
    await cluster.restartCoordinator(old + 3, cluster.coordinatorConfig(old + 3, members));
    await operator.untilVoters(...members);
    await operator.on(old + 3, (client) => removeCoordinator(client, old), members);
    await cluster.sim.runFor(2_000);
    cluster.crashCoordinator(old);
  }
  await cluster.sim.runFor(5_000);
  expect(cluster.coordinators.flatMap(({ conditions }) => conditions)).toEqual([]);
  cluster.crashCoordinator(cluster.coordinators[0]?.status().leaderId ?? 0);
  await cluster.sim.runFor(10_000);
  expect(epochs()).toEqual(before);
  cluster.losePowerOfBroker(1);
  await cluster.restartBroker(1);
  await operator.create('t', [[1, 2, 3]]);
});

test('a single coordinator grows, and a new one does not count before it runs', async () => {
  const operator = await Operator.start(2, {}, 1);
  const { cluster } = operator;
  await expect(operator.on(1, (client) => removeCoordinator(client, 1))).rejects.toThrow('the only voter');
  for (const id of [2, 3, 3]) await operator.on(id, addCoordinator, [1, 2, 3]);
  await operator.create('t', [[1, 2, 3]]);
  for (const id of [2, 3]) await cluster.restartCoordinator(id, cluster.coordinatorConfig(id, [1, 2, 3]));
  await operator.untilVoters(1, 2, 3);
  await cluster.sim.runFor(3_000);
  cluster.crashCoordinator(1);
  await operator.create('u', [[1, 2, 3]]);
});

test('a removal that would cost the majority is refused, and a lost coordinator can be removed', async () => {
  const operator = await Operator.start(3);
  await operator.untilVoters(1, 2, 3);
  operator.cluster.crashCoordinator(3);
  const remove = (id: number) => operator.on(1, (client) => removeCoordinator(client, id));
  await expect(remove(2)).rejects.toThrow('first start or remove coordinator 3');
  await expect(remove(9)).rejects.toThrow('not a member; the voters are 1, 2, 3');
  await remove(3);
  await operator.untilVoters(1, 2);
});

test('a broker whose coordinator.connect was changed does not use the saved addresses', async () => {
  const settings: Record<string, unknown> = {};
  const { cluster } = await Operator.start(4, settings);
  await cluster.sim.runFor(2_000);
  cluster.crashBroker(1);
  settings['coordinator.connect'] = 'client:2181';
  cluster.restartLater(1);
  await cluster.sim.runFor(10_000);
  expect(cluster.broker(2).publisher.image.brokers.has(1)).toBe(false);
});
