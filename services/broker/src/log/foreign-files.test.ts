// Row 98: a well-formed file of another log, or of an earlier history, is not combined with this log.

import { DiskError } from '@naru/runtime';
import { expect, test } from 'vitest';
import type { PartitionLog } from './partition-log.ts';
import { JournalWorld } from './testing/journal-world.ts';
import { batch, readAll } from './testing/log-world.ts';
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

test.each([[['.snapshot']], [['.snapshot', '.proof']]])('%j of a deleted topic hides no transaction', async (files) => {
  const { log } = await withOldFiles(files, plain(6), [begin(7), ...plain(5)]);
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
  expect(again.damage).toMatchObject({ offset: 0, reason: expect.stringContaining('another log') });
  await world.complete(again.lifecycle.truncateTo(permit, 0));
  await world.complete(again.assignEpoch(2, 0));
  await world.write(again);
  expect((await restarted(world, again)).damage).toBeUndefined();
});

test('the loss of the manifest does not make the files of a deleted topic acceptable', async () => {
  const loseManifest = (world: JournalWorld): void => {
    for (const path of world.pathsWith('log-manifest')) world.node.disk.loseFile(path);
  };
  const segment = await withOldFiles(['.log'], plain(3), plain(3), loseManifest);
  expect(segment.log.damage).toMatchObject({ offset: 0, reason: expect.stringContaining('another log') });
  const { log } = await withOldFiles(['.snapshot'], plain(6), [begin(7), ...plain(5)], loseManifest);
  expect(log.committed.lastStableOffset(log.logEndOffset)).toBe(1);
});

test('a snapshot from before a truncation is ignored, even with its proof', async () => {
  const world = new JournalWorld();
  await world.start();
  let log = await world.leasedLog();
  for (const records of plain(5)) await world.write(log, records);
  log = await restarted(world, log);
  const restores = [world.backUp('.snapshot'), world.backUp('.proof')];
  await world.complete(log.lifecycle.truncateTo(permit, 1));
  await world.complete(log.assignEpoch(2, 1));
  for (const records of [begin(7), ...plain(6)]) await world.write(log, records);
  log = await world.afterPowerLoss(log, () => {
    for (const restore of restores) restore();
  });
  expect(log.committed.lastStableOffset(log.logEndOffset)).toBe(1);
});

test('the journal does not continue a segment from before a truncation', async () => {
  const world = new JournalWorld();
  await world.start();
  const log = await world.leasedLog();
  for (const records of plain(3)) await world.write(log, records);
  const [restore, outdated] = [world.backUp('.log'), await readAll(world, log)];
  await world.complete(log.lifecycle.truncateTo(permit, 1));
  await world.complete(log.assignEpoch(2, 1));
  await world.write(log, Buffer.concat(plain(3)));
  for (const records of plain(3)) await world.write(log, records);
  const recovered = await world.afterPowerLoss(await world.afterPowerLoss(log, restore));
  expect(recovered.damage).toMatchObject({ offset: 4, reason: expect.stringContaining('the journal') });
  expect(await readAll(world, recovered)).toEqual(outdated);
});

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
  expect([recovered.damage?.offset, world.node.disk.files().get(world.pathsWith('.log')[0] as string)]).toEqual([
    4,
    sizeBytes,
  ]);
});

test('an operator accepts a segment by deleting its proof', async () => {
  const { world, log } = await withOldFiles(['.log'], plain(3), plain(3));
  const accepted = await restarted(world, log, () => {
    for (const path of world.pathsWith('.proof')) world.node.disk.loseFile(path);
  });
  expect([accepted.damage, accepted.logEndOffset]).toEqual([undefined, 4]);
});

test.each([true, false])('the snapshot of a release without proofs is adopted (free space: %s)', async (hasSpace) => {
  const world = new JournalWorld();
  await world.start();
  let log = await world.leasedLog();
  for (const records of [begin(7), abort(7)]) await world.write(log, records);
  await world.complete(log.lifecycle.deleteRecordsBefore(permit, 3));
  log = await restarted(world, log, () => {
    for (const path of ['.proof', 'log-manifest'].flatMap((suffix) => world.pathsWith(suffix)))
      world.node.disk.loseFile(path);
    const { disk } = world.node.restart();
    const open = disk.open.bind(disk);
    disk.open = (path, options) =>
      hasSpace || !path.endsWith('.proof') ? open(path, options) : Promise.reject(new DiskError('full', path, 'full'));
  });
  expect((await world.afterPowerLoss(log)).producers.knows(7)).toBe(true);
});

test.each([
  { lost: ['.topicid'], kept: ['own'] },
  { lost: ['.topicid', 'log-manifest'], kept: ['own'] },
  { lost: ['.topicid', 'log-manifest', '.proof'], kept: [] },
])(
  'a log with the partition.metadata of another topic does not replace that log, without $lost',
  async ({ lost, kept }) => {
    const world = new JournalWorld();
    await world.start();
    const own = await world.leasedLog('own');
    await world.leasedLog('stranger');
    const { disk } = world.node;
    const found = await restarted(world, own, () => {
      disk.writeAtRest(
        world.path('partition.metadata', 'stranger'),
        disk.contentOf(world.path('partition.metadata', 'own')),
      );
      disk.restore(new Map([...disk.image()].filter(([path]) => !lost.some((suffix) => path.endsWith(suffix)))));
    });
    expect([...world.manager.logs].map(({ topic }) => topic)).toEqual(kept);
    expect(found?.logEndOffset).toBe(kept.length > 0 ? own.logEndOffset : undefined);
    const missing = [...world.manager.missing].map(({ topic }) => topic);
    expect([...kept, ...missing.sort()]).toEqual(['own', 'stranger']);
  },
);
