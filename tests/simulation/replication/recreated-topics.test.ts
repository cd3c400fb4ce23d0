import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Client } from '@naru/client';
import { SeededRandom } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { replicaBytes } from '../workload.ts';

const topic = 'events';
const slowId = 3;
const seeds = testSeeds([0, 1, 2, 3]);

test('the replicas of deleted topics leave the memory', async () => {
  const cluster = await SimulatedCluster.start({ seed: 18, coordinators: 1, brokers: 1 });
  const admin = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime }).admin();
  await cluster.createTopic(topic, 10, 1);
  await cluster.untilLed(topic, 9);
  const replicas = cluster.broker(1).replicas.hosted.map((each) => new WeakRef(each));
  await cluster.sim.complete(admin.deleteTopics([topic]).orThrow());
  await cluster.sim.runFor(5_000);
  await new Promise(setImmediate);
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  expect(replicas.map((each) => each.deref()?.identity)).toEqual(Array(10).fill(undefined));
  expect(cluster.failures).toEqual([]);
});

describe.each(['no other fault', 'an expired session', 'a running repair'])('row 18: a slow disk and %s', (fault) => {
  test.each(seeds)('the replicas of deleted topics leave the log of their successor alone: seed %i', async (seed) => {
    const random = new SeededRandom(`recreated-${seed}`);
    const brokerConfig = { 'session.timeout.ms': 2_000 };
    const cluster = await SimulatedCluster.start({ seed, coordinators: 1, brokerConfig });
    const { sim } = cluster;
    const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime });
    const admin = client.admin();
    const create = () => cluster.createTopic(topic, 1, 3, { 'segment.ms': '1' });
    const write = async (): Promise<void> => {
      const producer = client.producer();
      for (let i = 0; i < 10; i++) await sim.complete(producer.send({ topic, value: String(i) }));
    };
    await create();
    await write();

    const node = cluster.node(`b${slowId}`);
    const { times } = node.disk;
    const syncMs = 100 + random.nextInt(fault === 'an expired session' ? 5_000 : 500);
    node.disk.times = { ...times, sync: { minMs: syncMs, meanMs: syncMs + 1 } };
    if (fault === 'a running repair') {
      const log = cluster.logOf(slowId, topic) ?? expect.unreachable();
      log.reportDamage({ offset: 0, file: [...log.segments][0]?.path('.log') ?? '', position: 0, reason: 'a test' });
      await sim.runFor(random.nextInt(6 * syncMs));
    }
    for (let count = 1 + random.nextInt(4); count > 0; count--) {
      await sim.complete(admin.deleteTopics([topic]).settled());
      await create();
      await sim.runFor(random.nextInt(2) * random.nextInt(2 * syncMs));
    }
    if (fault === 'an expired session') {
      node.pause();
      await sim.runFor(3_000);
      node.resume();
    }
    await sim.runFor(random.nextInt(4 * syncMs));
    node.disk.times = times;
    await sim.runFor(2 * syncMs + 2_000);

    await write();
    await sim.runFor(2_000);
    expect(cluster.failures).toEqual([]);
    expect(cluster.logOf(slowId, topic)?.state.kind).toBe('open');
    expect(cluster.logOf(slowId, topic)?.logEndOffset).toBe(10);
    expect(cluster.broker(slowId).replicas.hosted.filter(({ identity }) => identity.topic === topic)).toHaveLength(1);
    expect(new Set((await sim.complete(replicaBytes(cluster, topic, 0))).values()).size).toBe(1);
    // Only a repair has a reason to quarantine files.
    const strays = [...node.disk.files()].map(([path]) => path).filter((path) => path.includes('-stray'));
    if (fault !== 'a running repair') expect(strays).toEqual([]);
  });
});

test('a recreated topic does not wait for the repair of its predecessor from a silent leader', async () => {
  const brokerConfig = { 'log.segment.bytes': 1_048_576 };
  const cluster = await SimulatedCluster.start({ seed: 18, coordinators: 1, brokerConfig });
  const { sim } = cluster;
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime });
  const admin = client.admin();
  await sim.complete(admin.createTopics([{ name: topic, assignments: [[2, 1, 3]] }]).orThrow());
  for (let i = 0; i < 2; i++) await sim.complete(client.producer().send({ topic, value: Buffer.alloc(600_000) }));
  await sim.runFor(1_000);
  const log = cluster.logOf(3, topic) ?? expect.unreachable();
  sim.network.cut('b2', 'b3');
  log.reportDamage({ offset: 0, file: log.segments[0]?.path('.log') ?? '', position: 0, reason: 'a test' });
  await sim.runFor(100);
  await sim.complete(admin.deleteTopics([topic]).orThrow());
  await sim.complete(admin.createTopics([{ name: topic, assignments: [[3, 1]] }]).orThrow());
  await sim.runFor(1_000);
  expect(cluster.logOf(3, topic)).toMatchObject({ state: { kind: 'open' }, logEndOffset: 0 });
});
