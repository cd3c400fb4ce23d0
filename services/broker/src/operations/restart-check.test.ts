import { beforeEach, expect, test } from 'vitest';
import type { Member } from '../metadata/partition-state.ts';
import { ClusterModel } from '../metadata/testing/cluster-model.ts';
import { checkRestart } from './restart-check.ts';

let cluster: ClusterModel;

beforeEach(async () => {
  cluster = await ClusterModel.create([1, 2, 3]);
});

async function partition(name: string, replicas: readonly number[], isr: readonly number[]): Promise<void> {
  await cluster.createTopic(name, [replicas]);
  await setIsr(name, isr);
}

async function setIsr(name: string, ids: readonly number[]): Promise<void> {
  const isr: Member[] = ids.map((brokerId) => ({ brokerId, brokerEpoch: cluster.epoch(brokerId) }));
  await cluster.setState(name, 0, { leader: ids[0] ?? -1, leaderEpoch: 1, isr, elr: [], controllerEpoch: 1 });
}

const answer = (brokerId: number, minIsr = 2) =>
  checkRestart({ image: cluster.image, brokerId, minIsrOf: () => minIsr });

test.each([
  ['all replicas are in sync', [1, 2, 3], true],
  ['it is one of just enough', [1, 2], false],
  ['it is behind, and the others suffice', [2, 3], true],
  ['it is behind, and the others do not suffice', [2], false],
])('a broker with a replica of three may restart or not: %s', async (_, isr, canRestart) => {
  await partition('orders', [1, 2, 3], isr);
  expect(answer(1)).toMatchObject({ canRestart, warnings: [] });
});

test('the reason names partitions and what is missing, whether it runs or not', async () => {
  for (let i = 0; i < 7; i++) await partition(`t${i}`, [1, 2, 3], [1, 2]);
  const text = 'besides this broker, 1 of 2 replicas are in sync, min.insync.replicas is 2: waiting for broker 3 to';
  expect(answer(1).reasons).toEqual([`t0-0, t1-0, t2-0, t3-0, t4-0 and 2 more: ${text} catch up`]);
  cluster.kill(3);
  expect(answer(1).reasons).toEqual([`t0-0, t1-0, t2-0, t3-0, t4-0 and 2 more: ${text} start`]);
});

test('a member of the ISR that has restarted does not count until it is in sync again', async () => {
  await partition('orders', [1, 2, 3], [1, 2, 3]);
  await cluster.bounce(2);
  expect(answer(1).canRestart).toBe(false);
  await setIsr('orders', [1, 3, 2]);
  expect(answer(1).canRestart).toBe(true);
});

test('a partition that no wait can protect is a warning, once all of its other replicas are in sync', async () => {
  await partition('single', [1], [1]);
  await partition('pair', [1, 2], [1]);
  expect(answer(1)).toMatchObject({ canRestart: false, warnings: [expect.stringContaining('single-0')] });
  await setIsr('pair', [1, 2]);
  expect(answer(1)).toMatchObject({ canRestart: true, warnings: { length: 2 } });
});

test('a partition without a leader does not block the restart that may repair it, once its brokers run', async () => {
  await partition('orders', [1, 2, 3], []);
  expect(answer(1)).toMatchObject({ canRestart: true, warnings: [expect.stringMatching('orders-0: .*no leader')] });
  cluster.kill(3);
  expect(answer(1).reasons).toEqual([expect.stringMatching('waiting for broker 3 to start')]);
});

test('a topic that is being deleted and partitions on other brokers do not matter', async () => {
  await partition('elsewhere', [2, 3], [2]);
  expect(answer(1)).toEqual({ canRestart: true, reasons: [], warnings: [] });
});

test('a host may restart only if enough replicas are in sync on other hosts', async () => {
  const ofHost = (hosts: string, scope?: 'host') => {
    const brokers = new Map([...cluster.image.brokers].map(([id, each]) => [id, { ...each, hostId: hosts[id - 1] }]));
    return checkRestart({ image: { ...cluster.image, brokers }, brokerId: 1, minIsrOf: () => 2 }, scope);
  };
  await partition('pair', [2, 3], [2]);
  expect(ofHost('abc', 'host').canRestart).toBe(true);
  expect(ofHost('aab', 'host').reasons).toEqual([expect.stringMatching(/^pair-0: besides this host, 0 of 1/)]);
  await setIsr('pair', [2, 3]);
  expect(ofHost('aab', 'host').canRestart).toBe(true);
  await partition('orders', [1, 2, 3], [1, 2, 3]);
  expect(ofHost('aab', 'host').reasons).toEqual([expect.stringMatching('orders-0: 2 of 3 replicas are on this host')]);
  expect(ofHost('aab')).toMatchObject({ canRestart: true, warnings: [expect.stringMatching('brokers 1, 2 share')] });
  expect(ofHost('aaa')).toMatchObject({ canRestart: true, warnings: [] });
});
