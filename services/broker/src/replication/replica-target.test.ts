import { expect, test } from 'vitest';
import type { PartitionImage } from '../metadata/metadata-image.ts';
import type { PartitionState } from '../metadata/partition-state.ts';
import { canSpare, targetOf } from './core/replica-lifecycle.ts';

const leader = { brokerId: 1, brokerEpoch: 10 };
const self = { brokerId: 2, brokerEpoch: 20 };
const registrations = new Map([leader, self].map(({ brokerId, brokerEpoch }) => [brokerId, brokerEpoch]));

test.each<[string, boolean, Partial<PartitionState>]>([
  ['the replica is not a member', true, {}],
  ['the replica is in the ISR', false, { isr: [leader, self] }],
  ['the replica is in the ELR', false, { elr: [self] }],
  ['an earlier incarnation is in the ISR', false, { isr: [leader, { ...self, brokerEpoch: 5 }] }],
  ['the leader has restarted', false, { isr: [{ ...leader, brokerEpoch: 5 }] }],
  ['the leader has not truncated its own damage', false, { recoverTo: 7 }],
])('rows 57, 58: if %s, the permission to discard a damaged log is %s', (_, mayRepair, change) => {
  const state = { leader: 1, leaderEpoch: 3, isr: [leader], elr: [], controllerEpoch: 1, ...change };
  const image: PartitionImage = { replicas: [1, 2], adding: [], removing: [], state, stateVersion: 4, stateZxid: 30 };
  expect(targetOf(image, self, registrations)).toMatchObject({ kind: 'follower', mayRepair });
});

test('a log is neither deleted nor repaired while the metadata lacks its partition, its state or a leader', () => {
  const image: PartitionImage = {
    replicas: [1, 2],
    adding: [],
    removing: [],
    state: undefined,
    stateVersion: -1,
    stateZxid: 0,
  };
  expect(targetOf(undefined, self, registrations)).toEqual({ kind: 'closed' });
  expect(targetOf(image, self, registrations)).toBeUndefined();
  const ledBy = (id: number) => ({ leader: id, leaderEpoch: 3, isr: [leader], elr: [], controllerEpoch: 1 });
  const states = [undefined, ledBy(-1), ledBy(1)];
  expect(states.map((state) => canSpare({ ...image, state }, 1, 1))).toEqual([false, false, true]);
});
