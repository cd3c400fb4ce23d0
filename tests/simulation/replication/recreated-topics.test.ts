import { Client } from '@naru/client';
import { SeededRandom } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { replicaBytes } from '../workload.ts';

const topic = 'events';
const slowId = 3;
const seeds = Array.from({ length: Number(process.env.NARU_SEEDS ?? 12) }, (_, seed) => seed);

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
      await sim.complete(admin.deleteTopics([topic]));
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
