import { silentLogger } from '@naru/observability';
import { describe, expect, test, vi } from 'vitest';
import type { LogDirectory } from '../log-directory.ts';
import { LogManager } from '../log-manager.ts';
import type { PartitionLog } from '../partition-log.ts';
import { stateFileName } from '../state/state-file.ts';
import { compactConfig, keyedBatch } from '../testing/compacted-log.ts';
import { append, commit, JournalWorld } from '../testing/journal-world.ts';
import { batch, readAll } from '../testing/log-world.ts';
import { permit } from '../testing/permit.ts';
import { marker, transactionalBatch } from '../testing/transactional-log.ts';
import { blockBytes } from './journal-format.ts';

async function started(settings: Partial<Pick<JournalWorld, 'journalBytes' | 'directories' | 'config'>> = {}) {
  const world = Object.assign(new JournalWorld(), settings);
  const { journal } = (await world.start()).directories.online[0] as LogDirectory;
  return { world, journal, log: await world.leasedLog(), disk: world.node.disk };
}

async function expectSurvives(world: JournalWorld, log: PartitionLog, damage?: () => void): Promise<PartitionLog> {
  const before = await readAll(world, log);
  const recovered = await world.afterPowerLoss(log, damage);
  expect(recovered.damage).toBeUndefined();
  expect((await readAll(world, recovered)).equals(before)).toBe(true);
  expect(world.failures).toEqual([]);
  return recovered;
}

describe('row 76: a committed record survives a power failure', () => {
  test('twenty logs share one frame, and no segment is synced', async () => {
    const { world, journal } = await started();
    const logs: PartitionLog[] = [];
    for (const letter of 'abcdefghijklmnopqrst') logs.push(await world.leasedLog(letter));
    for (const log of logs) append(log);
    await world.complete(Promise.all(logs.map(commit)));
    expect(journal.counts.writtenBytes).toBe(blockBytes);
    expect(logs.map((log) => log.recoveryPoint)).toEqual(logs.map(() => 1));
    await world.afterPowerLoss(logs[0] as PartitionLog);
    expect(logs.map(({ topicId }) => world.manager.get(topicId, 0)?.logEndOffset)).toEqual(logs.map(() => 2));
  });

  test('and a second one directly after the replay', async () => {
    const { world, log } = await started();
    await world.write(log);
    await expectSurvives(world, await expectSurvives(world, log));
  });

  test('a record that is appended during a sync is not committed by it', async () => {
    const { world, log } = await started();
    append(log);
    const round = log.commit();
    await world.simulation.runFor(0.01);
    append(log);
    await world.complete(round);
    expect(log.flushedOffset).toBe(2);
  });

  test('a large append is written once, and a small one after it waits for its sync', async () => {
    const { world, journal, log } = await started();
    append(log, batch(1, { valueBytes: 20_000 }));
    await world.write(log);
    expect(journal.counts.writtenBytes).toBe(0);
    await expectSurvives(world, log);
  });

  test('a log with large commits syncs itself, and returns to the journal after a small one', async () => {
    const { world, journal, log } = await started();
    for (const valueBytes of [30_000, 30_000, 10]) await world.write(log, batch(1, { valueBytes }));
    expect(journal.counts.writtenBytes).toBe(0);
    await world.write(log);
    expect(journal.counts.writtenBytes).toBeGreaterThan(0);
    await expectSurvives(world, log);
  });

  test('after flush.before.ack was enabled', async () => {
    const { world, journal, log } = await started();
    log.updateConfig({ ...world.config, 'flush.before.ack': false });
    append(log);
    log.updateConfig(world.config);
    await world.write(log);
    expect(journal.counts.writtenBytes).toBe(0);
    await expectSurvives(world, log);
  });

  test('in a new segment', async () => {
    const { world, log } = await started();
    log.lifecycle.roll(log.logEndOffset);
    await world.write(log);
    await expectSurvives(world, log);
  });

  test('in a new leader epoch', async () => {
    const { world, log } = await started();
    await world.complete(log.assignEpoch(2, log.logEndOffset, { mayDefer: true }));
    await world.write(log);
    await expectSurvives(world, log);
  });

  test('at any time during a truncation above it', async () => {
    for (let delayMs = 0; delayMs < 4; delayMs += 0.2) {
      const { world, log } = await started();
      for (let i = 0; i < 2; i++) await world.write(log);
      void log.lifecycle.truncateTo(permit, 2);
      await world.simulation.runFor(delayMs);
      expect((await world.afterPowerLoss(log)).logEndOffset).toBeGreaterThanOrEqual(2);
    }
  });

  test('as the first ABORT marker, which stays known', async () => {
    const { world, log } = await started();
    await world.write(log, transactionalBatch({ producerId: 1 }));
    await world.write(log, marker(1, 'abort'));
    const recovered = await expectSurvives(world, log);
    const firstAbort = log.logEndOffset - 1;
    expect(recovered.facts.firstAbort).toBe(firstAbort);
    expect((await expectSurvives(world, recovered)).facts.firstAbort).toBe(firstAbort);
  });

  test('as the first batch of a log, without a sync of its files', async () => {
    const { world, disk } = await started();
    const log = await world.log('new', 'n'.repeat(22));
    using syncs = vi.spyOn(disk, 'takeSyncFault');
    await world.complete(log.assignEpoch(1, 0, { mayDefer: true }));
    await world.write(log);
    expect(syncs.mock.calls.flat()).toEqual(world.pathsWith('0.journal'));
    await expectSurvives(world, log);
  });

  test('with the removals that the leader has reported', async () => {
    const { world, log } = await started();
    log.followerAppender.followRemovals(1);
    await world.write(log);
    expect((await expectSurvives(world, log)).removedBelow).toBe(1);
  });

  test('of a quiet log, while a busy log reuses the files, which keep their size', async () => {
    const { world, journal, log, disk } = await started();
    const busy = await world.leasedLog('busy');
    await world.write(log);
    for (let i = 0; i < 200; i++) await world.write(busy);
    expect(journal.counts.writtenBytes).toBeGreaterThan(5 * world.journalBytes);
    expect(world.pathsWith('.journal').map((path) => disk.files().get(path))).toEqual([65_536, 65_536]);
    await expectSurvives(world, log);
  });

  test('if the journal is full', async () => {
    const { world, journal, log } = await started({ journalBytes: 2 * blockBytes });
    await world.write(log, batch(1, { valueBytes: blockBytes }));
    expect(journal.counts).toEqual({ writtenBytes: 0, overflows: 1 });
    await expectSurvives(world, log);
  });

  test('if the disk has space for the record, but not for the journal', async () => {
    const { world, journal, log, disk } = await started();
    disk.fillUpAfter(1_000);
    await world.write(log);
    expect(journal.counts.overflows).toBe(1);
    await expectSurvives(world, log);
  });

  test('if the journal is larger than the part that a replay reads at a time', async () => {
    const { world, journal } = await started({ journalBytes: 2 ** 25 });
    const logs: PartitionLog[] = [];
    for (const letter of 'abcdefghijklmnopqrstuvwxyz') logs.push(await world.leasedLog(letter));
    while (journal.usedBytes < 10_000_000) {
      for (const log of logs) append(log, batch(1, { valueBytes: 50_000 }));
      await world.complete(Promise.all(logs.map(commit)));
    }
    const ends = logs.map((log) => log.logEndOffset);
    await world.afterPowerLoss(logs[0] as PartitionLog);
    expect(logs.map(({ topicId }) => world.manager.get(topicId, 0)?.logEndOffset)).toEqual(ends);
  });

  test('if the journal is disabled at the next start', async () => {
    const { world, log } = await started();
    await world.write(log);
    world.journalBytes = 0;
    const recovered = await expectSurvives(world, log);
    await world.write(recovered);
    expect(world.pathsWith('.journal')).toEqual([]);
    await expectSurvives(world, recovered);
  });

  test('after its log has moved to another data directory', async () => {
    const { world, log } = await started({ directories: ['/data', '/data2'] });
    await world.write(log);
    await world.complete(world.manager.mover.move(log, world.manager.directories.online[1] as LogDirectory));
    await world.simulation.runUntil(() => world.manager.mover.moves.length === 0);
    expect(log.directory).toBe('/data2/topic-0');
    for (let i = 0; i < 2; i++) await world.write(log);
    expect(log.recoveryPoint).toBeLessThan(log.flushedOffset);
    await expectSurvives(world, log);
  });

  test('beside a clean shutdown marker of an earlier release', async () => {
    const { world, log, disk } = await started();
    await world.write(log);
    const stale = Buffer.from('{"version":0,"brokerEpoch":1}');
    await expectSurvives(world, log, () => disk.writeAtRest('/data/.kafka_cleanshutdown', stale));
  });

  test('after the files of the journal were removed from the running broker, and checkpoints replaced them', async () => {
    const { world, log, disk } = await started();
    for (const path of world.pathsWith('.journal')) disk.loseFile(path);
    for (let i = 0; i < 2; i++) {
      await world.write(log);
      await world.complete(world.manager.checkpoint());
    }
    await world.write(log);
    await expectSurvives(world, log);
  });
});

test.each([
  ['through the journal', 50, true],
  ['with a sync of the segment', 40_000, true],
  ['with flush.before.ack=false', 50, false],
])('an ordinary append %s neither writes nor syncs the state', async (_, valueBytes, syncsEach) => {
  const { world, log, disk } = await started();
  log.updateConfig({ ...world.config, 'flush.before.ack': syncsEach });
  const before = disk.contentOf(world.path(stateFileName));
  using syncs = vi.spyOn(disk, 'takeSyncFault');
  for (let i = 0; i < 40; i++) await world.write(log, batch(1, { valueBytes }));
  await world.complete(log.flush());
  expect(syncs.mock.calls.flat().filter((path) => path.includes('topic-0') && !path.endsWith('.log'))).toEqual([]);
  expect(disk.contentOf(world.path(stateFileName))).toEqual(before);
});

test('a power failure that keeps only synced writes leaves no batch without its description', async () => {
  for (let events = 0, isDone = false; !isDone; events++) {
    const { world, log } = await started({ journalBytes: 0 });
    log.lifecycle.roll(log.logEndOffset);
    append(log);
    const end = world.simulation.eventCount + events;
    void log.flush().then(() => (isDone = true));
    await world.simulation.runUntil(() => isDone || world.simulation.eventCount >= end);
    expect((await world.afterPowerLoss(log)).damage).toBeUndefined();
  }
});

describe('row 56: a failed sync', () => {
  test('of the journal commits nothing and fails the directory', async () => {
    const { world, log, disk } = await started();
    disk.failSyncs('.journal');
    append(log);
    await world.complete(log.commit());
    expect(log.flushedOffset).toBe(1);
    expect(world.failures).toMatchObject([{ code: 'failed' }]);
  });

  test.each(['checkpoint', 'close'] as const)('of a segment during a %s keeps its entries', async (step) => {
    const { world, log, disk } = await started();
    await world.write(log);
    disk.failSyncs('.log');
    await world.complete(world.manager[step](1));
    expect(world.failures).not.toEqual([]);
    expect((await world.afterPowerLoss(log)).logEndOffset).toBe(2);
  });
});

describe.each(['.journal', stateFileName])(
  'row 77: even with outdated %s files, a replay restores no record',
  (suffix) => {
    /** An outdated state may make the log damaged, but the segments stay as they are. */
    async function expectNoneRestored(world: JournalWorld, log: PartitionLog, restore: () => void): Promise<void> {
      if (suffix !== stateFileName) return void (await expectSurvives(world, log, restore));
      const contents = () => world.pathsWith('.log').map((path) => Buffer.from(world.node.disk.contentOf(path)));
      const before = Buffer.concat(contents());
      await world.afterPowerLoss(log, restore);
      expect(Buffer.concat(contents()).equals(before)).toBe(true);
    }

    test('that was truncated', async () => {
      const { world, log } = await started();
      for (let i = 0; i < 3; i++) await world.write(log);
      const restore = world.backUp(suffix);
      await world.complete(log.lifecycle.truncateTo(permit, 2));
      await expectNoneRestored(world, log, restore);
    });

    // A checkpoint switches the files. The next run overwrites the start of the first file anyway.
    test.each([0, 1])('that was truncated after a crash, from journal file %i', async (file) => {
      const { world, log } = await started();
      if (file === 1) {
        await world.write(await world.leasedLog('other'));
        await world.complete(world.manager.checkpoint());
      }
      for (let i = 0; i < 3; i++) await world.write(log);
      const restore = world.backUp(suffix);
      const recovered = await world.afterPowerLoss(log);
      await world.complete(recovered.lifecycle.truncateTo(permit, 2));
      await expectNoneRestored(world, recovered, restore);
    });

    test('of a log that was emptied', async () => {
      const { world, log } = await started();
      await world.write(log);
      const restore = world.backUp(suffix);
      await world.complete(log.lifecycle.truncateFullyAndStartAt(permit, 0));
      await expectNoneRestored(world, log, restore);
    });

    test('that compaction has removed', async () => {
      const { world, log } = await started({ config: compactConfig });
      for (let i = 0; i < 5; i++) await world.write(log, keyedBatch([{ key: 'k', value: `v${i}` }]));
      const [restore, { sizeBytes }] = [world.backUp(suffix), log];
      log.lifecycle.roll(log.logEndOffset);
      await world.complete(log.flush());
      await world.complete(world.manager.compact());
      expect(log.sizeBytes).toBeLessThan(sizeBytes);
      await expectNoneRestored(world, log, restore);
    });

    test.each(['delete', 'quarantine'] as const)('of the log that had the same name before a %s', async (step) => {
      const { world, log } = await started();
      await world.write(log);
      const restore = world.backUp(suffix);
      await world.complete(world.manager[step](permit, log.topicId, 0));
      await expectNoneRestored(world, await world.leasedLog(), restore);
    });
  },
);

describe('a journal', () => {
  test.each([false, true])(
    'on a slow disk commits overlapping rounds in order (the first fails: %s)',
    async (fails) => {
      const { world, log, disk } = await started();
      const syncs = vi.spyOn(disk, 'syncMs').mockReturnValue(200);
      await world.write(log);
      syncs.mockClear().mockReturnValueOnce(400).mockReturnValue(10);
      for (let i = 0; i < 3; i++) {
        append(log);
        void log.commit();
        await world.simulation.runFor(120);
      }
      expect([syncs.mock.calls.length, log.flushedOffset]).toEqual([2, 2]);
      if (fails) disk.failSyncs('.journal');
      await world.simulation.runFor(100);
      expect(log.flushedOffset).toBe(fails ? 2 : 5);
    },
  );

  test('rarely overlaps its rounds on a slow disk that runs one sync at a time', async () => {
    const { world, log, disk } = await started();
    let freeAtMs = 0;
    const syncs = vi.spyOn(disk, 'syncMs').mockImplementation(() => {
      freeAtMs = Math.max(freeAtMs, world.simulation.nowMs) + 200;
      return freeAtMs - world.simulation.nowMs;
    });
    for (let i = 0; i < 60; i++) {
      append(log);
      void commit(log);
      await world.simulation.runFor(50);
    }
    expect(syncs.mock.results.filter(({ value }) => value > 201).length).toBeLessThan(4);
  });

  test.each([
    ['a', 0.9, 10],
    ['abcd', 0.2, 10],
    ['abcd', 0.9, 7],
    ['abcd', 1.5, 6],
  ])(
    'makes ten appends to the logs %j, 1 ms apart, durable with syncs of %d ms in %i rounds',
    async (names, ms, rounds) => {
      const { world, journal, disk } = await started();
      const logs: PartitionLog[] = [];
      for (const letter of names) logs.push(await world.leasedLog(letter));
      disk.times = { ...disk.times, sync: { minMs: ms, meanMs: ms } };
      for (let i = 0; i < 10; i++) {
        for (const log of logs) append(log);
        for (const log of logs) void commit(log);
        await world.simulation.runFor(1.01);
      }
      await world.complete(Promise.all(logs.map(commit)));
      expect(journal.counts.writtenBytes / blockBytes).toBe(rounds);
    },
  );

  test('leaves no file after a clean shutdown', async () => {
    const { world, log, disk } = await started();
    await world.write(log);
    await world.complete(world.manager.close(7));
    expect([...disk.image().keys()].filter((path) => path.includes('journal'))).toEqual([]);
    expect((await world.afterPowerLoss(log)).logEndOffset).toBe(2);
    expect(world.manager.cleanShutdownEpoch).toBe(7);
  });

  test.each([
    ['a corrupt frame', 1, ['the synced frame at position 4096 is corrupt'], 2, true],
    ['a torn last frame', 2, [], 3, undefined],
    ['a missing file', undefined, ['the file is missing'], 1, undefined],
  ])('with %s restores the intact records', async (_, frame, expected, logEndOffset, isDamaged) => {
    const { world, log, disk } = await started();
    for (let i = 0; i < 3; i++) await world.write(log);
    world.node.losePower({ unsynced: 'lost' });
    const [path = ''] = world.pathsWith('.journal');
    // This is the leader epoch of the batch, which the batch's own checksum does not cover.
    if (frame !== undefined) disk.flipBit(path, 8 * (frame * blockBytes + 74));
    else disk.loseFile(path);
    world.node.restart();
    const reasons: unknown[] = [];
    const logger = { ...silentLogger, error: (fields: object) => reasons.push(Reflect.get(fields, 'reason')) };
    const manager = await world.complete(LogManager.open({ ...world.managerOptions(), logger }));
    expect(reasons).toEqual(expected);
    const recovered = manager.get(log.topicId, 0);
    expect([recovered?.logEndOffset, recovered?.damage?.beyondRecoveryPoint]).toEqual([logEndOffset, isDamaged]);
  });
});
