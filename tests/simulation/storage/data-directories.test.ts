import { parseBrokerConfig } from '@naru/broker';
import { errorCodes } from '@naru/kafka-protocol';
import { DiskError } from '@naru/runtime';
import type { DiskImage } from '@naru/runtime/simulated';
import { describe, expect, test, vi } from 'vitest';
import { ExpectedLogs } from '../../../services/broker/src/log/expected-logs.ts';
import { LogLifecycle } from '../../../services/broker/src/log/log-lifecycle.ts';
import { DisksStage, topic } from './disks-stage.ts';

/** The directory `from` of an image, at the path `to`. */
function subtree(image: DiskImage, from: string, to: string): DiskImage {
  return new Map(
    [...image].flatMap(([path, entry]) => (path.startsWith(`${from}/`) ? [[to + path.slice(from.length), entry]] : [])),
  );
}

/** Moves the log of partition 0 from /a to /b by hand. The content is that of `source`. */
function moveByHand({ disk }: DisksStage, source = disk.image()): void {
  const isOfLog = ([path]: [string, unknown]) => path.startsWith(`/a/${topic}-0`);
  const moved = [...source].filter(isOfLog).map(([path, entry]) => [`/b${path.slice(2)}`, entry] as const);
  disk.restore(new Map([...[...disk.image()].filter((file) => !isOfLog(file)), ...moved]));
}

async function stopCleanly({ cluster }: DisksStage): Promise<void> {
  await cluster.sim.complete(cluster.closeBroker(1));
  cluster.crashBroker(1);
}

/** Partition 0 has moved to /b. The function puts the copy from before the move back into /a. */
async function withOlderCopy(): Promise<{ stage: DisksStage; putBack: () => void }> {
  const stage = await DisksStage.start({ brokers: 1 });
  const old = subtree(stage.disk.image(), '/a', '/a');
  await stage.move(0, '/b');
  await stage.until(() => stage.directoryOf(0) === '/b');
  await stage.write(0);
  return { stage, putBack: () => stage.disk.restore(new Map([...old, ...subtree(stage.disk.image(), '/b', '/b')])) };
}

describe('a fault of one directory', () => {
  test.each([
    ['fail', 2_000, true],
    ['unmount', 2_000, true],
    ['fill', 2_000, false],
    ['hang', 6_000, false],
  ] as const)('%s: only its leaders move, within %d ms', async (fault, limitMs, isOffline) => {
    const stage = await DisksStage.start();
    const { cluster } = stage;
    const producer = stage.produce(0);
    stage.disk.volume('/a')[fault]();
    await stage.until(() => cluster.leaderOf(topic, 0) === 2, limitMs);
    await cluster.sim.complete(producer.stop());
    await stage.write(0);
    await stage.write(1);
    expect([cluster.isrOf(topic, 0), cluster.isrOf(topic, 1), cluster.leaderOf(topic, 1)]).toEqual([
      [2, 3],
      [1, 2, 3],
      1,
    ]);
    await stage.until(() =>
      cluster.broker(1).conditions.some(({ name, text }) => name === 'directory-unusable' && text.includes('/a')),
    );
    expect(cluster.broker(1).conditions.filter(({ severity }) => severity === 'error')).toEqual([]);
    expect((await stage.describe()).map(({ error }) => error?.code)).toEqual([
      isOffline ? errorCodes.KAFKA_STORAGE_ERROR : undefined,
      undefined,
    ]);
    await cluster.createTopic('later', 2, 3);
    await stage.until(() => stage.directoryOf(0, 'later') === '/b' && stage.directoryOf(1, 'later') === '/b');
    if (fault === 'unmount') expect(subtree(stage.disk.image(), '/a', '').size).toBe(0);
    stage.disk.volume('/a').heal();
    if (isOffline) await stage.restart();
    await stage.expectWhole();
    expect(stage.copiesOf(0)).toEqual(['/a/events-0']);
  });

  test.each(['fail', 'unmount', 'hang'] as const)(
    '%s at startup: a single replica waits for its directory',
    async (fault) => {
      const stage = await DisksStage.start({ brokers: 1, config: { 'unclean.leader.election.enable': true } });
      await stage.restart(() => stage.disk.volume('/a')[fault]());
      await stage.write(1);
      expect(stage.cluster.leaderOf(topic, 0)).toBeUndefined();
      const [described] = await stage.cluster.sim.complete(stage.client.admin().describeTopics([topic]).orThrow());
      expect(described).toMatchObject({ partitions: [{ offlineReplicas: [1] }, { offlineReplicas: [] }] });
      await stage.restart(() => stage.disk.volume('/a').heal());
      await stage.expectWhole();
    },
  );

  describe('the last follower is in an offline directory', () => {
    async function start() {
      const stage = await DisksStage.start();
      const { cluster } = stage;
      cluster.crashBroker(3);
      const older = stage.disk.image();
      await stage.write(0);
      const volume = cluster.node('b2').disk.volume('/a');
      volume.fail();
      stage.produce(0);
      await stage.until(() => cluster.isrOf(topic, 0).length === 1);
      return { stage, cluster, volume, older };
    }

    test('it leads after its restart if the leader has lost its log', async () => {
      const { stage, cluster, volume } = await start();
      await stage.restart(() => stage.disk.restore(new Map()));
      cluster.crashBroker(2);
      volume.heal();
      for (const id of [2, 3]) await cluster.restartBroker(id);
      await stage.expectWhole();
    });

    test('a restarted leader with an outdated log waits for it', async () => {
      const { stage, cluster, volume, older } = await start();
      await stage.restart(() => stage.disk.restore(older));
      await cluster.restartBroker(3);
      await cluster.sim.runFor(10_000);
      expect(cluster.leaderOf(topic, 0)).toBeUndefined();
      expect(cluster.brokerIds.flatMap((id) => cluster.broker(id).conditions.map(({ text }) => text)).join()).toContain(
        'events-0 (its data directory is offline on broker 2)',
      );
      cluster.crashBroker(2);
      volume.heal();
      await cluster.restartBroker(2);
      await stage.expectWhole();
    });

    test('a restarted leader waits for it no longer than for a stopped broker', async () => {
      const { stage, cluster } = await start();
      await stage.restart();
      await cluster.restartBroker(3);
      await stage.until(() => cluster.isrOf(topic, 0).length === 2, 33_000);
      expect(cluster.isrOf(topic, 0)).toEqual([1, 3]);
    });
  });

  test('a segment is repaired if the batch before the entries of the journal is unreadable', async () => {
    const stage = await DisksStage.start();
    await stage.restart();
    await stage.until(() => stage.cluster.isrOf(topic, 0).length === 3);
    const path = `/a/${topic}-0/00000000000000000000.log`;
    const syncedBytes = stage.disk.contentOf(path).length;
    await stage.write(0);
    stage.cluster.losePowerOfBroker(1);
    await stage.restart(() => stage.disk.spoilSector(path, syncedBytes - 60, 'fails'));
    await stage.expectWhole();
  });

  test('a broker starts with a full directory', async () => {
    const stage = await DisksStage.start();
    await stage.restart(() => stage.disk.volume('/a').fill());
    await stage.write(0);
    stage.disk.volume('/a').heal();
    await stage.expectWhole();
  });

  test('a hung directory does not prevent the clean shutdown of another', async () => {
    const stage = await DisksStage.start({ brokers: 1 });
    stage.disk.volume('/a').hang();
    await stage.cluster.sim.complete(stage.cluster.closeBroker(1), 20_000);
    expect([...stage.disk.files().keys()].filter((path) => path.endsWith('cleanshutdown'))).toEqual([
      '/b/.kafka_cleanshutdown',
    ]);
  });

  test('the broker stops when its last directory fails', async () => {
    const stage = await DisksStage.start({ brokers: 1 });
    for (const path of ['/a', '/b']) stage.disk.volume(path).fail();
    await stage.until(() => stage.cluster.failures.length > 0);
    await expect(stage.restart()).rejects.toThrow(/\/a is offline.*\/b is offline/);
  });

  test.each(['heals', 'goes offline'])('a recreated topic gets a log when the hung disk %s', async (outcome) => {
    const stage = await DisksStage.start({ brokers: 1 });
    const { cluster } = stage;
    stage.disk.volume('/a').hang();
    await cluster.sim.complete(stage.client.admin().deleteTopics([topic]).settled());
    await cluster.createTopic(topic, 1, 1);
    await cluster.sim.runFor(1_000);
    expect(cluster.logOf(1, topic)).toBeUndefined();
    if (outcome === 'heals') stage.disk.volume('/a').heal();
    await stage.until(() => cluster.logOf(1, topic)?.state.kind === 'open', outcome === 'heals' ? 1_000 : 35_000);
    expect(cluster.failures).toEqual([]);
  });

  test('a topic that was recreated while its directory was offline keeps only its new log', async () => {
    const stage = await DisksStage.start({ brokers: 1 });
    stage.disk.volume('/a').fail();
    await stage.cluster.sim.complete(stage.client.admin().deleteTopics([topic]).orThrow());
    await stage.cluster.createTopic(topic, 2, 1);
    await stage.write(0);
    await stage.until(() => stage.cluster.broker(1).publisher.image.brokers.get(1)?.damaged.size === 0);
    await stage.restart(() => stage.disk.volume('/a').heal());
    expect(stage.copiesOf(0)).toEqual(['/b/events-0']);
  });
});

describe('a changed set of directories', () => {
  test('the replicas of a replaced disk are fetched again', async () => {
    const stage = await DisksStage.start();
    await stage.restart(() => stage.disk.volume('/a').replace());
    await stage.expectWhole();
    expect(stage.copiesOf(0)).toEqual(['/a/events-0']);
  });

  test.each(['/b', '/c,/b'])(
    'with %s, a single replica of /a is not elected empty, and returns with /a',
    async (without) => {
      const stage = await DisksStage.start({ brokers: 1 });
      for (let start = 0; start < 2; start++) {
        await stage.restartWith(without);
        await stage.write(1);
        expect(stage.cluster.leaderOf(topic, 0)).toBeUndefined();
      }
      await stage.restartWith(`${without},/a`);
      await stage.expectWhole();
      expect(stage.copiesOf(0)).toEqual(['/a/events-0']);
    },
  );

  test('an old disk is not trusted after its replica has continued on another disk', async () => {
    const stage = await DisksStage.start({ brokers: 1 });
    await stage.restartWith('/c,/b');
    await stage.cluster.sim.complete(
      stage.client
        .admin()
        .electLeaders('unclean', [{ topic, partition: 0 }])
        .settled(),
    );
    await stage.write(0, 3);
    for (let start = 0; start < 2; start++) {
      await stage.restartWith('/a,/b');
      await stage.write(1);
      expect(stage.cluster.leaderOf(topic, 0)).toBeUndefined();
    }
  });

  test('the only directory can be exchanged by adding one, moving the replicas and removing it', async () => {
    const stage = await DisksStage.start({ brokers: 1, config: { 'log.dirs': '/a' } });
    stage.config['cordoned.log.dirs'] = '/a';
    await stage.restartWith('/b,/a');
    await stage.cluster.createTopic('later', 4, 1);
    for (const partition of [0, 1]) await stage.move(partition, '/b');
    await stage.cluster.sim.runFor(500);
    expect((await stage.describe())[1]).toMatchObject({ path: '/a', isCordoned: true, replicas: [] });
    expect(await stage.move(0, '/a')).toBe(errorCodes.INVALID_REPLICA_ASSIGNMENT);
    await stage.restartWith('/b');
    await stage.expectWhole();
  });

  test('swapped mount points change only the paths', async () => {
    const stage = await DisksStage.start({ brokers: 1 });
    await stage.restart(() => stage.disk.volume('/a').swapWith(stage.disk.volume('/b')));
    await stage.expectWhole();
    expect([stage.copiesOf(0), stage.copiesOf(1)]).toEqual([['/b/events-0'], ['/a/events-1']]);
  });

  test('a copy from before a move is quarantined', async () => {
    const { stage, putBack } = await withOlderCopy();
    await stage.restart(putBack);
    await stage.expectWhole();
    expect(stage.copiesOf(0)).toEqual(['/a/events-0.ID-stray', '/b/events-0']);
  });

  test('a copy from before a move does not lead if the directory of the current log fails during the start', async () => {
    const { stage, putBack } = await withOlderCopy();
    const { compare } = ExpectedLogs.prototype;
    // The last step of loading a directory.
    using loaded = vi.spyOn(ExpectedLogs.prototype, 'compare');
    loaded.mockImplementation(async function (this: ExpectedLogs, logs, names) {
      await compare.call(this, logs, names);
      if ([...logs].some(({ directory }) => directory.startsWith('/b/')))
        throw new DiskError('io', '/b/log-manifest', 'the disk has failed');
    });
    await stage.restart(putBack);
    await stage.cluster.sim.runFor(40_000);
    expect(stage.cluster.leaderOf(topic, 0)).toBeUndefined();
    await stage.restart(() => loaded.mockRestore());
    await stage.expectWhole();
  });

  test('a directory that fails during the quarantine of such a copy does not prevent the start', async () => {
    const { stage, putBack } = await withOlderCopy();
    const { detach } = LogLifecycle.prototype;
    using _ = vi.spyOn(LogLifecycle.prototype, 'detach').mockImplementationOnce(function (
      this: LogLifecycle,
      ...parameters
    ) {
      stage.disk.volume('/a').fail();
      return detach.apply(this, parameters);
    });
    await stage.restart(putBack);
    await stage.write(1);
    expect((await stage.describe()).map(({ error }) => error?.code)).toEqual([
      errorCodes.KAFKA_STORAGE_ERROR,
      undefined,
    ]);
    await stage.restart(() => stage.disk.volume('/a').heal());
    await stage.expectWhole();
  });

  test('a log that was moved by hand into a returning directory is served', async () => {
    const stage = await DisksStage.start({ brokers: 1 });
    await stage.restartWith('/a,/c');
    await stage.write(0);
    await stopCleanly(stage);
    moveByHand(stage);
    await stage.restartWith('/a,/b,/c');
    await stage.expectWhole();
    expect(stage.copiesOf(0)).toEqual(['/b/events-0']);
  });

  test('an older copy in another directory does not lead in the place of a missing log', async () => {
    const stage = await DisksStage.start({ brokers: 1 });
    await stopCleanly(stage);
    const older = stage.disk.image();
    await stage.restart();
    await stage.write(0);
    await stopCleanly(stage);
    await stage.restart(() => moveByHand(stage, older));
    await stage.write(1);
    expect([stage.copiesOf(0), stage.cluster.leaderOf(topic, 0)]).toEqual([['/b/events-0'], undefined]);
  });

  test('foreign and copied directories are refused before anything changes', async () => {
    const stage = await DisksStage.start({ brokers: 2 });
    const otherCluster = await DisksStage.start({ brokers: 1, seed: 2 });
    await stage.cluster.sim.complete(stage.cluster.closeBroker(1));
    const own = stage.disk.image();
    for (const [image, message] of [
      [stage.cluster.node('b2').disk.image(), '/c belongs to broker 2'],
      [otherCluster.disk.image(), '/c belongs to cluster'],
      [own, '/c and /a are copies'],
    ] as const) {
      stage.cluster.crashBroker(1);
      stage.disk.restore(new Map([...own, ...subtree(image, '/a', '/c')]));
      const before = stage.disk.image();
      await expect(stage.restartWith('/d,/c,/a,/b')).rejects.toThrow(message);
      expect(stage.disk.image()).toEqual(before);
    }
  });

  test.each([
    ['/a,/b,/a/', 'lists /a twice'],
    ['a, ./b/../a', 'lists a twice'],
    ['/a/b,/a', '/a/b, which is inside /a'],
    [' , ', 'at least one directory'],
  ])('log.dirs=%s is refused', (directories, message) => {
    expect(() => parseBrokerConfig({ 'broker.id': 1, 'log.dirs': directories })).toThrow(message);
  });
});
