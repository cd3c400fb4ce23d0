import { describe, expect, test, vi } from 'vitest';
import { batch, smallConfig } from '../log/testing/log-world.ts';
import { ReplicaWorld } from './testing/replica-world.ts';

test('without flush.before.ack, a deferred append is acknowledged only after its write (row 76)', async () => {
  const world = new ReplicaWorld(1, { ...smallConfig, 'segment.bytes': 1_000_000 });
  world.tailBytes = 500_000;
  await world.start();
  const partition = await world.replica(0);
  const { log, replica } = partition;
  const append = () => partition.append(batch(1, { valueBytes: 40_000 }), true);
  const tickTwice = async () => {
    for (let i = 0; i < 2; i++) {
      if (!replica.isDormant) replica.tick();
      await world.simulation.runFor(1_000);
    }
  };
  await world.lead(partition, 5, [1]);
  append();
  await tickTwice();

  append();
  const acknowledged = vi.fn();
  replica.awaitReplication(2, { acknowledged });
  world.node.disk.fillUpAfter(100);
  log.updateConfig({ ...log.config, 'flush.before.ack': false });
  replica.rulesChanged({ ...world.partitionOptions().rules, flushBeforeAck: false });
  await tickTwice();
  expect(acknowledged).not.toHaveBeenCalled();

  world.node.disk.fillUpAfter(Infinity);
  await tickTwice();
  expect(acknowledged).toHaveBeenCalledWith('replicated');
  append();
  expect(replica.state).toMatchObject({ highWatermark: 3, flushedOffset: 2 });
  world.node.crash();
  expect((await world.open()).logEndOffset).toBe(3);
});

test('without flush.before.ack, the deferred appends of a follower do not count (row 76)', async () => {
  const world = new ReplicaWorld(1);
  await world.start();
  const partition = await world.replica(0);
  await world.lead(partition, 5, [1, 2]);
  partition.replica.rulesChanged({ ...world.partitionOptions().rules, flushBeforeAck: false });
  for (let i = 0; i < 2; i++) partition.append(batch(1), false);
  const follower = partition.state.leader!.inSync.committed[1]!;
  const fetch = {
    ...follower,
    leaderEpoch: 5,
    lastFetchedEpoch: 5,
    logStartOffset: 0,
    fetchOffset: 2,
    flushedOffset: 0,
  };
  partition.followerFetched({ ...fetch, writtenOffset: 1 });
  expect(partition.highWatermark).toBe(1);
  partition.followerFetched(fetch);
  expect(partition.highWatermark).toBe(2);
});

describe('a leader whose disk has refused a deferred append (row 74)', () => {
  /** The log has one written record before that append. */
  async function blocked(replicas: number[]) {
    const world = new ReplicaWorld(1, { ...smallConfig, 'segment.bytes': 1_000_000 });
    world.tailBytes = 500_000;
    await world.start();
    const partition = await world.replica(0);
    await world.lead(partition, 5, replicas);
    partition.replica.stateObserved(partition.state.leader!.leadership.state, 5, replicas);
    partition.append(batch(1), false);
    partition.append(batch(1, { valueBytes: 40_000 }), true);
    world.node.disk.fillUpAfter(10_000);
    return { world, partition };
  }

  test('answers a request for the latest offset with the acknowledged records', async () => {
    const { world, partition } = await blocked([1]);
    await world.complete(partition.acknowledgedIsCommitted()!);
    expect(partition.highWatermark).toBe(1);
  });
});
