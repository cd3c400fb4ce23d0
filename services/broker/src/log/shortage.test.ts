import { describe, expect, test, vi } from 'vitest';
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

  test('a log opens although its leader epochs must be rebuilt', async () => {
    const { world } = await stage();
    world.node.crash();
    world.node.disk.loseFile(world.path('leader-epoch-checkpoint'));
    world.node.disk.fillUpAfter(0);
    const log = await world.open();
    expect([log.state.kind, log.logEndOffset, log.latestEpoch]).toEqual(['open', 10, 0]);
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

test('row 56: a disk that fills up at any event of a quarantine causes only errors of storage', async () => {
  const outcomes = new Set<string>();
  for (let eventsCount = 0; !outcomes.has('quarantined'); eventsCount++) {
    const { world, log, makeRoom } = await stage();
    makeRoom();
    const fullAt = world.simulation.eventCount + eventsCount;
    const outcome = world.manager.quarantine(permit, log.topicId, 0).then(
      () => 'quarantined',
      (error) => error.name,
    );
    await world.simulation.runUntil(() => world.simulation.eventCount >= fullAt);
    world.node.disk.fillUpAfter(0);
    outcomes.add(await world.complete(outcome));
  }
  expect([...outcomes]).toEqual(['StorageError', 'quarantined']);
});
