import { expect, test } from 'vitest';
import { batch } from '../log/testing/log-world.ts';
import { producerBatch } from '../log/testing/producer-batches.ts';
import { ReplicaWorld } from './testing/replica-world.ts';

test('a follower that restarts its log at the start of the leader keeps running between the steps', async () => {
  const world = new ReplicaWorld(1);
  await world.start();
  const partition = await world.replica(0);
  const followed = { leader: 2, leaderEpoch: 5 };
  partition.replica.follow(followed);
  let isDone = false;
  const restarting = partition.follower.restartAt(followed, 100, false).then(() => {
    isDone = true;
  });
  await world.simulation.runUntil(() => {
    partition.replica.tick();
    return isDone;
  });
  await restarting;
  expect([partition.log.logStartOffset, partition.log.logEndOffset, partition.highWatermark]).toEqual([100, 100, 100]);
});

test('a follower neither appends nor removes records for a late response', async () => {
  const world = new ReplicaWorld(1);
  await world.start();
  const partition = await world.replica(0);
  const { follower, replica, log } = partition;
  await world.lead(partition, 4, [1]);
  partition.append(batch(3), false);
  const former = { leader: 2, leaderEpoch: 5 };
  const current = { leader: 2, leaderEpoch: 6 };
  for (const followed of [former, current]) replica.follow(followed);
  const response = { records: [batch(1)], highWatermark: 4, logStartOffset: 0 };
  expect(follower.replicate(former, 3, response)).toBe('ignored');
  expect(follower.replicate(current, 0, response)).toBe('ignored');
  await world.complete(follower.restartAt(former, 100, true));
  await world.complete(follower.restartWithBatch(current, { ...response, records: [] }));
  expect([log.logStartOffset, log.logEndOffset]).toEqual([0, 3]);
});

test('a scheduled batch is appended after a gap in its sequence, but never twice', async () => {
  const world = new ReplicaWorld(1);
  await world.start();
  const partition = await world.replica(0);
  await world.lead(partition, 4, [1]);
  const endAfter = (sequence: number): number => {
    partition.appendAcrossGap(producerBatch({ producerId: 7, epoch: 0, sequence, count: 1 }));
    return partition.log.logEndOffset;
  };
  // The sequence numbers 1 to 4 were lost, and 3 arrives late.
  expect([0, 5, 5, 3, 6].map(endAfter)).toEqual([1, 2, 2, 2, 3]);
});

test('a replica serves consumers as a follower only while it follows', async () => {
  const world = new ReplicaWorld(1);
  await world.start();
  const partition = await world.replica(0);
  partition.follower.lastContactMs = () => 10;
  await world.lead(partition, 4, [1]);
  expect(partition.follower.isCurrentSince(0)).toBe(false);
  const followed = { leader: 2, leaderEpoch: 5 };
  partition.replica.follow(followed);
  partition.follower.replicate(followed, 0, { records: [], highWatermark: 0, logStartOffset: 0 });
  expect(partition.follower.isCurrentSince(0)).toBe(true);
});
