// A retention that nobody has set deletes nothing unexpected, and each of its holds ends.

import { type Admin, Client } from '@naru/client';
import { describe, expect, onTestFinished, test } from 'vitest';
import { supportedFeatures } from '../../../services/broker/src/metadata/features.ts';
import { Disaster } from '../restore/disaster.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { place as remote, tieredWorld } from '../tiering/tiered-world.ts';

const dayMs = 86_400_000;
const topic = 'jobs';
const place = { topic, partition: 0 };
const checks = { 'log.retention.check.interval.ms': 1_000, 'offsets.topic.num.partitions': 1 };

async function atDay({ sim }: SimulatedCluster, day: number): Promise<void> {
  for (const node of sim.nodes) node.setWallOffset(day * dayMs);
  await sim.runFor(6_000);
}

/** A tenth of the disk stays free, so producers are not refused yet. */
async function nearlyFill(cluster: SimulatedCluster, id: number): Promise<void> {
  const { disk, runtime } = cluster.node(`b${id}`);
  await cluster.sim.complete(runtime.disk.replaceFile('/foreign', new Uint8Array(18_000_000)));
  disk.fillUpAfter(2_000_000);
  await cluster.sim.runFor(8_000);
}

/** Broker 1 leads the topic. `coordinators` are the replicas of `__consumer_offsets`. */
async function stage({ replicas = [1], coordinators = replicas as number[], brokerConfig = {}, configs = {} } = {}) {
  const brokers = Math.max(...replicas, ...coordinators);
  const config = { ...checks, 'offsets.topic.replication.factor': coordinators.length, ...brokerConfig };
  const cluster = await SimulatedCluster.start({ seed: 1, brokers, coordinators: 1, brokerConfig: config });
  const { sim } = cluster;
  const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`);
  const client = new Client({ bootstrapServers, runtime: cluster.client.runtime, logger: false });
  const admin = <Result>(call: (admin: Admin) => Promise<Result>) => sim.complete(call(client.admin()));
  const offsets = { name: '__consumer_offsets', assignments: [coordinators] };
  await admin((a) => a.createTopics([{ name: topic, assignments: [replicas], configs }, offsets]).orThrow());
  onTestFinished(() => expect(cluster.failures).toEqual([]));
  return {
    cluster,
    sim,
    client,
    admin,
    starts: () => replicas.map((id) => cluster.logOf(id, topic)?.logStartOffset),
    send: async (values: readonly string[], ageDays = 0): Promise<void> => {
      const timestamp = Math.floor(cluster.client.runtime.clock.wallMs()) - ageDays * dayMs;
      await sim.complete(client.producer().sendMany(values.map((value) => ({ ...place, value, timestamp }))));
    },
    stoppedAt: (offset: number, group = 'g') =>
      admin((a) => a.alterShareGroupOffsets(group, [{ ...place, offset: BigInt(offset) }]).orThrow()),
    /** Rejects the jobs named `bad`, and does not finish those named `slow`. */
    work: async (group = 'g') => {
      const done: unknown[] = [];
      const worker = client.worker({ groupId: group, topics: [topic], retry: { attempts: 1 } }, async ({ value }) => {
        if (String(value) === 'bad') throw new Error('bad input');
        if (String(value) === 'slow') await new Promise(() => {});
        done.push(String(value));
      });
      await sim.runFor(5_000);
      return { done, stop: () => sim.complete(worker.close()) };
    },
    lost: async (group = 'g') => (await admin((a) => a.listGroupLosses(group)))[0]?.lost ?? 0,
    reported: async (name = 'retention-held'): Promise<string> => {
      const { nodes } = await admin((a) => a.describeConditions({ broker: cluster.leaderOf(topic, 0) as number }));
      return (nodes[0]?.conditions ?? []).flatMap((one) => (one.name === name ? one.text : [])).join();
    },
  };
}

describe('the arrival of records', () => {
  test.each([[[1]], [[1, 2, 3]]])('old records stay for seven days on the replicas %j', async (replicas) => {
    const { cluster, send, starts } = await stage({ replicas });
    await send(['a', 'b'], 30);
    await atDay(cluster, 6);
    expect([starts(), cluster.broker(1).conditions]).toEqual([replicas.map(() => 0), []]);
    await atDay(cluster, 8);
    expect(starts()).toEqual(replicas.map(() => 2));
  });

  test.each([
    { configs: { 'retention.ms': 7 * dayMs } },
    { configs: { 'retention.bytes': 0 } },
    { brokerConfig: { 'log.retention.hours': 168 } },
    { brokerConfig: { 'log.retention.minutes': 10_080 } },
  ])("%j keeps Kafka's meaning, also for jobs", async (settings) => {
    const { sim, send, starts, stoppedAt, lost } = await stage(settings);
    await stoppedAt(0);
    await send(['a', 'b'], 30);
    await sim.runFor(8_000);
    expect([starts(), await lost()]).toEqual([[2], 2]);
  });

  test("a setting of one broker does not count, but the cluster's does", async () => {
    const { sim, admin, send, starts } = await stage({ replicas: [1, 2, 3] });
    await send(['a'], 30);
    for (const [name, start] of [['1', 0] as const, ['', 1] as const]) {
      const change = { resource: { type: 'broker', name }, set: { 'log.retention.ms': 7 * dayMs } } as const;
      await admin((a) => a.incrementalAlterConfigs([change]).orThrow());
      await sim.runFor(5_000);
      expect(starts()).toEqual([start, start, start]);
    }
  });

  test('a host whose clock was behind does not decide when records have arrived', async () => {
    const { cluster, sim, send, starts } = await stage({ replicas: [1, 2, 3] });
    cluster.node('b1').setWallOffset(-10 * dayMs);
    await sim.runFor(5_000);
    await send(['a'], 30);
    await atDay(cluster, 0);
    expect(starts()).toEqual([0, 0, 0]);
  });

  test('a leader with newer files follows the replica that has had the records for seven days', async () => {
    const { cluster, sim, admin, send, starts } = await stage({ coordinators: [1, 2] });
    await send(['a']);
    await atDay(cluster, 5);
    await admin((a) => a.alterPartitionReassignments([{ ...place, replicas: [2, 1] }]).orThrow());
    await sim.runFor(5_000);
    await admin((a) => a.electLeaders('preferred', [place]).orThrow());
    await atDay(cluster, 8);
    expect([cluster.leaderOf(topic, 0), starts(), cluster.logOf(2, topic)?.logStartOffset]).toEqual([2, [1], 1]);
  });

  test('a move of all replicas gives only imported records another seven days', async () => {
    const configs = { 'segment.ms': dayMs / 2 };
    const { cluster, sim, admin, send } = await stage({ coordinators: [1, 2], configs });
    await send(['live']);
    await atDay(cluster, 1);
    await send(['imported'], 30);
    await atDay(cluster, 5);
    await admin((a) => a.alterPartitionReassignments([{ ...place, replicas: [2] }]).orThrow());
    await sim.runFor(5_000);
    const starts = [];
    for (const day of [6, 7.5, 11, 13]) {
      await atDay(cluster, day);
      starts.push(cluster.logOf(2, topic)?.logStartOffset);
    }
    expect(starts).toEqual([0, 1, 1, 2]);
  });
});

describe('the jobs of share groups', () => {
  test('waiting and dead jobs stay through a restart, and expire when they are done', async () => {
    const { cluster, sim, admin, send, work, starts, lost, reported } = await stage({ replicas: [1, 2, 3] });
    await send(['a', 'bad']);
    await (await work()).stop();
    await send(['b', 'c']);
    await sim.runFor(120_000);
    cluster.losePowerOfAll();
    for (const node of sim.nodes) node.setWallOffset(8 * dayMs);
    await cluster.restartAll();
    await sim.runFor(20_000);
    expect(await reported()).toMatch(/group g keeps records of jobs-0.*no member.*share-groups --delete --group g/);
    expect((await work()).done).toEqual(['b', 'c']);
    expect([starts(), await reported()]).toEqual([[0, 0, 0], expect.stringContaining('dead-jobs retry --group g')]);
    expect(await admin((a) => a.listDeadJobs('g', { includeRecords: true }))).toMatchObject([{ offset: 1n }]);
    await admin((a) => a.deleteRecords([{ ...place, beforeOffset: 2 }]).orThrow());
    await sim.runFor(8_000);
    expect([starts(), await reported(), await lost()]).toEqual([[4, 4, 4], '', 0]);
  });

  test('the segments before the first job expire, and the deletion of the group releases the rest', async () => {
    const { cluster, admin, send, stoppedAt, starts } = await stage({ configs: { 'segment.ms': 1 } });
    for (const day of [0, 0.1, 0.2]) await atDay(cluster, day).then(() => send(['a', 'b']));
    await stoppedAt(3);
    await stoppedAt(6, 'done');
    await atDay(cluster, 8);
    expect(starts()).toEqual([2]);
    await admin((a) => a.deleteGroups(['g']).orThrow());
    await atDay(cluster, 8);
    expect(starts()).toEqual([6]);
  });

  test('a partition that was added while the group was stopped keeps its jobs', async () => {
    const { cluster, sim, client, admin, stoppedAt, work } = await stage();
    await stoppedAt(0);
    await admin((a) => a.createPartitions([{ topic, count: 2 }]).orThrow());
    await sim.complete(client.producer().send({ topic, partition: 1, value: 'a' }));
    await atDay(cluster, 8);
    expect((await work()).done).toEqual(['a']);
  });

  test('a group that has finished a transaction holds nothing', async () => {
    const { cluster, sim, client, work, starts } = await stage();
    const worker = await work();
    const producer = client.producer({ transactionalId: 'p' });
    await sim.complete(producer.transaction((transaction) => transaction.send({ ...place, value: 'a' })));
    await sim.runFor(3_000);
    await worker.stop();
    await atDay(cluster, 8);
    expect([worker.done, starts()]).toEqual([['a'], [2]]);
  });

  test('records stay while a coordinator is unreachable, also on a short disk', async () => {
    const { cluster, sim, send, starts } = await stage({ coordinators: [2] });
    await send(['a']);
    cluster.crashBroker(2);
    await atDay(cluster, 8);
    await nearlyFill(cluster, 1);
    expect(await cluster.untilCondition(1, 'removal-withheld')).toContain('__consumer_offsets does not respond');
    expect(starts()).toEqual([0]);
    await cluster.restartBroker(2);
    await sim.runFor(15_000);
    expect(starts()).toEqual([1]);
  });

  test('a coordinator of an earlier release holds records until a disk is short', async () => {
    const { job_holds } = supportedFeatures;
    onTestFinished(() => void Object.assign(supportedFeatures, { job_holds }));
    Object.assign(supportedFeatures, { job_holds: 0 });
    const { cluster, send, starts } = await stage({ replicas: [1, 2] });
    await send(['a']);
    await atDay(cluster, 8);
    expect(await cluster.untilCondition(1, 'removal-withheld')).toContain('complete the upgrade');
    await nearlyFill(cluster, 2);
    expect(starts()).toEqual([1, 1]);
  });
});

describe('a disk that is about to fill', () => {
  test.each([1, 3])('the disk of broker %i costs an abandoned group its jobs', async (id) => {
    const { cluster, send, work, starts, lost } = await stage({ replicas: [1, 2, 3] });
    await send(['a', 'bad']);
    await (await work()).stop();
    await send(['b', 'c']);
    await atDay(cluster, 8);
    await nearlyFill(cluster, id);
    expect([starts(), await lost()]).toEqual([[4, 4, 4], 3]);
  });

  test('a full follower that has left the ISR is freed by the others', async () => {
    const { cluster, sim, send, stoppedAt, starts } = await stage({ replicas: [1, 2, 3] });
    await stoppedAt(0);
    await send(['a']);
    cluster.node('b3').disk.fillUpAfter(0);
    await send(['b']);
    await sim.runUntil(() => !cluster.isrOf(topic, 0).includes(3));
    await atDay(cluster, 8);
    expect(starts().slice(0, 2)).toEqual([2, 2]);
  });

  test('a group with members loses its dead jobs, but never a waiting one', async () => {
    const { cluster, send, work, starts, lost, reported } = await stage({ configs: { 'segment.ms': 1 } });
    await send(['bad']);
    await atDay(cluster, 0.1);
    await send(['slow']);
    await work();
    await atDay(cluster, 30);
    expect(starts()).toEqual([0]);
    await nearlyFill(cluster, 1);
    expect([starts(), await lost(), await reported()]).toEqual([[1], 1, expect.stringContaining('unfinished jobs')]);
  });

  test('a group is abandoned seven days after its last member, also for a new coordinator', async () => {
    const { cluster, send, work, starts } = await stage();
    const worker = await work();
    await atDay(cluster, 5);
    await worker.stop();
    await atDay(cluster, 0);
    await send(['a']);
    cluster.crashBroker(1);
    await cluster.restartBroker(1);
    await atDay(cluster, 11);
    await nearlyFill(cluster, 1);
    expect(starts()).toEqual([0]);
    await atDay(cluster, 13);
    expect(starts()).toEqual([1]);
  });
});

test('remote records count from their upload, and wait for a share group', async () => {
  const world = await tieredWorld();
  const { cluster, run, stage, offload, read, localStarts } = world;
  const { client } = stage();
  const timestamp = Math.floor(cluster.client.runtime.clock.wallMs()) - 30 * dayMs;
  await run(client.producer().send({ ...remote, value: 'a', timestamp }));
  await world.sim.runFor(2_000);
  await offload();
  await atDay(cluster, 6);
  expect([localStarts(), await read()]).toEqual([[1, 1, 1], ['a']]);
  await run(
    client
      .admin()
      .alterShareGroupOffsets('g', [{ ...remote, offset: 0n }])
      .orThrow(),
  );
  await atDay(cluster, 8);
  expect(await read()).toEqual(['a']);
  await run(client.admin().deleteGroups(['g']).orThrow());
  await atDay(cluster, 8);
  expect(await read()).toEqual([]);
});

test.each(['resumes', 'lacks space'])('a restored cluster expires nothing before it %s', async (end) => {
  const disaster = await Disaster.start(1, checks);
  const { operator, cluster, sim } = disaster;
  const counts = async () => [(await disaster.read('stated')).length, (await disaster.read('unset')).length];
  await operator.create('stated', [[1, 2, 3]], { 'retention.ms': String(7 * dayMs) });
  await operator.create('unset', [[1, 2, 3]]);
  for (const name of ['stated', 'unset']) await disaster.fill(name, 1);
  await disaster.savePoint();
  disaster.destroy();
  for (const node of sim.nodes) node.setWallOffset(8 * dayMs);
  await disaster.restore();
  await disaster.untilServing();
  expect(await cluster.untilCondition(1, 'removal-withheld')).toMatch(/stated-0.*naru backup resume/);
  expect(await counts()).toEqual([5, 5]);
  if (end === 'resumes') await disaster.with((client) => client.admin().resumeBackup({ force: true }));
  else for (const id of cluster.brokerIds) await nearlyFill(cluster, id);
  await sim.runFor(8_000);
  expect(await counts()).toEqual([0, 5]);
  await atDay(cluster, 16);
  expect(await counts()).toEqual([0, 0]);
});
