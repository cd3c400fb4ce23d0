import { describe, expect, test, vi } from 'vitest';
import { stateFileName } from './state/state-file.ts';
import { batch, LogWorld } from './testing/log-world.ts';
import { permit } from './testing/permit.ts';

const full = { name: 'StorageError', code: 'full' };

/** A log with ten checkpointed records, on a disk that is full. */
async function stage() {
  const world = new LogWorld('full disk');
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  for (let i = 0; i < 10; i++) log.appendAsLeader(batch(1), 0, 1_000);
  await world.complete(world.manager.checkpoint());
  world.node.disk.fillUpAfter(0);
  return { world, log, makeRoom: () => world.node.disk.fillUpAfter(Number.POSITIVE_INFINITY) };
}

describe('on a full disk (row 74)', () => {
  test('the creation of a log leaves no files, and can be retried', async () => {
    const { world, makeRoom } = await stage();
    const create = () => world.log('another', 'AAAAAAAAAAAAAAAAAAAAAQ');
    await expect(create()).rejects.toMatchObject(full);
    expect([...world.node.disk.files().keys()].filter((path) => path.includes('another'))).toEqual([]);
    makeRoom();
    expect((await create()).state.kind).toBe('open');
  });

  test('a truncation and a quarantine change nothing, and can be repeated', async () => {
    const { world, log, makeRoom } = await stage();
    await expect(world.complete(log.lifecycle.truncateTo(permit, 5))).rejects.toMatchObject(full);
    await expect(world.complete(world.manager.quarantine(permit, log.topicId, 0))).rejects.toMatchObject(full);
    expect([log.state.kind, log.logEndOffset]).toEqual(['open', 10]);
    makeRoom();
    await world.complete(log.lifecycle.truncateTo(permit, 5));
    expect([log.logEndOffset, world.failures]).toEqual([5, []]);
  });

  test('a log opens although its recovery point cannot advance', async () => {
    const { world, log, makeRoom } = await stage();
    makeRoom();
    log.appendAsLeader(batch(1), 0, 1_000);
    world.node.crash();
    const path = world.path(stateFileName);
    world.node.disk.truncateFile(path, world.node.disk.contentOf(path).indexOf(0));
    world.node.disk.fillUpAfter(0);
    const again = await world.open();
    expect([again.state.kind, again.flushedOffset, again.isCheckpointed]).toEqual(['open', 11, false]);
    world.node.losePower({ unsynced: 'lost' });
    expect(await world.open()).toMatchObject({ damage: undefined, logEndOffset: 11 });
  });
});

test('a stop completes and keeps the records if the disk fills up at any of its events', async () => {
  const warn = vi.fn();
  for (let eventsCount = 0, isStopped = false; !isStopped; eventsCount++) {
    const world = new LogWorld('full during a stop');
    world.logger = { ...world.logger, warn, child: () => world.logger };
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    log.appendAsLeader(batch(3), 0, 0);
    await world.complete(log.commit());
    const fullAt = world.simulation.eventCount + eventsCount;
    let isClosed = false;
    const closed = world.manager.close(1).finally(() => {
      isClosed = true;
    });
    await world.simulation.runUntil(() => isClosed || world.simulation.eventCount >= fullAt);
    isStopped = isClosed;
    world.node.disk.fillUpAfter(0);
    await world.complete(closed);
    world.node.losePower();
    world.node.disk.fillUpAfter(Number.POSITIVE_INFINITY);
    expect((await world.open()).logEndOffset).toBe(3);
  }
  expect(warn).toHaveBeenCalledWith(expect.anything(), expect.stringContaining('too full to record a clean shutdown'));
});

test('row 56: a quarantine that has begun completes if the disk fills up at any of its events', async () => {
  for (let eventsCount = 1, isOver = false; !isOver; eventsCount++) {
    const { world, log, makeRoom } = await stage();
    makeRoom();
    const fullAt = world.simulation.eventCount + eventsCount;
    let isQuarantined = false;
    const done = world.manager.quarantine(permit, log.topicId, 0).finally(() => {
      isQuarantined = true;
    });
    await world.simulation.runUntil(() => isQuarantined || world.simulation.eventCount >= fullAt);
    isOver = isQuarantined;
    world.node.disk.fillUpAfter(0);
    await world.complete(done);
    expect([world.manager.count, world.failures]).toEqual([0, []]);
  }
});
