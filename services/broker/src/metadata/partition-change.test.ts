import { expect, test } from 'vitest';
import * as change from './partition-change.ts';
import type { PartitionState } from './partition-state.ts';
import { decodePartitionState, encodePartitionState } from './partition-state-codec.ts';

const [one, two] = [
  { brokerId: 1, brokerEpoch: 10 },
  { brokerId: 2, brokerEpoch: 20 },
];
const members = { isr: [one], elr: [two], controllerEpoch: 1 };
const history = {
  uncleanEpoch: 101,
  uncomparedEpoch: 102,
  abandonedEpochs: [103, 104],
  firstEpoch: 100,
  deletedBelow: 2 ** 40,
  leaderDeletion: { offset: 2 ** 39, epoch: 102 },
  removed: new Map([[3, 105]]),
} as const;
const unconfirmed = { ...members, ...history, leader: 1, leaderEpoch: 106, isUnconfirmed: true };

test('a leader stays unconfirmed until a follower has matched its log', () => {
  const again = (before: PartitionState) => change.elect(before, { ...members, leader: 1 }, 'running');
  expect(again(unconfirmed).isUnconfirmed).toBe(true);
  expect(again(change.goOffline(unconfirmed, members)).isUnconfirmed).toBe(true);
  expect(
    change.changeIsr(unconfirmed, { ...members, isr: [one, two], elr: [] }, undefined).isUnconfirmed,
  ).toBeUndefined();
});

test('the history of a partition survives elections, ISR changes and the znode', () => {
  const elected = change.elect(change.goOffline(unconfirmed, members), { ...members, leader: 1 }, 'compared');
  const state = change.nextEpoch(change.changeIsr(change.shrinkIsr(elected, members), members, undefined));
  expect(decodePartitionState('/state', encodePartitionState(state))).toEqual({
    ...members,
    ...history,
    leader: 1,
    leaderEpoch: 109,
  });
});

test('a broker cannot be in both the ISR and the ELR', () => {
  expect(() => change.shrinkIsr(unconfirmed, { ...members, isr: [one, two] })).toThrow('disjoint');
});
