import { describe, expect, test } from 'vitest';
import { LogManager } from '../log-manager.ts';
import type { PartitionLog } from '../partition-log.ts';
import { compactConfig, keyedBatch, recordsIn, recordsOf, type StoredRecord } from '../testing/compacted-log.ts';
import { LogWorld, readAll } from '../testing/log-world.ts';

const smallSegments = { ...compactConfig, 'segment.bytes': 400 };
const largerSegments = { ...compactConfig, 'segment.bytes': 1_300 };

/** Each run has different random behaviour of the disk. */
const runsPerEvent = 2;

/**
 * A log whose segments are replaced in groups of three and four. Depending on the seed, the recovery point is old or
 * new.
 */
async function dirtyWorld(seed: string): Promise<{ world: LogWorld; log: PartitionLog; before: Buffer }> {
  const world = new LogWorld(seed, smallSegments);
  const log = await world.open();
  // All reads go to disk.
  world.tailBytes = 0;
  await world.complete(log.assignEpoch(0, 0));
  for (let i = 0; i < 40; i++) {
    // Some keys are never replaced, so that a cleaned segment can begin with its original batch.
    const records = [{ key: i % 7 === 0 ? `once-${i}` : `k${i % 5}`, value: `${i}`.padEnd(50 + (i % 3) * 40, '.') }];
    log.appendAsLeader(keyedBatch(records, { compression: i % 2 === 0 ? 'none' : 'lz4' }), 0, 0);
  }
  await world.complete(log.flush());
  if (seed.length % 2 === 0) await world.complete(world.manager.checkpoint());
  world.config = largerSegments;
  log.updateConfig(largerSegments);
  return { world, log, before: await readAll(world, log) };
}

/** Returns the content of the log after an uninterrupted cleaning. */
async function cleanedContent(): Promise<Buffer> {
  const { world, log } = await dirtyWorld('reference');
  await world.complete(world.manager.compact());
  return readAll(world, log);
}

for (const how of ['power loss', 'kill', 'kill, then power loss during the recovery'] as const) {
  test(`row 61: a ${how} at any event of a cleaning leaves the old or the new content of every segment, never less`, async () => {
    const after = recordsIn(await cleanedContent());
    let runs = 0;
    for (let isOver = false; !isOver; runs++) {
      const events = Math.floor(runs / runsPerEvent);
      const { world, before } = await dirtyWorld(`${how}-${runs}${runs % 2 === 0 ? '-' : ''}`);
      const start = world.simulation.eventCount;
      void world.manager.compact().then(() => {
        isOver = true;
      });
      await world.simulation.runUntil(() => isOver || world.simulation.eventCount >= start + events);
      if (how === 'power loss') world.node.losePower();
      else world.node.crash();
      if (how === 'kill, then power loss during the recovery') await cutDuringRecovery(world, runs % 67);
      const again = await world.open();
      expect(again.state.kind).toBe('open');
      const all = recordsIn(before);
      expect(again.logEndOffset).toBe(all.length);
      const kept = await recordsOf(world, again);
      // Every segment has either its old or its new content, so the log has at least the retained records and at most
      // the original records.
      expectWithin(after, kept);
      expectWithin(kept, all);
      if (isOver) expect(kept).toEqual(after);
      const left = [...world.node.disk.files().keys()].filter((path) => /\.(cleaned|swap|deleted)$/.test(path));
      expect(left).toEqual([]);
      await world.complete(world.manager.compact());
      const cleanedAgain = await recordsOf(world, again);
      expectWithin(after, cleanedAgain);
      expectWithin(cleanedAgain, kept);
    }
    expect(runs).toBeGreaterThan(60 * runsPerEvent);
  }, 120_000);
}

describe('disk faults during a swap', () => {
  /** Kills the broker directly after step 2, when the swap file is valid but no further step has run. */
  async function killedBeforeDeletion(seed: string): Promise<{ world: LogWorld; before: Buffer; swap: string }> {
    const { world, before } = await dirtyWorld(seed);
    const swapFile = (): string | undefined =>
      [...world.node.disk.files().keys()].find((path) => path.endsWith('.swap'));
    void world.manager.compact();
    await world.simulation.runUntil(() => swapFile() !== undefined);
    const swap = swapFile() as string;
    world.node.crash();
    return { world, before, swap };
  }

  test('a corrupt swap file is replaced by the old segments', async () => {
    const { world, before, swap } = await killedBeforeDeletion('flipped');
    world.node.disk.flipBit(swap, 800);
    const log = await world.open();
    expect(log.state.kind).toBe('open');
    expect((await readAll(world, log)).equals(before)).toBe(true);
  });

  test('row 57: if the old segments are missing as well, the log is damaged, not shorter', async () => {
    const { world, swap } = await killedBeforeDeletion('flipped-and-gone');
    world.node.restart();
    const { disk } = world.node.runtime;
    await world.complete(disk.remove(swap.slice(0, -'.swap'.length)));
    world.node.disk.flipBit(swap, 800);
    const log = await world.open();
    expect(log.state.kind).toBe('damaged');
    const kept = swap.slice(0, -'.swap'.length);
    expect(world.node.disk.contentOf(kept).length).toBeGreaterThan(100);
    world.node.crash();
    expect((await world.open()).state.kind).toBe('damaged');
  });

  test('row 56: a failed sync of the cleaner fails the log until the next start, and loses nothing', async () => {
    const { world, log, before } = await dirtyWorld('failed-sync');
    world.node.disk.failSyncs('.cleaned');
    await world.complete(world.manager.compact());
    expect(log.state.kind).toBe('failed');
    expect(world.failures.length).toBe(1);
    world.node.crash();
    const again = await world.open();
    expect((await readAll(world, again)).equals(before)).toBe(true);
    await world.complete(world.manager.compact());
    expect(recordsIn(await readAll(world, again))).toEqual(recordsIn(await cleanedContent()));
  });

  test('row 21: a corrupt batch is neither filtered nor copied, and the log is damaged', async () => {
    const { world, log } = await dirtyWorld('damaged-batch');
    world.node.disk.flipBit(world.path(`${'0'.repeat(20)}.log`), 900);
    await world.complete(world.manager.compact());
    expect(log.state.kind).toBe('damaged');
    expect([...world.node.disk.files().keys()].filter((path) => /cleaned|swap/.test(path))).toEqual([]);
  });
});

function expectWithin(some: readonly StoredRecord[], all: readonly StoredRecord[]): void {
  const there = new Set(all.map((record) => JSON.stringify(record)));
  expect(some.filter((record) => !there.has(JSON.stringify(record)))).toEqual([]);
}

/** Starts the log manager, and cuts the power after `events` events of the startup. */
async function cutDuringRecovery(world: LogWorld, events: number): Promise<void> {
  const start = world.simulation.eventCount + events;
  world.node.restart();
  let isOver = false;
  void LogManager.open(world.managerOptions()).then(() => {
    isOver = true;
  });
  await world.simulation.runUntil(() => isOver || world.simulation.eventCount >= start);
  world.node.losePower();
}
