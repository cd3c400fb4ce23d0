import { batchLayout } from '@naru/record';
import { assert } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import { stateFileName } from '../log/state/state-file.ts';
import { batch, smallConfig } from '../log/testing/log-world.ts';
import { permit } from '../log/testing/permit.ts';
import { ReplicaWorld } from './testing/replica-world.ts';

/** The leader of epoch 1 with two synced records. They are committed only if the leader is alone in the ISR. */
async function leaderWithRecords(isr = [1], world = new ReplicaWorld(1)) {
  await world.start();
  const partition = await world.replica(0);
  await world.lead(partition, 1, isr);
  partition.append(batch(2), false);
  await world.simulation.runFor(1_000);
  return { world, partition };
}

const bothEpochs = [
  { epoch: 1, startOffset: 0 },
  { epoch: 2, startOffset: 2 },
];

describe('row 62: the epoch of a new leader', () => {
  test('needs no write if the partition is idle', async () => {
    const { world, partition } = await leaderWithRecords();
    await world.complete(world.manager.checkpoint());
    const state = world.node.disk.contentOf(world.path(stateFileName));
    for (const epoch of [2, 3]) await world.lead(partition, epoch);
    await world.complete(partition.log.flush());
    expect(partition.log.leaderEpochs.endOffsetFor(3, 2)).toEqual({ epoch: 3, endOffset: 2 });

    await world.complete(partition.log.lifecycle.truncateTo(permit, 2));
    await world.complete(partition.log.flush());
    expect(partition.log.latestEpoch).toBe(1);
    expect(world.node.disk.contentOf(world.path(stateFileName))).toEqual(state);
  });

  test.each([
    ['the leader may commit earlier records', [1, 2], undefined],
    ['the election was unclean', [1], 2],
  ])('is durable immediately if %s', async (_, isr, uncleanEpoch) => {
    const { world, partition } = await leaderWithRecords(isr);
    await world.lead(partition, 2, isr, uncleanEpoch);
    world.node.losePower({ unsynced: 'lost' });
    expect((await world.open()).leaderEpochs.entries).toEqual(bothEpochs);
  });

  test('survives with its first batch, whenever the process is killed', async () => {
    for (let step = 0; step < 40; step++) {
      const { world, partition } = await leaderWithRecords([1], new ReplicaWorld(step));
      await world.lead(partition, 2, [1]);
      partition.append(batch(1), false);
      if (step > 0) await world.simulation.runFor(step / 4);
      world.node.crash();
      const log = await world.open();
      expect([log.state.kind, log.logEndOffset, log.leaderEpochs.entries]).toEqual(['open', 3, bothEpochs]);
    }
  });

  test.each([false, true])('survives a move to another directory and a kill (flushed: %s)', async (flushes) => {
    for (let step = 0; step < 60; step++) {
      const world = new ReplicaWorld(step);
      world.directories = ['/a', '/b'];
      const { partition } = await leaderWithRecords([1], world);
      await world.lead(partition, 2, [1]);
      const { log } = partition;
      const [target] = world.manager.directories.online.filter(({ logs }) => !logs.has(log));
      assert(target !== undefined, 'the broker has a second directory');
      const moving = world.manager.mover.move(log, target);
      await world.simulation.runFor(step);
      log.appendAsLeader(batch(1), 2, 0);
      await world.complete(Promise.all([moving, flushes && log.flush()]));
      await world.simulation.runFor(1_000);
      expect(world.manager.mover.counts).toMatchObject({ completed: 1, failed: 0 });
      world.node.crash();
      const moved = await world.open();
      expect([moved.state.kind, moved.logEndOffset, moved.leaderEpochs.entries]).toEqual(['open', 3, bothEpochs]);
    }
  });

  test('is synced after its first batch with flush.before.ack=false', async () => {
    const world = new ReplicaWorld(1, { ...smallConfig, 'flush.before.ack': false });
    world.flushBeforeAck = false;
    const { partition } = await leaderWithRecords([1], world);
    await world.lead(partition, 2, [1]);
    partition.append(batch(1), false);
    await world.simulation.runFor(1_000);
    world.node.losePower({ unsynced: 'lost' });
    expect((await world.open()).leaderEpochs.entries).toEqual(bothEpochs);
  });

  test('needs no space besides that of its first batch', async () => {
    const { world, partition } = await leaderWithRecords();
    await world.lead(partition, 2, [1]);
    const records = batch(1);
    world.node.disk.fillUpAfter(records.length);
    partition.append(records, false);
    await world.simulation.runFor(5_000);
    expect([partition.log.state.kind, partition.highWatermark]).toEqual(['open', 3]);
    world.node.losePower({ unsynced: 'lost' });
    const log = await world.open();
    expect([log.logEndOffset, log.leaderEpochs.entries]).toEqual([3, bothEpochs]);
  });

  test('exposes a corrupt epoch in its first batch once that batch is synced', async () => {
    const { world, partition } = await leaderWithRecords();
    const position = partition.log.sizeBytes;
    await world.lead(partition, 2, [1]);
    partition.append(batch(1), false);
    await world.complete(world.manager.checkpoint());
    world.node.losePower({ unsynced: 'lost' });
    const lowestEpochByte = position + batchLayout.partitionLeaderEpoch + 3;
    world.node.disk.flipBit(world.path('00000000000000000000.log'), 8 * lowestEpochByte + 4);
    expect((await world.open()).damage).toMatchObject({ offset: 2 });
  });

  test('is removed from the file by a truncation if another change has written it', async () => {
    const { world, partition } = await leaderWithRecords();
    await world.lead(partition, 2, [1]);
    await world.complete(partition.deleteRecordsBefore(1));
    await world.complete(partition.log.lifecycle.truncateTo(permit, 2));
    await world.complete(partition.log.flush());
    world.node.crash();
    expect((await world.open()).leaderEpochs.entries).toEqual([{ epoch: 1, startOffset: 1 }]);
  });
});
