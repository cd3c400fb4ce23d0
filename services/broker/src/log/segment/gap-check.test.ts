// Row 68: recovery after a crash must not accept a batch of a compacted log at a wrong offset.
import { readInt64, setBaseOffset, setPartitionLeaderEpoch } from '@naru/record';
import { expect, test } from 'vitest';
import { batchesIn } from '../testing/compacted-log.ts';
import { batch, LogWorld, readAll, smallConfig } from '../testing/log-world.ts';
import { permit } from '../testing/permit.ts';
import { segmentName } from './segment.ts';

/** Each batch has two records. A segment holds three batches. */
const baseOffsets = [0, 2, 6, 8, 12, 14, 16, 20, 26];
const batchBytes = batch(2).length;

/** A follower's log, of which `syncedCount` batches were synced. */
async function killedLog(syncedCount = baseOffsets.length): Promise<LogWorld> {
  const world = new LogWorld('gaps', { ...smallConfig, 'segment.bytes': 3 * batchBytes });
  const log = await world.open();
  for (const [i, offset] of baseOffsets.entries()) {
    const bytes = batch(2);
    setBaseOffset(bytes, 0, offset);
    setPartitionLeaderEpoch(bytes, 0, 0);
    log.followerAppender.append(bytes, { fetchOffset: log.logEndOffset });
    if (i === syncedCount - 1) await world.complete(log.flush());
  }
  world.node.crash();
  return world;
}

function placeOf(world: LogWorld, index: number): { path: string; position: number } {
  const path = world.path(`${segmentName(baseOffsets[index - (index % 3)] as number)}.log`);
  return { path, position: (index % 3) * batchBytes };
}

test.each([...baseOffsets.keys()])('a flipped bit in the base offset of batch %i is never kept', async (index) => {
  for (let bit = 0; bit < 64; bit++) {
    // Only the last byte can move a batch to another offset of the log. The batches share the other bits between them.
    if (bit < 56 && bit % 8 !== index % 8) continue;
    const world = await killedLog();
    const { path, position } = placeOf(world, index);
    world.node.disk.flipBit(path, 8 * position + bit);
    const log = await world.open();
    expect(log.state.kind, `bit ${bit}`).toBe('damaged');
    const kept = batchesIn(await readAll(world, log)).map((bytes) => readInt64(bytes, 0));
    expect(kept, `bit ${bit}`).toEqual(baseOffsets.slice(0, kept.length));
    // The sum of the offsets does not show which batch of the segment has moved.
    expect(kept.length, `bit ${bit}`).toBeGreaterThanOrEqual(index - (index % 3));
    expect(kept.length, `bit ${bit}`).toBeLessThanOrEqual(index);
  }
});

test('gaps that were never synced are kept after a crash', async () => {
  expect(await (await killedLog(6)).open()).toMatchObject({ damage: undefined, logEndOffset: 28 });
});

test('an unsynced batch cannot move beyond the gaps that were appended', async () => {
  const world = await killedLog(8);
  const { path, position } = placeOf(world, 8);
  world.node.disk.flipBit(path, 8 * (position + 6));
  expect((await world.open()).damage).toMatchObject({ offset: 22, beyondRecoveryPoint: true });
});

test.each([
  [8, 'open'],
  [9, 'damaged'],
])('a torn batch does not discard the batch before it (%i synced batches)', async (syncedCount, kind) => {
  const world = await killedLog(syncedCount);
  const { path, position } = placeOf(world, 8);
  world.node.disk.writeAtRest(path, Buffer.from(world.node.disk.contentOf(path)).fill(0, position));
  const log = await world.open();
  expect([log.state.kind, log.logEndOffset]).toEqual([kind, 22]);
});

test('a repair removes invalid bytes after the last batch of a closed segment', async () => {
  const world = await killedLog();
  const { path } = placeOf(world, 0);
  world.node.disk.writeAtRest(path, Buffer.concat([world.node.disk.contentOf(path), Buffer.alloc(100, 1)]));
  const log = await world.open();
  expect(log.damage).toMatchObject({ offset: 8, position: 3 * batchBytes });
  await world.complete(log.lifecycle.truncateTo(permit, 8));
  expect([log.state.kind, log.logEndOffset]).toEqual(['open', 8]);
  expect(world.node.disk.contentOf(path)).toHaveLength(3 * batchBytes);
});
