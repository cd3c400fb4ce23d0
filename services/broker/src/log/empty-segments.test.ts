// Row 98: recovery distinguishes the first batches of a segment from a file that has replaced it while it was empty.

import { DiskError } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import type { PartitionLog } from './partition-log.ts';
import { damagedRangeOf, installReplacement, writeReplacement } from './repair/damaged-range.ts';
import { append, JournalWorld } from './testing/journal-world.ts';
import { batch } from './testing/log-world.ts';
import { permit } from './testing/permit.ts';

/** The ways in which a log with one batch gets an empty active segment. */
const emptyings = {
  truncation: (log: PartitionLog) => log.lifecycle.truncateTo(permit, 0),
  'full truncation': (log: PartitionLog) => log.lifecycle.truncateFullyAndStartAt(permit, 5),
  deletion: (log: PartitionLog) => log.lifecycle.deleteRecordsBefore(permit, 1),
  roll: async (log: PartitionLog) => void log.lifecycle.rollWhenOld(Number.MAX_SAFE_INTEGER),
};
type Origin = 'creation' | keyof typeof emptyings;
type Stop = 'shutdown' | 'crash' | 'power loss';

async function withEmptySegment(origin: Origin) {
  const world = new JournalWorld();
  await world.start();
  const log = await (origin === 'creation' ? world.log('topic', 'B'.repeat(22)) : world.leasedLog());
  if (origin !== 'creation') await world.complete(emptyings[origin](log));
  const offset = log.logEndOffset;
  if (log.latestEpoch < 1) await world.complete(log.assignEpoch(1, offset));
  // Only its origin is wrong: it has the next offset and the current epoch.
  const foreign = Buffer.from(batch(1, { timestampMs: 77 }));
  foreign.writeBigInt64BE(BigInt(offset));
  foreign.writeInt32BE(1, 12);
  const replace = (): void => world.node.disk.writeAtRest(world.pathsWith('.log').at(-1) as string, foreign);
  const lose = (suffix: string): void => {
    for (const path of world.pathsWith(suffix)) world.node.disk.loseFile(path);
  };
  const after = async (stop: Stop, damage = (): void => {}): Promise<PartitionLog> => {
    if (stop === 'power loss') return world.afterPowerLoss(log, damage);
    if (stop === 'shutdown') await world.complete(world.manager.close(1));
    world.node.crash();
    damage();
    return (await world.start()).get(log.topicId, 0) as PartitionLog;
  };
  return { world, log, offset, foreign, replace, lose, after };
}

describe.each(['creation', ...Object.keys(emptyings)] as Origin[])('the empty segment after a %s', (origin) => {
  test.each<Stop>(['shutdown', 'crash', 'power loss'])('is damaged by a foreign file after a %s', async (stop) => {
    const { world, log, offset, replace, after } = await withEmptySegment(origin);
    if (stop === 'power loss') await world.complete(log.flush());
    const { damage } = await after(stop, replace);
    // No synced record is missing, so the log still counts in an election.
    expect(damage).toMatchObject({ offset, isForeign: true, beyondRecoveryPoint: true });
    expect((await after('power loss')).damage).toEqual(damage);
    const again = await after('shutdown');
    expect(again.damage).toEqual(damage);
    await world.complete(again.lifecycle.truncateTo(permit, offset));
    await world.complete(again.assignEpoch(2, offset));
    await world.write(again);
    expect(await after('power loss')).toMatchObject({ damage: undefined, logEndOffset: offset + 1 });
  });

  test('keeps an unsynced batch after a crash', async () => {
    const { log, offset, after } = await withEmptySegment(origin);
    append(log);
    expect(await after('crash')).toMatchObject({ damage: undefined, logEndOffset: offset + 1 });
    expect(await after('power loss')).toMatchObject({ damage: undefined, logEndOffset: offset + 1 });
  });

  test('keeps a committed batch after a power loss', async () => {
    const { world, log, offset, after } = await withEmptySegment(origin);
    await world.complete(log.commit());
    await world.write(log);
    expect(await after('power loss')).toMatchObject({ damage: undefined, logEndOffset: offset + 1 });
  });
});

test('a log keeps its first batch if the process crashes before it has written any epoch', async () => {
  const world = new JournalWorld();
  await world.start();
  const log = await world.log('topic', 'B'.repeat(22));
  await world.complete(log.assignEpoch(0, 0, { mayDefer: true }));
  append(log);
  world.node.crash();
  expect((await world.start()).get(log.topicId, 0)).toMatchObject({ damage: undefined, logEndOffset: 1 });
});

test('R13: a first batch is not written unless its description is', async () => {
  const { world, log, after } = await withEmptySegment('creation');
  await world.complete(log.flush());
  const openNow = log.disk.openNow.bind(log.disk);
  log.disk.openNow = (path, options) => {
    if (path.endsWith('/log-state')) throw new DiskError('too-many-files', path, 'no descriptor');
    return openNow(path, options);
  };
  expect(() => append(log)).toThrow(expect.objectContaining({ code: 'full' }));
  expect([log.state.kind, log.sizeBytes]).toEqual(['open', 0]);
  log.disk.openNow = openNow;
  await world.write(log);
  expect(await after('power loss')).toMatchObject({ damage: undefined, logEndOffset: 1, flushedOffset: 1 });
});

test('R13: the first batch after a roll is committed with its description', async () => {
  const world = new JournalWorld();
  await world.start();
  const log = await world.leasedLog();
  log.lifecycle.roll(1);
  await world.write(log);
  expect(await world.afterPowerLoss(log)).toMatchObject({ segmentsCount: 2, damage: undefined, flushedOffset: 2 });
});

test.each<Stop>(['shutdown', 'crash'])(
  'a foreign file stays damage if the manifest is lost after a %s',
  async (stop) => {
    const { replace, lose, after } = await withEmptySegment('creation');
    const { damage } = await after(stop, replace);
    expect(damage).toBeDefined();
    expect((await after(stop, () => lose('log-manifest'))).damage).toEqual(damage);
    expect((await after('power loss')).damage).toEqual(damage);
  },
);

test('a repair can put batches in the place of an empty segment', async () => {
  const { world, foreign, replace, after } = await withEmptySegment('creation');
  const log = await after('shutdown', replace);
  const range = await world.complete(damagedRangeOf(log));
  if (range === undefined) expect.unreachable();
  await world.complete(
    writeReplacement(log, async (write) => {
      write(foreign);
      return true;
    }),
  );
  await world.complete(
    world.manager.reopen(permit, log, async (directory) => {
      await installReplacement(permit, world.node.runtime, directory, range, { firstOffset: 0 });
    }),
  );
  expect(await after('power loss')).toMatchObject({ damage: undefined, logEndOffset: 1 });
});
