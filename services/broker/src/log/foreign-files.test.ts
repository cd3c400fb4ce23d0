// Row 98: a well-formed file of another log, or of an earlier history, is not combined with this log.

import { expect, test } from 'vitest';
import type { PartitionLog } from './partition-log.ts';
import { JournalWorld } from './testing/journal-world.ts';
import { batch, manifestPath, readAll } from './testing/log-world.ts';
import { permit } from './testing/permit.ts';
import { marker, transactionalBatch } from './testing/transactional-log.ts';

/** Closes the logs, applies `damage`, and opens them again. */
async function restarted(
  world: JournalWorld,
  { topicId }: PartitionLog,
  damage = (): void => {},
): Promise<PartitionLog> {
  await world.complete(world.manager.close(1));
  world.node.crash();
  damage();
  return (await world.start()).get(topicId, 0) as PartitionLog;
}

/** Writes two topics with the same name, and gives the second one the files of the first that have these suffixes. */
async function withOldFiles(
  suffixes: readonly string[],
  old: Uint8Array[],
  current: Uint8Array[],
  damage?: (world: JournalWorld) => void,
) {
  const world = new JournalWorld();
  await world.start();
  const first = await world.leasedLog();
  for (const records of old) await world.write(first, records);
  await restarted(world, first);
  const restores = suffixes.map((suffix) => world.backUp(suffix));
  await world.complete(world.manager.delete(permit, first.topicId, 0));
  const second = await world.leasedLog('topic', 'B'.repeat(22));
  for (const records of current) await world.write(second, records);
  const log = await restarted(world, second, () => {
    for (const restore of restores) restore();
    damage?.(world);
  });
  return { world, log };
}

const plain = (count: number, fromMs = 1_000): Uint8Array[] =>
  Array.from({ length: count }, (_, i) => batch(1, { timestampMs: fromMs + i }));
const begin = (producerId: number): Uint8Array => transactionalBatch({ producerId });
const abort = (producerId: number): Uint8Array => marker(producerId, 'abort');

test('the snapshot of a deleted topic hides no transaction', async () => {
  const { log } = await withOldFiles(['.snapshot'], plain(6), [begin(7), ...plain(5)]);
  expect(log.damage).toBeUndefined();
  expect(log.committed.lastStableOffset(log.logEndOffset)).toBe(1);
});

test('the transaction index of a deleted topic is rebuilt', async () => {
  const { world, log } = await withOldFiles(['.txnindex'], [begin(7), abort(7)], [begin(8), abort(8)]);
  expect(await world.complete(log.committed.read(0, 10_000, 3))).toMatchObject({ aborted: [{ producerId: 8 }] });
});

test('the time index of a deleted topic is rebuilt', async () => {
  const { world, log } = await withOldFiles(['.timeindex'], plain(20, 2_000), plain(20, 5_000));
  expect(await world.complete(log.offsetForTimestamp(5_002))).toMatchObject({ offset: 3 });
});

test('the checkpoints of a deleted topic do not apply', async () => {
  const { world, log } = await withOldFiles(['-offset-checkpoint'], plain(9), plain(2));
  expect(log.damage).toBeUndefined();
  expect(world.manager.highWatermarkAtStart(log)).toBe(0);
});

test('the segment of a deleted topic is damage until it is removed', async () => {
  const { world, log } = await withOldFiles(['.log'], plain(3), plain(3));
  const again = await restarted(world, log);
  expect(again.damage).toMatchObject({ offset: 0, isForeign: true });
  await world.complete(again.lifecycle.truncateTo(permit, 0));
  await world.complete(again.assignEpoch(2, 0));
  await world.write(again);
  expect((await restarted(world, again)).damage).toBeUndefined();
});

test('the loss of the manifest does not make the files of a deleted topic acceptable', async () => {
  const loseManifest = (world: JournalWorld): void => world.node.disk.loseFile(manifestPath);
  const segment = await withOldFiles(['.log'], plain(3), plain(3), loseManifest);
  expect(segment.log.damage).toMatchObject({ offset: 0, isForeign: true });
  const { log } = await withOldFiles(['.snapshot'], plain(6), [begin(7), ...plain(5)], loseManifest);
  expect(log.committed.lastStableOffset(log.logEndOffset)).toBe(1);
});

test('a snapshot from before a truncation is ignored', async () => {
  const world = new JournalWorld();
  await world.start();
  let log = await world.leasedLog();
  for (const records of plain(5)) await world.write(log, records);
  log = await restarted(world, log);
  const restore = world.backUp('.snapshot');
  await world.complete(log.lifecycle.truncateTo(permit, 1));
  await world.complete(log.assignEpoch(2, 1));
  for (const records of [begin(7), ...plain(6)]) await world.write(log, records);
  log = await world.afterPowerLoss(log, restore);
  expect(log.committed.lastStableOffset(log.logEndOffset)).toBe(1);
});

test.each([
  { epoch: 1, offset: 4, reason: 'the journal' },
  { epoch: 2, offset: 1, reason: 'leader epoch' },
])(
  'the journal does not continue a segment from before a truncation: epoch $epoch',
  async ({ epoch, offset, reason }) => {
    const world = new JournalWorld();
    await world.start();
    const log = await world.leasedLog();
    for (const records of plain(3)) await world.write(log, records);
    const [restore, outdated] = [world.backUp('.log'), await readAll(world, log)];
    await world.complete(log.lifecycle.truncateTo(permit, 1));
    await world.complete(log.assignEpoch(epoch, 1));
    await world.complete(log.flush());
    await world.write(log, Buffer.concat(plain(3)));
    for (const records of plain(3)) await world.write(log, records);
    const recovered = await world.afterPowerLoss(await world.afterPowerLoss(log, restore));
    expect(recovered.damage).toMatchObject({ offset, reason: expect.stringContaining(reason) });
    expect(await readAll(world, recovered)).toEqual(outdated.subarray(0, (outdated.length / 4) * offset));
  },
);

test('the journal writes none of its later entries behind such a segment', async () => {
  const world = new JournalWorld();
  world.journalBytes = 64 * 1_048_576;
  await world.start();
  const log = await world.leasedLog();
  for (const records of plain(3)) await world.write(log, records);
  const restore = world.backUp('.log');
  const sizeBytes = log.sizeBytes;
  await world.complete(log.lifecycle.truncateTo(permit, 1));
  await world.complete(log.assignEpoch(2, 1));
  await world.write(log, Buffer.concat(plain(3)));
  // These entries fill several of the windows in which the journal is read.
  for (let i = 0; i < 1_000; i++) await world.write(log, batch(1, { valueBytes: 12_000 }));
  const recovered = await world.afterPowerLoss(log, restore);
  expect(recovered.damage).toBeDefined();
  expect(world.node.disk.files().get(world.pathsWith('.log')[0] as string)).toBe(sizeBytes);
});

test('an operator accepts a segment by rebuilding the state', async () => {
  const { world, log } = await withOldFiles(['.log'], plain(3), plain(3));
  expect(log.damage?.reason).toContain('naru log rebuild');
  const accepted = await world.rebuild(log);
  expect([accepted.damage, accepted.logEndOffset]).toEqual([undefined, 4]);
});

test('the state of a deleted topic does not take the segments of its successor', async () => {
  const { world, log } = await withOldFiles(['/log-state'], plain(3), plain(5));
  expect([...world.manager.logs]).toEqual([log]);
  expect(log.damage?.isStateLost).toBe(true);
  expect(await world.rebuild(log)).toMatchObject({ damage: undefined, logEndOffset: 6 });
});

test.each([true, false])(
  'a log with the state of another log does not replace that log (manifest: %s)',
  async (hasManifest) => {
    const world = new JournalWorld();
    await world.start();
    const own = await world.leasedLog('own');
    const stranger = await world.leasedLog('stranger');
    const { disk } = world.node;
    const found = await restarted(world, own, () => {
      disk.writeAtRest(world.path('log-state', 'stranger'), disk.contentOf(world.path('log-state', 'own')));
      if (!hasManifest) disk.loseFile(manifestPath);
    });
    expect(found).toMatchObject({ topic: 'own', damage: undefined, logEndOffset: 1 });
    expect((await world.log('stranger', stranger.topicId)).damage?.isStateLost).toBe(true);
    expect(world.pathsWith('.log').filter((path) => path.includes('/stranger') && disk.files().get(path))).toHaveLength(
      1,
    );
  },
);
