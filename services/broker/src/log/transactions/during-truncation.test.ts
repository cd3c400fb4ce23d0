import { sleep } from '@naru/runtime';
import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test, vi } from 'vitest';
import { testSeeds } from '../../../../../tests/harness/test-seeds.ts';
import type { ReadResult } from '../log-types.ts';
import { compactConfig, recordsOf } from '../testing/compacted-log.ts';
import { LogWorld } from '../testing/log-world.ts';
import { permit } from '../testing/permit.ts';
import { committedIn, marker, NaiveReader, transactionalBatch } from '../testing/transactional-log.ts';

const seeds = testSeeds([0, 1, 2, 3]);

/** Transactions that span segments, and the records that are committed after a truncation to `to`. */
async function generatedLog(seed: number) {
  const random = new SeededRandom(`truncation-${seed}`);
  const world = new LogWorld(seed, compactConfig);
  world.tailBytes = seed % 2 === 0 ? 0 : 100_000;
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  const naive = new NaiveReader();
  const append = (records: Uint8Array): void => {
    log.appendAsLeader(records, 0, 0);
    naive.appended(records);
  };
  for (let producerId = 0; producerId < 6; producerId++) {
    append(transactionalBatch({ producerId }));
    if (random.chance(0.5)) log.lifecycle.roll(log.logEndOffset);
    append(marker(producerId, producerId === 0 || random.chance(0.3) ? 'commit' : 'abort'));
  }
  await world.complete(log.flush());
  const to = 4 + random.nextInt(8);
  const kept = (await recordsOf(world, log)).filter(({ offset }) => offset < to);
  naive.truncated(to);
  const committed = naive.committed(kept.map(({ offset }) => ({ offset, key: '', value: '' })));
  // The indexes of closed segments must be loaded again.
  for (let i = 0; i < 2; i++) await world.complete(log.lifecycle.releaseIdle());
  return { world, log, to, committed: committed.map(({ offset }) => offset) };
}

type Generated = Awaited<ReturnType<typeof generatedLog>>;

/** Repeats the truncation, and starts the work after each of its events in turn. */
async function atEachEvent(seed: number, work: (generated: Generated) => Promise<void>): Promise<void> {
  for (let eventsCount = 0, isTruncating = true; isTruncating; eventsCount++) {
    const generated = await generatedLog(seed);
    const { world, log, to } = generated;
    const truncation = log.lifecycle.truncateTo(permit, to);
    let leftCount = eventsCount;
    await world.simulation.runUntil(() => leftCount-- <= 0 || !log.lifecycle.isTruncating);
    ({ isTruncating } = log.lifecycle);
    await work(generated);
    await world.complete(truncation);
    expect(log.state.kind).toBe('open');
  }
}

test.each(seeds)('T4: a read during a truncation returns only committed records: seed %i', (seed) =>
  atEachEvent(seed, async ({ world, log, to, committed }) => {
    const upTo = log.committed.lastStableOffset(to);
    const read = async (offset: number): Promise<ReadResult> =>
      log.committed.readNow(offset, 1, upTo) ?? log.committed.read(offset, 1, upTo);
    const reads = await world.complete(Promise.all(Array.from({ length: to }, (_, offset) => read(offset))));
    const records = reads.flatMap((each) => (each.kind === 'batches' ? committedIn(each, 0) : expect.unreachable()));
    expect(records.map(({ offset }) => offset)).toEqual(committed.filter((offset) => offset < upTo));
  }),
);

test.each(seeds)('L9: a cleaning during a truncation keeps the last committed value: seed %i', (seed) =>
  atEachEvent(seed, async ({ world, log, to, committed }) => {
    world.highWatermark = to;
    await world.complete(world.manager.compact());
    await world.simulation.runUntil(() => !log.lifecycle.isTruncating);
    expect((await recordsOf(world, log)).map(({ offset }) => offset)).toContain(committed.at(-1));
  }),
);

test.each(seeds)('a slow load of an index does not bring back truncated aborts: seed %i', async (seed) => {
  const { world, log } = await generatedLog(seed);
  const to = log.facts.firstAbort ?? 0;
  const { disk } = log;
  const readFile = disk.readFile.bind(disk);
  const slowRead = vi
    .spyOn(disk, 'readFile')
    .mockImplementation((path) => readFile(path).finally(() => sleep(world.node.runtime.timers, 10 + 5 * (seed % 8))));
  const search = log.committed.abortedBetween(to, log.logEndOffset);
  await world.simulation.runFor(10);
  slowRead.mockRestore();
  world.node.disk.times = { ...world.node.disk.times, sync: { minMs: 10, meanMs: 11 } };
  await world.complete(Promise.all([log.lifecycle.truncateTo(permit, to), search]));
  const aborted = await world.complete(log.committed.abortedBetween(0, to));
  expect([log.state.kind, aborted.filter(({ markerOffset }) => markerOffset >= to)]).toEqual(['open', []]);
});

test('a read that waits for a truncation fails with the disk', async () => {
  const { world, log, to } = await generatedLog(0);
  const work = [log.lifecycle.truncateTo(permit, to), log.committed.read(0, 1, to)];
  world.node.disk.volume('/data').fail();
  expect(await world.complete(Promise.allSettled(work))).toMatchObject(
    work.map(() => ({ reason: { code: 'failed' } })),
  );
});
