import { beforeEach, expect, test } from 'vitest';
import type { Member } from '../../metadata/partition-state.ts';
import { updateRegistration } from '../../metadata/registration.ts';
import type { ClusterModel } from '../../metadata/testing/cluster-model.ts';
import type { ModelSession } from '../../metadata/testing/coordinator-model.ts';
import { plan } from './planner.ts';
import { decide, execute, set, threeInSync, viewOf } from './testing/planned-cluster.ts';

let cluster: ClusterModel;
let members: Record<number, Member>;

beforeEach(async () => {
  ({ cluster, members } = await threeInSync());
});

const membersOf = (...ids: readonly number[]): Member[] => ids.map((id) => members[id] as Member);

async function maintain(brokerId: number, inMaintenance = true): Promise<void> {
  const session = cluster.sessions.get(brokerId) as ModelSession;
  await updateRegistration(session, members[brokerId] as Member, (before) => ({ ...before, inMaintenance }));
}

test('a broker in maintenance mode hands over its leadership and stays in sync', async () => {
  await maintain(1);
  const write = decide(cluster);
  expect(write).toMatchObject({ reason: 'elected', after: { leader: 2, leaderEpoch: 5, isr: membersOf(1, 2, 3) } });
  await execute(cluster, write);
  expect(decide(cluster)).toBeUndefined();
  const preferred = () => plan(viewOf(cluster.image), { kind: 'preferred-leaders', imbalancePercentage: 0 });
  expect(preferred()).toEqual([]);
  await maintain(1, false);
  expect(preferred()).toMatchObject([{ after: { leader: 1 } }]);
});

test('it leads only while no other replica can', async () => {
  await maintain(1);
  await set(cluster, { leader: 1, isr: membersOf(1) });
  expect(decide(cluster)).toBeUndefined();
  await set(cluster, { leader: 1, isr: membersOf(1, 3) });
  expect(decide(cluster)).toMatchObject({ after: { leader: 3 } });
  cluster.kill(2);
  cluster.kill(3);
  await set(cluster, { leader: 3, isr: membersOf(1, 3) });
  expect(decide(cluster)).toMatchObject({ after: { leader: 1, isr: membersOf(1) } });
});

test('it takes over from a broker that is shutting down if no other can', async () => {
  await maintain(2);
  await set(cluster, { leader: 1, isr: membersOf(1, 2) });
  expect(decide(cluster, { stopping: [1] })).toMatchObject({ after: { leader: 2, isr: membersOf(2) } });
});

test('two brokers in maintenance mode do not pass a partition back and forth', async () => {
  await maintain(1);
  await maintain(2);
  await set(cluster, { leader: 1, isr: membersOf(1, 2) });
  expect(decide(cluster)).toBeUndefined();
});
