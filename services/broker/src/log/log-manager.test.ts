import { describe, expect, test } from 'vitest';
import { formatCheckpoint } from './files/checkpoint-file.ts';
import { readIdentity } from './files/directory-identity.ts';
import { batch, dataDirectory, LogWorld, manifestPath, topicId } from './testing/log-world.ts';
import { permit } from './testing/permit.ts';

const otherId = 'DDDDDDDDDDDDDDDDDDDDDD';

describe('a data directory', () => {
  test('keeps its identity, and rejects another broker or cluster with a one-line message', async () => {
    const world = new LogWorld('identity');
    const manager = await world.start();
    const identity = await world.complete(readIdentity(world.node.runtime.disk, dataDirectory));
    expect(identity).toEqual({ brokerId: 1, clusterId: 'cluster', directoryId: manager.directoryId });
    await world.complete(manager.close(1));
    await expect(world.start({ brokerId: 2 })).rejects.toMatchObject({
      code: 'foreign-directory',
      message: expect.stringContaining(`${dataDirectory} belongs to broker 1, this is broker 2`),
    });
    await expect(world.start({ clusterId: 'other' })).rejects.toMatchObject({
      code: 'foreign-directory',
      message: expect.stringContaining(`${dataDirectory} belongs to cluster cluster, this is other`),
    });
    expect((await world.start()).directoryId).toBe(manager.directoryId);
  });

  test('is locked while it is open', async () => {
    const world = new LogWorld('lock');
    await world.start();
    await expect(world.start()).rejects.toMatchObject({ code: 'locked' });
  });

  test('with partitions but without an identity is not claimed', async () => {
    const world = new LogWorld('claim');
    await world.complete(world.node.runtime.disk.makeDirectory(`${dataDirectory}/orders-0`));
    await expect(world.start()).rejects.toMatchObject({ code: 'foreign-directory' });
  });

  test('with an unreadable meta.properties is rejected', async () => {
    const world = new LogWorld('unreadable');
    await world.complete(world.node.runtime.disk.makeDirectory(dataDirectory));
    const path = `${dataDirectory}/meta.properties`;
    await world.complete(world.node.runtime.disk.replaceFile(path, Buffer.from('version=1\nbroker.id=x\n')));
    await expect(world.start()).rejects.toMatchObject({ code: 'unreadable' });
  });

  test('row 64: without a manifest, a corrupt meta.properties is corrected from the marker; an unreadable one is rejected with the id of the marker', async () => {
    const world = new LogWorld('bad directory id');
    const { directoryId } = await world.start();
    const path = `${dataDirectory}/meta.properties`;
    const crashWithoutManifest = (): void => {
      world.node.crash();
      world.node.disk.loseFile(manifestPath);
    };
    crashWithoutManifest();
    const { length } = world.node.disk.contentOf(path);
    world.node.disk.flipBit(path, 8 * (length - 3) + 1);
    expect((await world.start()).directoryId).toBe(directoryId);
    expect((await world.complete(readIdentity(world.node.runtime.disk, dataDirectory)))?.directoryId).toBe(directoryId);
    crashWithoutManifest();
    world.node.disk.truncateFile(path, length - 4);
    expect((await world.start()).directoryId).toBe(directoryId);
    crashWithoutManifest();
    world.node.disk.truncateFile(path, 12);
    await expect(world.start()).rejects.toMatchObject({
      code: 'unreadable',
      message: expect.stringContaining(`directory.id=${directoryId}`),
    });
    world.node.crash();
    world.node.disk.loseFile(path);
    expect((await world.start()).directoryId, 'one that was emptied is another').not.toBe(directoryId);
  });

  test.each(['deleted', 'cut'])('row 68: keeps its logs and its id when meta.properties is %s, too', async (how) => {
    const world = new LogWorld('orphaned');
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    log.appendAsLeader(batch(3), 0, 0);
    const { directoryId } = world.manager;
    await world.complete(world.manager.close(1));
    world.node.crash();
    world.node.disk.loseFile(manifestPath);
    if (how === 'cut') world.node.disk.truncateFile(`${dataDirectory}/meta.properties`, 12);
    else world.node.disk.loseFile(`${dataDirectory}/meta.properties`);
    expect((await world.open()).logEndOffset).toBe(3);
    const identity = await world.complete(readIdentity(world.node.runtime.disk, dataDirectory));
    expect(identity).toEqual({ brokerId: 1, clusterId: 'cluster', directoryId });
  });

  test('row 68: without any file of its identity is a new one, and its logs are quarantined', async () => {
    const world = new LogWorld('anonymous');
    await world.open();
    const { directoryId } = world.manager;
    world.node.crash();
    for (const name of ['log-manifest', 'meta.properties', `${directoryId}.directoryid`]) {
      world.node.disk.loseFile(`${dataDirectory}/${name}`);
    }
    const manager = await world.start();
    expect(manager.directoryId).not.toBe(directoryId);
    expect([...manager.logs]).toEqual([]);
    expect([...world.node.disk.files().keys()]).toContainEqual(expect.stringMatching(/topic-0\.\w+-stray\/0+\.log$/));
  });

  test.each([
    ['with ZooKeeper', 'version=0\nbroker.id=1\ncluster.id=QJx4M2ZPRfyKSO7H5LmZrQ\n'],
    ['with KRaft', 'version=1\nnode.id=1\ncluster.id=QJx4M2ZPRfyKSO7H5LmZrQ\ndirectory.id=MkVcSuJyQJaK0FOSWvYd2w\n'],
  ])('of Apache Kafka %s is rejected with a message that says so', async (_, text) => {
    const world = new LogWorld('kafka');
    await world.complete(world.node.runtime.disk.makeDirectory(dataDirectory));
    await world.complete(world.node.runtime.disk.replaceFile(`${dataDirectory}/meta.properties`, Buffer.from(text)));
    await expect(world.start()).rejects.toMatchObject({
      code: 'foreign-directory',
      message: `${dataDirectory} belongs to an Apache Kafka broker; specify another directory in 'log.dirs'`,
    });
  });
});

describe('the clean shutdown marker', () => {
  test('has the broker epoch and is removed before anything else happens (row 59)', async () => {
    const world = new LogWorld('mark');
    await world.open();
    await world.complete(world.manager.close(42));
    expect(markOf(world)).toBe('{"version":0,"brokerEpoch":42,"start":1}');
    expect((await world.start()).cleanShutdownEpoch).toBe(42);
    expect(markOf(world)).toBeUndefined();
    world.node.losePower({ unsynced: 'lost' });
    expect((await world.start()).cleanShutdownEpoch).toBeUndefined();
  });

  test('is not written when a log could not be flushed (row 59)', async () => {
    const world = new LogWorld('unflushed');
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    log.appendAsLeader(batch(1), 0, 0);
    world.node.disk.failSyncs('.log');
    await world.complete(world.manager.close(1));
    expect(markOf(world)).toBeUndefined();
    expect(world.failures).toHaveLength(1);
  });

  test('row 60: the recovery point never exceeds what was synced, even during appends', async () => {
    const world = new LogWorld('recovery-point');
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    log.appendAsLeader(batch(5), 0, 0);
    const checkpoint = log.checkpoint();
    // The sync of the segment is in progress.
    const events = world.simulation.eventCount;
    await world.simulation.runUntil(() => world.simulation.eventCount > events);
    log.appendAsLeader(batch(5), 0, 0);
    await world.complete(checkpoint);
    expect([log.facts.recoveryPoint, log.flushedOffset]).toEqual([5, 5]);
    world.node.losePower({ unsynced: 'lost' });
    expect((await world.open()).state.kind).toBe('open');
  });
});

test('row 62, CORDS: high watermarks with an impossible name are ignored, and the broker still starts', async () => {
  const world = new LogWorld('garbled');
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  log.appendAsLeader(batch(5), 0, 0);
  await world.complete(world.manager.close(1));
  const garbled = Buffer.from('0\n1\nt\u00ffpic 0 5\n', 'latin1');
  world.node.disk.writeAtRest(`${dataDirectory}/replication-offset-checkpoint`, garbled);
  const manager = await world.start();
  await world.complete(manager.checkpoint());
  expect(world.failures).toEqual([]);
});

test("checkpoint files have Kafka's text format", async () => {
  const world = new LogWorld('format');
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  log.appendAsLeader(batch(6), 0, 0);
  await world.complete(world.manager.checkpoint());
  const bytes = world.node.disk.contentOf(`${dataDirectory}/replication-offset-checkpoint`);
  // The last lines are not for a topic: they have the CRC-32C of the topic id, and that of the preceding entries.
  expect(Buffer.from(bytes).toString()).toBe('0\n3\ntopic 0 6\n. 1 226754936\n. 0 3754097861\n');
  expect(Buffer.from(formatCheckpoint([])).toString()).toBe('0\n0\n');
});

describe('partition directories', () => {
  test('row 18: one with another topic id is quarantined, not appended to and not deleted', async () => {
    const world = new LogWorld('recycled');
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    log.appendAsLeader(batch(3), 0, 0);
    const recreated = await world.log('topic', otherId);
    expect([recreated.logStartOffset, recreated.logEndOffset]).toEqual([0, 0]);
    const quarantined = files(world).filter((path) => /topic-0\.[0-9a-f]{32}-stray\/.*\.log$/.test(path));
    expect(quarantined).toHaveLength(1);
    expect(world.node.disk.files().get(quarantined[0] as string)).toBeGreaterThan(0);
    expect(world.manager.get(topicId, 0)).toBeUndefined();
    world.node.losePower({ unsynced: 'lost' });
    await world.start();
    expect([...world.manager.logs].map(({ topicId: id }) => id)).toEqual([otherId]);
    expect(files(world)).toContain(quarantined[0]);
  });

  /** Neither the state nor the manifest has the topic id. */
  async function withoutTopicId(seed: string): Promise<LogWorld> {
    const world = new LogWorld(seed);
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    log.appendAsLeader(batch(3), 0, 0);
    await world.complete(world.manager.close(1));
    world.node.crash();
    world.node.disk.truncateFile(world.path('log-state'), 9);
    world.node.disk.loseFile(manifestPath);
    return world;
  }

  test('rows 58, 64: one without a topic id is quarantined, never deleted, and the empty log that replaces it counts as damaged', async () => {
    const world = await withoutTopicId('no-id');
    await world.start();
    expect([...world.manager.logs]).toEqual([]);
    expect(files(world).some((path) => /topic-0\.[0-9a-f]{32}-stray\/0{20}\.log$/.test(path))).toBe(true);
    expect((await world.log()).state.kind).toBe('damaged');
    expect(world.manager.damaged.get(`${topicId}:0`)).toMatchObject({ endOffset: 0, beyondRecoveryPoint: false });
    await world.complete(world.manager.close(1));
    world.node.crash();
    expect((await world.open()).state.kind, 'also after another start').toBe('damaged');
    await world.complete(world.manager.quarantine(permit, topicId, 0));
    expect((await world.log()).state.kind, 'a leader fills it').toBe('open');
  });

  test('row 64: one that was quarantined without a topic id can be restored by hand', async () => {
    const world = await withoutTopicId('put back');
    expect((await world.open()).state.kind).toBe('damaged');
    await world.complete(world.manager.close(1));
    world.node.crash();
    const { disk } = world.node.restart();
    const quarantined = (await world.complete(disk.list(dataDirectory))).find((name) => name.endsWith('-stray'));
    await world.complete(disk.remove(`${dataDirectory}/topic-0`));
    await world.complete(disk.rename(`${dataDirectory}/${quarantined}`, `${dataDirectory}/topic-0`));
    const log = await world.rebuild(await world.open());
    expect([log.state.kind, log.logStartOffset, log.logEndOffset]).toEqual(['open', 0, 3]);
  });

  test('a power loss at any event of a deletion leaves the complete log or none', async () => {
    for (let stopAt = 0; stopAt < 40; stopAt++) {
      const world = new LogWorld(`delete-${stopAt}`);
      const log = await world.open();
      await world.complete(log.assignEpoch(0, 0));
      log.appendAsLeader(batch(3), 0, 0);
      await world.complete(log.flush());
      const start = world.simulation.eventCount;
      let isOver = false;
      void world.manager.delete(permit, topicId, 0).then(() => {
        isOver = true;
      });
      await world.simulation.runUntil(() => isOver || world.simulation.eventCount >= start + stopAt);
      world.node.losePower();
      await world.start();
      const after = world.manager.get(topicId, 0);
      expect([undefined, 3]).toContain(after?.logEndOffset);
      if (isOver) expect(after).toBeUndefined();
      expect(files(world).filter((path) => path.includes('-delete'))).toEqual([]);
    }
  });

  test('a power loss at any event of a creation leaves a usable directory', async () => {
    // Each seed loses a different subset of the unsynced files.
    for (let seed = 0; seed < 400; seed++) {
      const stopAt = seed % 20;
      const world = new LogWorld(`create-${seed}`);
      await world.start();
      const start = world.simulation.eventCount;
      const created = world.manager.getOrCreate({ topic: 'topic', topicId, partition: 0, config: world.config });
      let isOver = false;
      void created.then(() => {
        isOver = true;
      });
      await world.simulation.runUntil(() => isOver || world.simulation.eventCount >= start + stopAt);
      world.node.losePower();
      const log = await world.open();
      expect([log.state.kind, log.logEndOffset]).toEqual(['open', 0]);
      expect(files(world).filter((path) => path.includes('-stray'))).toEqual([]);
    }
  });
});

function files(world: LogWorld): string[] {
  return [...world.node.disk.files().keys()];
}

function markOf(world: LogWorld): string | undefined {
  const path = `${dataDirectory}/.kafka_cleanshutdown`;
  return files(world).includes(path) ? Buffer.from(world.node.disk.contentOf(path)).toString() : undefined;
}

test('a log does not adopt the directory of a topic whose name differs only in case', async () => {
  const world = new LogWorld(1);
  const { disk } = world.node.runtime;
  const stat = disk.stat.bind(disk);
  disk.stat = async (path) => (await stat(path)) ?? stat(path.toLowerCase());
  const { ignoresCase } = await world.start();
  expect(ignoresCase).toBe(true);
  const otherId = 'B'.repeat(22);
  void world.manager.getOrCreate({ topic: 'orders', topicId, partition: 0, config: world.config });
  await expect(world.log('Orders', otherId)).rejects.toMatchObject({ code: 'name-taken' });
  await world.complete(world.manager.delete(permit, topicId, 0));
  expect((await world.log('Orders', otherId)).topicId).toBe(otherId);
});
