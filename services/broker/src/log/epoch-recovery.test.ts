import { batchLayout, setBaseOffset, setPartitionLeaderEpoch } from '@naru/record';
import { expect, test } from 'vitest';
import { batch, LogWorld } from './testing/log-world.ts';

/** The epochs of the batches of each segment. Epochs change inside segments and between them. */
const layouts = [[[2, 2, 2]], [[2, 2, 3, 3, 6, 7]], [[2, 2], [2]], [[2, 2], [2, 3], [7], [7, 7]]];

// Row 62: with a higher epoch at its end, the log would look more recent than every other replica in an election. With
// an epoch that begins at another offset, it would tell its followers to truncate committed records.
test.each(layouts.map((segments) => ({ segments })))(
  'every corrupt leader epoch beyond the recovery point is rejected at every restart: $segments',
  async ({ segments }) => {
    for (const offset of segments.flat().keys()) {
      for (const bit of [0, 1, 2, 4]) {
        const world = await crashedWithFlippedBit(segments, offset, bit);
        for (let restart = 0; restart < 3; restart++) {
          const { damage, logEndOffset } = await world.open();
          const title = `bit ${bit} at offset ${offset}, restart ${restart}`;
          expect(logEndOffset, title).toBe(offset);
          expect(damage, title).toMatchObject({ beyondRecoveryPoint: true });
          const intact = { endOffset: offset, leaderEpoch: segments.flat()[offset - 1] ?? -1 };
          expect([...world.manager.damaged.values()], title).toMatchObject([intact]);
          world.node.crash();
        }
      }
    }
  },
);

test('R13: a batch whose epoch cannot be recorded is not appended', async () => {
  const world = new LogWorld('no-marker');
  const log = await world.open();
  const append = (offset: number, epoch: number): void => {
    const bytes = batch(1);
    setBaseOffset(bytes, 0, offset);
    setPartitionLeaderEpoch(bytes, 0, epoch);
    log.followerAppender.append(bytes, { fetchOffset: offset });
  };
  for (const offset of [0, 1]) {
    append(offset, 0);
    await world.complete(log.commit());
  }
  // The sync closes the state.
  await world.complete(log.flush());
  world.node.descriptors.openFilesMax = 0;
  expect(() => append(2, 1)).toThrow(expect.objectContaining({ code: 'full' }));
  world.node.descriptors.openFilesMax = Number.POSITIVE_INFINITY;
  expect([log.logEndOffset, log.latestEpoch]).toEqual([2, 0]);
  append(2, 1);
  await world.complete(log.commit());
  for (let restart = 0; restart < 2; restart++) {
    world.node.losePower({ unsynced: 'lost' });
    const { logEndOffset, latestEpoch, damage } = await world.open();
    expect([logEndOffset, latestEpoch, damage]).toEqual([3, 1, undefined]);
  }
});

async function crashedWithFlippedBit(segments: number[][], offset: number, bit: number): Promise<LogWorld> {
  const world = new LogWorld('corrupt-epoch');
  const log = await world.open();
  const places: [file: string, position: number][] = [];
  for (const epochs of segments) {
    if (places.length > 0) log.lifecycle.roll(places.length);
    const file = world.path(`${String(places.length).padStart(20, '0')}.log`);
    let position = 0;
    for (const epoch of epochs) {
      if (epoch > log.latestEpoch) await world.complete(log.assignEpoch(epoch, places.length, { mayDefer: true }));
      const records = batch(1);
      log.appendAsLeader(records, epoch, 0);
      places.push([file, position]);
      position += records.length;
    }
  }
  world.node.crash();
  const [file, position] = places[offset] as [string, number];
  world.node.disk.flipBit(file, 8 * (position + batchLayout.partitionLeaderEpoch + 3) + bit);
  return world;
}
