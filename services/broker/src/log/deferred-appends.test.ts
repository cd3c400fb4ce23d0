import { describe, expect, test } from 'vitest';
import { SpaceBudget } from './directories/space-budget.ts';
import type { PartitionLog } from './partition-log.ts';
import { checkSegment } from './scrub/segment-check.ts';
import { readStoredBatches } from './scrub/stored-batches.ts';
import { ReadBuffer } from './segment/read-buffer.ts';
import { append, commit, JournalWorld } from './testing/journal-world.ts';
import { batch, readAll } from './testing/log-world.ts';
import { permit } from './testing/permit.ts';
import { marker, transactionalBatch } from './testing/transactional-log.ts';

const large = () => batch(1, { valueBytes: 40_000 });
const deferredBytes = (log: PartitionLog) => log.segments.reduce((sum, each) => sum - each.writtenBytes, log.sizeBytes);

/** The log has one synced batch, one in the journal, and a deferred one. */
async function started(budgetBytes = 500_000) {
  const world = new JournalWorld();
  world.tailBytes = budgetBytes;
  await world.start();
  const log = await world.leasedLog();
  await world.write(log);
  const { length } = append(log, large(), true);
  expect(deferredBytes(log)).toBe(length);
  const endAfterKill = async () => {
    world.node.crash();
    const recovered = await world.start().then((manager) => manager.get(log.topicId, 0)!);
    expect(recovered.damage).toBeUndefined();
    return recovered.logEndOffset;
  };
  return { world, log, disk: world.node.disk, endAfterKill };
}

test('a deferred append survives a power loss after its commit', async () => {
  const { world, log } = await started();
  const content = await readAll(world, log);
  await world.complete(commit(log));
  expect((await readAll(world, await world.afterPowerLoss(log))).equals(content)).toBe(true);
});

test.each<[string, (log: PartitionLog) => unknown]>([
  ['an append with acks=1', (log) => append(log, large())],
  ['a roll', (log) => [log.lifecycle.roll(log.logEndOffset), append(log, large(), true)]],
  ['a change to flush.before.ack=false', (log) => log.updateConfig({ ...log.config, 'flush.before.ack': false })],
])('after %s, the whole log survives a killed process', async (_, change) => {
  const { log, endAfterKill } = await started();
  change(log);
  expect(await endAfterKill()).toBe(log.logEndOffset);
});

test('a log that is closed without a sync keeps its end', async () => {
  const { world, log, endAfterKill } = await started();
  await world.complete(log.abandon());
  expect(await endAfterKill()).toBe(3);
});

test('appends beyond the budget are written immediately, and free the budget', async () => {
  const { world, log } = await started();
  const sizes = Array.from({ length: 40 }, () => append(log, large(), true) && deferredBytes(log));
  expect(Math.max(...sizes)).toBeLessThan(world.tailBytes);
  expect(sizes[sizes.indexOf(0) + 1]).toBeGreaterThan(0);
});

test('a log defers at most 512 appends', async () => {
  const { log, endAfterKill } = await started(100_000_000);
  const areDeferred = Array.from(
    { length: 512 },
    () => append(log, large(), true) && log.writtenOffset < log.logEndOffset,
  );
  expect(areDeferred.indexOf(false)).toBe(511);
  expect(await endAfterKill()).toBe(515);
});

test('appends are not deferred while the disk is nearly full', async () => {
  const { log } = await started();
  const budget = new SpaceBudget({ isInternalTopic: () => false });
  Object.assign(log.disk, { budgetAt: () => budget });
  const areDeferred = [2, 1, 2].map((freeGiB) => {
    budget.measured(freeGiB * 2 ** 30, 100 * 2 ** 30);
    return append(log, large(), true) && log.writtenOffset < log.logEndOffset;
  });
  expect(areDeferred).toEqual([true, false, true]);
});

test('checks of the files do not mistake deferred appends for lost ones', async () => {
  const { world, log } = await started();
  await world.complete(log.lifecycle.checkFiles());
  expect(log.damage).toBeUndefined();
  const options = { buffer: new ReadBuffer(), epochOf: () => 1, pace: async () => {} };
  expect(await world.complete(checkSegment(log.segments[0]!, options))).toBeUndefined();
  const { corruption, nextOffset } = await world.complete(readStoredBatches(log, 0, 100_000, 3));
  expect({ corruption, nextOffset }).toEqual({ corruption: undefined, nextOffset: 3 });
});

test('a sync that waits for other logs covers the appends that arrive meanwhile', async () => {
  const { world, log } = await started();
  const others: PartitionLog[] = [];
  for (const topic of 'abcdefgh') others.push(await world.leasedLog(topic));
  for (const other of others) append(other, large());
  const flushed = Promise.all([...others, log].map((each) => each.flush()));
  await world.simulation.runFor(0);
  append(log, large(), true);
  await world.complete(flushed);
  expect(log.flushedOffset).toBe(log.logEndOffset);
});

describe('if the disk fills after an append was deferred', () => {
  async function blocked() {
    const run = await started();
    run.disk.fillUpAfter(100);
    await expect(run.world.complete(run.log.commit())).rejects.toMatchObject({ code: 'full' });
    expect(run.log.flushedOffset).toBe(2);
    return run;
  }

  test('further appends are refused, and the log continues when it has space', async () => {
    const { world, log, disk } = await blocked();
    expect(() => append(log, large(), true)).toThrow('the disk is full');
    disk.fillUpAfter(Infinity);
    await world.complete(commit(log));
    expect((await world.afterPowerLoss(log)).logEndOffset).toBe(3);
    expect(world.failures).toEqual([]);
  });

  test('a sync makes the written records durable', async () => {
    const { world, log, disk } = await started();
    append(log, large());
    append(log, large(), true);
    disk.fillUpAfter(100);
    await expect(world.complete(log.commit())).rejects.toMatchObject({ code: 'full' });
    expect([log.flushedOffset, log.writtenOffset, log.logEndOffset]).toEqual([4, 4, 5]);
    disk.fillUpAfter(Infinity);
    expect((await world.afterPowerLoss(log)).logEndOffset).toBe(4);
  });

  test('the journal can still be emptied', async () => {
    const { world, log, disk } = await blocked();
    disk.fillUpAfter(10_000);
    await world.complete(log.betweenSyncs(async () => {}));
    disk.fillUpAfter(Infinity);
    expect((await world.afterPowerLoss(log)).logEndOffset).toBe(2);
  });

  test('discarding it needs no space, and the next append receives the error', async () => {
    const { world, log, disk } = await blocked();
    disk.fillUpAfter(0);
    await world.complete(log.discardDeferred());
    expect(() => append(log, large(), true)).toThrow('the disk is full');
    expect(log.logEndOffset).toBe(2);
    disk.fillUpAfter(Infinity);
    for (let i = 0; i < 20; i++) await world.write(log);
    const content = await readAll(world, log);
    expect((await readAll(world, await world.afterPowerLoss(log))).equals(content)).toBe(true);
  });

  test('a discard undoes its transactions, and a read in progress still finds the earlier aborts', async () => {
    const { world, log, disk } = await started();
    for (const each of [
      transactionalBatch({ producerId: 1 }),
      marker(1, 'abort'),
      transactionalBatch({ producerId: 2 }),
    ])
      await world.write(log, each);
    for (const each of [large(), marker(2, 'abort'), transactionalBatch({ producerId: 3 })]) append(log, each, true);
    disk.fillUpAfter(0);
    await expect(world.complete(log.commit())).rejects.toMatchObject({ code: 'full' });
    const discarded = log.discardDeferred();
    await world.simulation.runUntil(() => log.logEndOffset === 6);
    expect(await world.complete(log.committed.abortedBetween(0, 6))).toMatchObject([{ producerId: 1 }]);
    await world.complete(discarded);
    expect(log.committed.lastStableOffset(6)).toBe(5);
    expect(log.producers.knows(3)).toBe(false);
  });

  test('it stays if it is written before the discard has reached it', async () => {
    const { world, log, disk } = await blocked();
    const discarded = log.discardDeferred();
    await world.simulation.runFor(0);
    disk.fillUpAfter(Infinity);
    log.updateConfig({ ...log.config, 'flush.before.ack': false });
    await world.complete(discarded);
    expect(log.writtenOffset).toBe(3);
  });

  test.each(['discard', 'kill'])('a deletion stops before it, and frees its segment after a %s', async (end) => {
    const { world, log, disk, endAfterKill } = await blocked();
    disk.fillUpAfter(10_000);
    await world.complete(log.lifecycle.deleteRecordsBefore(permit, 3));
    await (end === 'kill' ? endAfterKill() : world.complete(log.discardDeferred()));
    await world.complete(world.manager.completeDeletions(world.manager.logs));
    const { logStartOffset, logEndOffset, sizeBytes } = world.manager.get(log.topicId, 0)!;
    expect([logStartOffset, logEndOffset, sizeBytes]).toEqual([2, 2, 0]);
  });

  test('the shutdown is clean', async () => {
    const { world, disk } = await blocked();
    disk.fillUpAfter(10_000);
    await world.complete(world.manager.close(7));
    expect((await world.start()).cleanShutdownEpoch).toBe(7);
  });

  test('a shutdown without any space keeps the written batches', async () => {
    const { world, log, disk } = await started();
    append(log, large());
    append(log, large(), true);
    disk.fillUpAfter(0);
    await world.complete(world.manager.close(7));
    expect(await world.afterPowerLoss(log)).toMatchObject({ damage: undefined, logEndOffset: 4 });
  });

  test('a truncation discards the append', async () => {
    const { world, log, disk } = await blocked();
    disk.fillUpAfter(Infinity);
    await world.complete(log.lifecycle.truncateTo(permit, 2));
    await world.write(log);
    const content = await readAll(world, log);
    expect((await readAll(world, await world.afterPowerLoss(log))).equals(content)).toBe(true);
  });
});
