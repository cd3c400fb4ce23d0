import { batchLayout } from '@naru/record';
import { describe, expect, test } from 'vitest';
import { batch } from '../log/testing/log-world.ts';
import { ReplicaWorld } from './testing/replica-world.ts';

/** The leader of epoch 1 with two synced records. They are committed only if the leader is alone in the ISR. */
async function leaderWithRecords(isr = [1], seed = 1) {
  const world = new ReplicaWorld(seed);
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
    const files = [...world.node.disk.files()];
    for (const epoch of [2, 3]) await world.lead(partition, epoch);
    await world.complete(partition.log.flush());
    expect(partition.log.leaderEpochs.endOffsetFor(3, 2)).toEqual({ epoch: 3, endOffset: 2 });
    expect([...world.node.disk.files()]).toEqual(files);

    await world.complete(partition.log.lifecycle.truncateTo(2));
    expect([partition.log.latestEpoch, partition.log.leaderEpochs.isDirty]).toEqual([1, false]);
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
      const { world, partition } = await leaderWithRecords([1], step);
      await world.lead(partition, 2, [1]);
      partition.append(batch(1), false);
      if (step > 0) await world.simulation.runFor(step / 4);
      world.node.crash();
      const log = await world.open();
      expect([log.state.kind, log.logEndOffset, log.leaderEpochs.entries]).toEqual(['open', 3, bothEpochs]);
    }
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
    await world.complete(partition.log.lifecycle.truncateTo(2));
    await world.complete(partition.log.flush());
    world.node.crash();
    expect((await world.open()).leaderEpochs.entries).toEqual([{ epoch: 1, startOffset: 1 }]);
  });
});
