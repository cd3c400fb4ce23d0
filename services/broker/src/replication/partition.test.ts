import { expect, test } from 'vitest';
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
