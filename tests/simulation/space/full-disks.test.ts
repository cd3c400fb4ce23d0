import { describe, expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { checkProgress } from '../checkers/progress.ts';
import { SmallDisks, type SmallDisksOptions } from './small-disks.ts';
import { drawSpacePlan, runSpacePlan } from './space-run.ts';

const mebibyte = 1_048_576;
const value = new Uint8Array(100_000);

test.each(testSeeds([1, 2, 159_532_427]))(
  'a cluster on full disks keeps serving and recovers, seed %i',
  { timeout: 120_000 },
  (seed) => runSpacePlan(drawSpacePlan(seed)),
);

test('followers on full disks rejoin an ISR that is below its minimum', { timeout: 120_000 }, () =>
  runSpacePlan({
    seed: 579,
    diskBytes: [12 * mebibyte, 12 * mebibyte, 12 * mebibyte],
    brokersPerHost: 1,
    brokerConfig: { 'log.dirs': '/data' },
    partitions: 1,
    replicas: 3,
    segmentBytes: 1024 * mebibyte,
    acks: 'all',
    foreignHosts: 3,
    outage: 'all nodes',
    outageAfterMs: 0,
    remedy: 'retention',
  }),
);

/** The last broker leads the topics `large` and `small`. */
async function stage(diskMebibytes: readonly number[], options: Partial<SmallDisksOptions> = {}) {
  const cluster = await SmallDisks.start({ seed: 1, diskBytes: diskMebibytes.map((n) => n * mebibyte), ...options });
  const { sim, client } = cluster;
  const admin = client.admin();
  const assignments = [diskMebibytes.map((_, i) => i + 1).reverse()];
  const configs = { 'min.insync.replicas': Math.min(2, diskMebibytes.length) };
  await sim.complete(admin.createTopics(['large', 'small'].map((name) => ({ name, assignments, configs }))).orThrow());
  const producer = client.producer({ 'request.timeout.ms': 5_000, 'delivery.timeout.ms': 10_000 });
  const send = async (records: number): Promise<void> => {
    for (let i = 0; i < records; i++) await sim.complete(producer.send({ topic: 'large', value }));
  };
  const commit = (offset: number, metadata = '') =>
    sim.complete(
      admin.alterGroupOffsets('g', [{ topic: 'small', partition: 0, offset: BigInt(offset), metadata }]).orThrow(),
    );
  const expire = () => {
    const resource = { type: 'topic', name: 'large' } as const;
    return sim.complete(admin.incrementalAlterConfigs([{ resource, set: { 'retention.ms': 1 } }]).orThrow());
  };
  return { cluster, sim, admin, send, commit, expire, space: cluster.spaceOf('b1') };
}

describe('freeing space needs none', { timeout: 60_000 }, () => {
  test('after a restart on full disks, the default retention gives up the jobs of an abandoned group', async () => {
    const { cluster, sim, admin, send, commit } = await stage([12, 12, 12]);
    await sim.complete(admin.alterShareGroupOffsets('q', [{ topic: 'large', partition: 0, offset: 0n }]).orThrow());
    await send(40);
    await sim.runFor(65_000);
    for (const space of cluster.spaces) space.fill();
    await commit(0);
    await sim.runFor(10_000);
    for (const name of cluster.servers) cluster.kill(name);
    for (const node of sim.nodes) node.setWallOffset(8 * 86_400_000);
    for (const name of cluster.servers) cluster.start(name);
    await sim.runFor(25_000);
    await send(10);
    expect(await sim.complete(admin.listGroupLosses('q'))).toMatchObject([{ lost: 40 }]);
  });

  test('a full follower deletes records that it has not reached, and rejoins', async () => {
    const { cluster, sim, admin, send, space } = await stage([8, 40, 40]);
    await send(40);
    space.fill();
    await send(10);
    await sim.complete(admin.deleteRecords([{ topic: 'large', partition: 0, beforeOffset: 50 }]).orThrow());
    await checkProgress(cluster, 10_000);
    expect(space.freeBytes).toBeGreaterThan(3 * mebibyte);
  });

  test.each(['half full', 'full'])('a quarantine has the size of the removed records, on a %s disk', async (state) => {
    const { cluster, sim, send } = await stage([12, 12, 12]);
    await send(55);
    cluster.kill('b1');
    await send(1);
    cluster.node('b2').pause();
    await sim.complete(cluster.client.producer({ acks: 1 }).send({ topic: 'large', value: 'only on broker 3' }));
    for (const name of cluster.servers) cluster.kill(name);
    for (const name of cluster.servers) if (name !== 'b3') cluster.start(name);
    await sim.runFor(60_000);
    await send(1);
    if (state === 'full') cluster.spaceOf('b3').fill();
    cluster.start('b3');
    await sim.runFor(10_000);
    const { disk } = cluster.node('b3');
    const quarantined = [...disk.files()].filter(([path]) => /-stray.*log$/.test(path));
    cluster.spaceOf('b3').foreignBytes = 0;
    await checkProgress(cluster, 10_000);
    expect(quarantined).toEqual([[expect.stringMatching(/\/0+56\.log$/), 84]]);
    expect(Buffer.from(disk.contentOf(quarantined[0]?.[0] ?? '')).toString()).toContain('only on broker 3');
  });

  test('a program that takes every free byte does not drain the reserves', async () => {
    const { cluster, sim, send, commit, expire, space } = await stage([8]);
    await send(40);
    await commit(0);
    for (let offset = 1; offset <= 100; offset++) {
      space.fill();
      await commit(offset);
      await sim.runFor(1_000);
    }
    await expire();
    await send(1);
    expect(cluster.exits).toEqual([]);
  });

  test('offset commits leave the reserve that a restart and a deletion need', async () => {
    const { cluster, send, commit, expire, space } = await stage([8]);
    await send(40);
    await commit(0);
    space.fill();
    const commitMany = async (): Promise<void> => {
      for (let offset = 1; offset <= 200; offset++) await commit(offset, 'x'.repeat(4_000));
    };
    await expect(commitMany()).rejects.toThrow();
    expect(cluster.node('b1').disk.tree.allocations.get('/data/.lock')).toBeGreaterThan(100_000);
    cluster.kill('b1');
    cluster.start('b1');
    await expire();
    await send(1);
    await commit(1);
    expect(cluster.exits).toEqual([]);
  });
});

describe('the minimum of free space', { timeout: 60_000 }, () => {
  test('records are rejected before the disks are full, and resume within 10 s of their expiry', async () => {
    const { cluster, send, commit, expire } = await stage([8, 8, 8]);
    await expect(send(100)).rejects.toThrow('the disk is full');
    for (const { freeBytes } of cluster.spaces) expect(freeBytes).toBeGreaterThan(0.8 * mebibyte);
    for (const { conditions } of cluster.brokers()) expect(conditions.map(({ name }) => name)).toContain('disk-full');
    await checkProgress(cluster, 0);
    await commit(1);
    await expire();
    await send(1);
  });

  test('an open transaction commits on full disks', async () => {
    const { cluster, sim } = await stage([8, 8, 8]);
    const producer = cluster.client.producer({ 'transactional.id': 't' });
    await sim.complete(
      producer.transaction(async (transaction) => {
        await transaction.send({ topic: 'small', value: 'paid' });
        for (const space of cluster.spaces) space.fill();
      }),
    );
    const consumer = cluster.client.consumer({ 'auto.offset.reset': 'earliest', 'isolation.level': 'read_committed' });
    consumer.assign([{ topic: 'small', partition: 0 }]);
    expect([...(await sim.complete(consumer.poll(10_000)))]).toHaveLength(1);
  });

  test('a large disk with 20 MiB free accepts records', async () => {
    const { send, space } = await stage([500_000]);
    space.foreignBytes = space.totalBytes - 20 * mebibyte;
    await send(80);
    await expect(send(50)).rejects.toThrow('the disk is full');
  });

  test('a full disk does not resume retention that an operator has suspended', async () => {
    const { send, expire } = await stage([8], { brokerConfig: { 'log.retention.check.interval.ms': 86_400_000 } });
    await expire();
    await expect(send(100)).rejects.toThrow('the disk is full');
  });

  test('log.dir.min.free.bytes sets it', async () => {
    const { send, space } = await stage([8], { brokerConfig: { 'log.dir.min.free.bytes': 5 * mebibyte } });
    await expect(send(100)).rejects.toThrow('the disk is full');
    expect(space.freeBytes / mebibyte).toBeCloseTo(5, 0);
  });
});
