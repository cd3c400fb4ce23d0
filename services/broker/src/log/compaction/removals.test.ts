// Row 69: a follower must not continue a log that is older than the markers and tombstones that its leader has removed.
import { expect, test } from 'vitest';
import type { PartitionLog } from '../partition-log.ts';
import { compactConfig, keyedBatch, recordsOf, tableOf } from '../testing/compacted-log.ts';
import { LogWorld } from '../testing/log-world.ts';
import { permit } from '../testing/permit.ts';

const config = { ...compactConfig, 'segment.bytes': 500 };

class Pair {
  readonly leaderWorld = new LogWorld('leader', config);
  readonly followerWorld = new LogWorld('follower', config);
  leader!: PartitionLog;
  follower!: PartitionLog;

  /** Both logs have the key `deleted`. */
  static async start(): Promise<Pair> {
    const pair = new Pair();
    pair.leader = await pair.leaderWorld.open();
    pair.follower = await pair.followerWorld.open();
    await pair.leaderWorld.complete(pair.leader.assignEpoch(0, 0));
    pair.append('first', 'value');
    pair.append('deleted', 'value');
    await pair.fetch();
    return pair;
  }

  append(key: string, value: string | null): void {
    this.leader.appendAsLeader(keyedBatch([{ key, value }]), 0, 0);
  }

  /** Cleans twice, with a delay longer than `delete.retention.ms` in between. */
  async clean(): Promise<void> {
    const world = this.leaderWorld;
    for (let pass = 0; pass < 2; pass++) {
      for (let i = 0; i < 8; i++) this.append(`other ${i}`, 'v'.repeat(100));
      await world.complete(this.leader.flush());
      await world.complete(world.manager.compact());
      await world.simulation.runFor(1_500);
    }
  }

  async fetch(batchesMax = Number.POSITIVE_INFINITY): Promise<void> {
    const { leader, follower } = this;
    for (let i = 0; i < batchesMax && follower.logEndOffset < leader.logEndOffset; i++) {
      const read = await this.leaderWorld.complete(leader.read(follower.logEndOffset, 1, leader.logEndOffset));
      if (read.kind !== 'batches') throw new Error(read.kind);
      follower.followerAppender.followRemovals(leader.removedBelow);
      follower.followerAppender.append(Buffer.concat(read.records), { fetchOffset: follower.logEndOffset });
    }
    await this.followerWorld.complete(follower.flush());
  }

  async restartFollower(): Promise<void> {
    this.followerWorld.node.losePower({ unsynced: 'lost' });
    this.follower = await this.followerWorld.open();
  }

  async replaceFollower(): Promise<void> {
    await this.followerWorld.complete(this.followerWorld.manager.quarantine(permit, this.follower.topicId, 0));
    this.follower = await this.followerWorld.log();
  }

  async followerKeys(): Promise<string[]> {
    return [...tableOf(await recordsOf(this.followerWorld, this.follower)).keys()];
  }
}

test('a follower that has missed a removed tombstone is damaged, and its new log may end below the removals', async () => {
  const pair = await Pair.start();
  pair.append('deleted', null);
  await pair.clean();
  await expect(pair.fetch()).rejects.toMatchObject({ code: 'damaged' });
  await pair.followerWorld.simulation.runFor(100);
  await pair.restartFollower();
  expect(pair.follower.damage).toMatchObject({ offset: 2 });

  await pair.replaceFollower();
  await pair.fetch(2);
  expect(pair.follower.logEndOffset).toBeLessThan(pair.leader.removedBelow);
  await pair.restartFollower();
  await pair.fetch();
  expect(await pair.followerKeys()).not.toContain('deleted');
  expect(pair.follower.removedBelow, 'as a leader it would tell the same').toBe(pair.leader.removedBelow);
});

test('a follower that has missed only replaced records continues', async () => {
  const pair = await Pair.start();
  await pair.clean();
  await pair.fetch();
  expect([pair.leader.removedBelow, pair.follower.logEndOffset]).toEqual([0, pair.leader.logEndOffset]);
});

test.each([
  ['nothing', []],
  ['the manifest', ['/data/log-manifest']],
])('a leader that has lost power and %s still knows of its removals', async (_, paths) => {
  const pair = await Pair.start();
  pair.append('deleted', null);
  await pair.clean();
  pair.leaderWorld.node.losePower({ unsynced: 'lost' });
  for (const path of paths) pair.leaderWorld.node.disk.loseFile(path);
  pair.leader = await pair.leaderWorld.open();
  await expect(pair.fetch()).rejects.toMatchObject({ code: 'damaged' });
});

test('a disk that fills at any event of a cleaning never removes a tombstone without a record of that', async () => {
  for (let events = 0, isOver = false; !isOver; events++) {
    const pair = await Pair.start();
    const { leaderWorld: world, leader } = pair;
    pair.append('deleted', null);
    for (let pass = 0; pass < 2; pass++) {
      await world.complete(world.manager.compact());
      await world.simulation.runFor(1_500);
      for (let i = 0; i < 8; i++) pair.append(`other ${i}`, 'v'.repeat(100));
      await world.complete(leader.flush());
    }
    const table = tableOf(await recordsOf(world, leader));
    const fullAt = world.simulation.eventCount + events;
    const cleaning = world.manager.compact().then(() => {
      isOver = world.simulation.eventCount <= fullAt;
    });
    await world.simulation.runUntil(() => isOver || world.simulation.eventCount >= fullAt);
    world.node.disk.fillUpAfter(0);
    await world.complete(cleaning);
    expect(world.failures).toEqual([]);
    world.node.losePower();
    world.node.disk.fillUpAfter(Number.POSITIVE_INFINITY);
    const log = await world.open();
    const records = await recordsOf(world, log);
    expect(tableOf(records)).toEqual(table);
    const hasTombstone = records.some(({ key }) => key === 'deleted');
    expect(hasTombstone || log.removedBelow > 2, `event ${events}`).toBe(true);
    if (isOver) expect(hasTombstone).toBe(false);
  }
});
