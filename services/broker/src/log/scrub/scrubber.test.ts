import { silentLogger } from '@naru/observability';
import { BatchBuilder, setBaseOffset, setPartitionLeaderEpoch } from '@naru/record';
import { describe, expect, test } from 'vitest';
import type { LogDamage } from '../log-types.ts';
import type { PartitionLog } from '../partition-log.ts';
import { ReadBuffer } from '../segment/read-buffer.ts';
import type { Segment } from '../segment/segment.ts';
import { compactConfig, keyedBatch } from '../testing/compacted-log.ts';
import { batch, dataDirectory, LogWorld, smallConfig } from '../testing/log-world.ts';
import { permit } from '../testing/permit.ts';
import { scrubCheckpointFile } from './scrub-position.ts';
import { Scrubber } from './scrubber.ts';
import { checkSegment } from './segment-check.ts';

/** Starts a scrubber on the logs of a world. The test can change `control` while it runs. */
function scrub(world: LogWorld, changes: object = {}) {
  const control = { isEnabled: true, intervalMs: 1, ioBytesPerSecondMax: 1e9, canBeRepaired: true, ...changes };
  const scrubber = new Scrubber({
    runtime: world.node.runtime,
    logger: silentLogger,
    directory: dataDirectory,
    settings: control,
    logs: () => world.manager.logs,
    compare: async () => {},
    canBeRepaired: () => control.canBeRepaired,
  });
  const nextPass = (): Promise<unknown> => {
    const { passes } = scrubber.counts;
    return world.simulation.runUntil(() => scrubber.counts.passes > passes);
  };
  return { scrubber, control, nextPass };
}

async function fill(world: LogWorld, log: PartitionLog, batches: number, valueBytes = 50): Promise<void> {
  const epoch = log.latestEpoch + 1;
  await world.complete(log.assignEpoch(epoch, log.logEndOffset));
  for (let i = 0; i < batches; i++) log.appendAsLeader(batch(3, { valueBytes }), epoch, 0);
  await world.complete(log.flush());
}

/** A log with several segments and two leader epochs. All its batches are also in memory. */
async function filled() {
  const world = new LogWorld(1);
  world.tailBytes = 1_000_000;
  const log = await world.open();
  await fill(world, log, 10);
  await fill(world, log, 10);
  expect(log.segments.length).toBe(3);
  return { world, log, disk: world.node.disk };
}

const fileOf = (log: PartitionLog, index: number): string => (log.segments.at(index) as Segment).path('.log');

describe('corruption that the scrubber finds (row 72)', () => {
  test('a flipped bit in any byte of any segment, with the offset of its batch', async () => {
    const { world, log, disk } = await filled();
    const options = {
      buffer: new ReadBuffer(),
      epochOf: (offset: number) => log.leaderEpochs.epochOf(offset),
      pace: async () => {},
    };
    for (const segment of log.segments) {
      expect(await world.complete(checkSegment(segment, options))).toBeUndefined();
      const batchBytes = segment.sizeBytes / ((segment.nextOffset - segment.baseOffset) / 3);
      for (let byte = 0; byte < segment.sizeBytes; byte++) {
        const bit = 8 * byte + (byte % 8);
        disk.flipBit(segment.path('.log'), bit);
        const damage = await world.complete(checkSegment(segment, options));
        expect(damage?.offset, `byte ${byte}`).toBe(segment.baseOffset + 3 * Math.floor(byte / batchBytes));
        disk.flipBit(segment.path('.log'), bit);
      }
    }
  });

  type Filled = Awaited<ReturnType<typeof filled>>;
  test.each<[string, (it: Filled) => unknown, RegExp]>([
    ['a flipped bit in the active segment', ({ disk, log }) => disk.flipBit(fileOf(log, -1), 800), /checksum/],
    ['a wrong leader epoch', ({ disk, log }) => disk.flipBit(fileOf(log, 0), 8 * 15), /leader epoch/],
    ['a missing segment', ({ disk, log }) => disk.loseFile(fileOf(log, 1)), /missing/],
    ['a missing active segment', ({ disk, log }) => disk.loseFile(fileOf(log, -1)), /missing/],
    ['an emptied segment', ({ disk, log }) => disk.truncateFile(fileOf(log, 0), 0), /has 0 bytes/],
    ['a shortened segment', ({ disk, log }) => disk.truncateFile(fileOf(log, -1), 100), /has 100 bytes/],
    ['a bad sector', ({ disk, log }) => disk.failReads(fileOf(log, 1), 1_000), /input\/output/],
    [
      'a missing directory',
      ({ world, log }) => world.complete(world.node.runtime.disk.remove(log.directory)),
      /missing/,
    ],
  ])('%s marks the log as damaged', async (_, damage, reason) => {
    const it = await filled();
    const { scrubber, nextPass } = scrub(it.world);
    await nextPass();
    expect(scrubber.counts).toMatchObject({ corruptSegments: 0, readBytes: it.log.sizeBytes });
    await damage(it);
    await nextPass();
    await nextPass();
    expect(it.log.damage?.reason).toMatch(reason);
    expect(scrubber.counts.corruptSegments).toBe(1);
    expect(it.world.failures).toEqual([]);
  });

  test.each([0, 1, 2])('valid batch %i of a closed segment, if another log has written it', async (index) => {
    const world = new LogWorld(1, { ...smallConfig, 'segment.bytes': 100_000 });
    const log = await world.open();
    await fill(world, log, 4, 10_000);
    const [path, foreign] = [fileOf(log, 0), batch(3, { valueBytes: 10_000 })];
    setBaseOffset(foreign, 0, 3 * index);
    setPartitionLeaderEpoch(foreign, 0, 0);
    const bytes = Buffer.from(world.node.disk.contentOf(path));
    bytes.set(foreign, index * foreign.length);
    world.node.disk.writeAtRest(path, bytes);
    await scrub(world).nextPass();
    expect(log.damage).toMatchObject({ offset: 0, file: path, isForeign: true });
  });

  test('a closed segment that lost whole batches while the broker was stopped', async () => {
    const { world, log, disk } = await filled();
    const { sizeBytes, nextOffset } = log.segments[0] as Segment;
    await world.complete(world.manager.close(1));
    disk.truncateFile(fileOf(log, 0), sizeBytes - sizeBytes / (nextOffset / 3));
    const reopened = await world.open();
    await scrub(world).nextPass();
    expect(reopened.damage?.offset).toBe(nextOffset - 3);
  });

  test('a flipped bit at the end of a batch that is larger than one read', async () => {
    const world = new LogWorld(1, { ...smallConfig, 'segment.bytes': 10_000_000 });
    const log = await world.open();
    await fill(world, log, 2, 200_000);
    const { nextPass } = scrub(world);
    await nextPass();
    expect(log.damage).toBeUndefined();
    world.node.disk.flipBit(fileOf(log, 0), 8 * log.sizeBytes - 1);
    await nextPass();
    expect(log.damage?.offset).toBe(3);
  });

  test('one failed read is not damage', async () => {
    const { world, log, disk } = await filled();
    disk.failReads(fileOf(log, 1), 1);
    await scrub(world).nextPass();
    expect(log.state.kind).toBe('open');
  });
});

describe('a replica that the partition cannot spare', () => {
  async function postponed() {
    const it = await filled();
    it.disk.flipBit(fileOf(it.log, 0), 800);
    const scrubbing = scrub(it.world, { canBeRepaired: false });
    await scrubbing.nextPass();
    await scrubbing.nextPass();
    expect(it.log.state.kind).toBe('open');
    expect(scrubbing.scrubber.postponed).toMatchObject([{ partition: 'topic-0', damage: { offset: 0 } }]);
    expect(scrubbing.scrubber.counts.corruptSegments).toBe(1);
    return { ...it, ...scrubbing };
  }

  test('stays in service, and is marked without another pass as soon as it can be repaired', async () => {
    const { world, log, scrubber, control } = await postponed();
    Object.assign(control, { intervalMs: 1e9, canBeRepaired: true });
    await world.simulation.runFor(2_000);
    expect(log.damage?.offset).toBe(0);
    expect(scrubber.postponed).toEqual([]);
  });

  test('needs no repair once the corrupt segment is deleted', async () => {
    const { world, log, scrubber, control } = await postponed();
    await world.complete(log.lifecycle.deleteRecordsBefore(permit, (log.segments[1] as Segment).baseOffset));
    control.canBeRepaired = true;
    await world.simulation.runFor(2_000);
    expect([log.state.kind, scrubber.postponed]).toEqual(['open', []]);
  });

  test('needs no repair once the file is restored', async () => {
    const { disk, log, scrubber, nextPass } = await postponed();
    disk.flipBit(fileOf(log, 0), 800);
    await nextPass();
    expect(scrubber.postponed).toEqual([]);
  });
});

test.each([1, 2, 3])('retention, compaction, truncation and deletion are never damage (seed %i)', async (seed) => {
  const world = new LogWorld(seed, { ...smallConfig, 'cleanup.policy': ['compact'], 'min.cleanable.dirty.ratio': 0 });
  let log = await world.open();
  // Slow enough that every change meets a check in progress.
  world.node.disk.times = { operation: { minMs: 1, meanMs: 20 }, sync: { minMs: 1, meanMs: 20 } };
  const { scrubber } = scrub(world, { ioBytesPerSecondMax: 640_000 });
  const below = (end: number): number => Math.floor(world.node.runtime.random.nextFloat() * end);
  const someOffset = (): number => log.logStartOffset + below(log.logEndOffset - log.logStartOffset);
  const changes = [
    () => log.lifecycle.truncateTo(permit, someOffset()),
    () => log.lifecycle.truncateTo(permit, Math.max(log.logStartOffset, log.logEndOffset - 8)),
    () => log.lifecycle.truncateFullyAndStartAt(permit, someOffset()),
    () => log.lifecycle.deleteRecordsBefore(permit, someOffset()),
    () => world.manager.compact(),
    () => world.manager.delete(permit, log.topicId, 0),
  ];
  for (let step = 0; step < 300; step++) {
    const epoch = log.latestEpoch + 1;
    await world.complete(log.assignEpoch(epoch, log.logEndOffset));
    for (let i = below(20); i >= 0; i--) {
      const builder = new BatchBuilder({ compression: 'none', capacityBytes: 512 });
      builder.append(Buffer.from(`${below(5)}`), Buffer.alloc(below(300)), 1_000);
      log.appendAsLeader(builder.close(), epoch, 0);
    }
    await world.complete(log.flush());
    await world.simulation.runFor(below(300));
    await world.complete((changes[below(changes.length)] as () => Promise<void>)());
    log = await world.log();
  }
  expect(scrubber.counts.readBytes).toBeGreaterThan(20_000);
  expect(scrubber.counts.corruptSegments).toBe(0);
});

test('a segment is not damaged while a swap replaces it', async () => {
  const world = new LogWorld(1, { ...compactConfig, 'segment.bytes': 500 });
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  for (let i = 0; i < 20; i++) log.appendAsLeader(keyedBatch([{ key: 'key', value: `${i}` }]), 0, 0);
  await world.complete(log.flush());
  const options = { buffer: new ReadBuffer(), epochOf: () => 0, pace: async () => {} };
  const [first] = log.segments as [Segment];
  const checks: Promise<LogDamage | undefined>[] = [];
  let isOver = false;
  void world.manager.compact().then(() => {
    isOver = true;
  });
  // The old file is still in use when the state already describes its replacement.
  await world.simulation.runUntil(() => {
    const isReplaced = log.facts.removedBelow !== undefined;
    if (isReplaced && !first.isGone && checks.length === 0) checks.push(checkSegment(first, options));
    return isOver;
  });
  expect(await world.complete(Promise.all(checks))).toEqual([undefined]);
});

test('gaps that a follower has not synced yet are not damage', async () => {
  const { world, log } = await filled();
  const bytes = batch(1);
  setBaseOffset(bytes, 0, log.logEndOffset + 5);
  setPartitionLeaderEpoch(bytes, 0, log.latestEpoch);
  expect(log.followerAppender.append(bytes, { fetchOffset: log.logEndOffset }).kind).toBe('appended');
  await scrub(world).nextPass();
  expect(log.damage).toBeUndefined();
});

test('a segment that is truncated and written again during its check is not damaged', async () => {
  const world = new LogWorld(1, { ...smallConfig, 'segment.bytes': 10_000_000 });
  const log = await world.open();
  await fill(world, log, 30, 10_000);
  const { scrubber, nextPass } = scrub(world, { ioBytesPerSecondMax: 100_000 });
  await world.simulation.runUntil(() => scrubber.counts.readBytes > 0);
  await world.complete(log.lifecycle.truncateTo(permit, 3));
  await fill(world, log, 40, 9_000);
  await nextPass();
  await nextPass();
  expect([log.state.kind, scrubber.counts.corruptSegments]).toEqual(['open', 0]);
});

describe('pace', () => {
  test('it reads at the configured rate, not while it is disabled, and once per interval', async () => {
    const world = new LogWorld(1, { ...smallConfig, 'segment.bytes': 10_000_000 });
    const log = await world.open();
    await fill(world, log, 100, 10_000);
    const { scrubber, control, nextPass } = scrub(world, { ioBytesPerSecondMax: 100_000, intervalMs: 600_000 });
    await world.simulation.runFor(59_000);
    expect(scrubber.counts.readBytes).toBe(0);
    await world.simulation.runFor(11_000);
    expect(Math.abs(scrubber.counts.readBytes - 1_000_000)).toBeLessThan(300_000);
    control.isEnabled = false;
    await world.simulation.runFor(60_000);
    expect(scrubber.counts.readBytes).toBeLessThan(1_600_000);
    control.isEnabled = true;
    await nextPass();
    await world.simulation.runFor(400_000);
    expect(scrubber.counts.passes).toBe(1);
    await world.simulation.runFor(200_000);
    expect(scrubber.counts.passes).toBe(2);
  });

  test.each(['stopped', 'killed'])(
    'a broker that is %s before every pass ends still reaches its last log',
    async (how) => {
      const world = new LogWorld(1);
      await world.start();
      const open = (topic: string): Promise<PartitionLog> => world.log(topic, topic.repeat(22));
      for (const topic of ['A', 'Q', 'g']) await fill(world, await open(topic), 40);
      await world.complete(world.manager.checkpoint());
      const path = fileOf(await open('g'), 1);
      let restarts = 0;
      for (; restarts < 10; restarts++) {
        // The start would find the damage in so small a segment.
        world.node.disk.flipBit(path, 800);
        // A segment takes about 6 s, and a log 30 s.
        const { scrubber } = scrub(world, { ioBytesPerSecondMax: 45_000 });
        await world.simulation.runFor(25_000);
        if (scrubber.counts.corruptSegments > 0) break;
        if (how === 'killed') world.node.crash();
        else await world.complete(scrubber.stop().then(() => world.manager.close(1)));
        world.node.disk.flipBit(path, 800);
        await world.start();
      }
      expect(restarts).toBeGreaterThan(1);
      expect(restarts).toBeLessThan(10);
    },
  );

  test('an unreadable checkpoint starts the pass over', async () => {
    const { world, log, disk } = await filled();
    disk.writeAtRest(`${dataDirectory}/${scrubCheckpointFile}`, Buffer.from('0\n2\nzz 0 5\n. 0 1\n'));
    const { scrubber, nextPass } = scrub(world);
    await nextPass();
    expect(scrubber.counts.readBytes).toBe(log.sizeBytes);
  });
});
