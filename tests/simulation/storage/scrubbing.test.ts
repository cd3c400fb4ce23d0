import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll, replicaBytes, SequentialProducer } from '../workload.ts';

const topic = 'events';
const directory = `/data/${topic}-0`;
const segment = `${directory}/00000000000000000000.log`;

/** A partition that is written continuously and never read. */
async function started(replicationFactor: number, minInSync: number) {
  const brokerConfig = { 'log.scrub.interval.ms': 1_000, 'replica.lag.time.max.ms': 3_000 };
  const cluster = await SimulatedCluster.start({ seed: 72, slowdown: 5, brokerConfig });
  await cluster.createTopic(topic, 1, replicationFactor, { 'min.insync.replicas': String(minInSync) });
  const producer = new SequentialProducer(cluster, topic, 0);
  producer.start();
  await cluster.sim.runUntil(() => producer.acked.length >= 30);
  const leader = cluster.leaderOf(topic, 0) as number;
  const followers = cluster.isrOf(topic, 0).filter((id) => id !== leader);
  const diskOf = (id: number) => cluster.node(`b${id}`).disk;
  const expectWrites = (): Promise<unknown> => {
    const before = producer.acked.length;
    return cluster.sim.runUntil(() => producer.acked.length >= before + 10);
  };
  const expectRepair = async (id: number): Promise<void> => {
    await cluster.sim.runUntil(() =>
      diskOf(id)
        .image()
        .keys()
        .some((path) => path.includes('-stray')),
    );
    await cluster.sim.runUntil(() => cluster.isrOf(topic, 0).length === replicationFactor);
    await expectWrites();
    await cluster.sim.complete(producer.stop());
    await cluster.sim.runFor(2_000);
    const values = await cluster.sim.complete(readAll(cluster, topic, 0));
    for (const { value, offset } of producer.acked) expect(values.get(offset)).toBe(value);
    expect(new Set((await cluster.sim.complete(replicaBytes(cluster, topic, 0))).values()).size).toBe(1);
    const files = [leader, ...followers].map((each) => Buffer.from(diskOf(each).contentOf(segment)).toString('hex'));
    expect(new Set(files).size).toBe(1);
    expect(cluster.broker(id).conditions).toEqual([]);
  };
  const expectPostponed = async (id: number): Promise<void> => {
    const condition = () => cluster.broker(id).conditions.find(({ name }) => name === 'repair-postponed');
    await cluster.sim.runUntil(() => condition() !== undefined);
    expect(condition()?.text).toContain(segment);
    expect(cluster.isrOf(topic, 0)).toContain(id);
    await expectWrites();
  };
  return { cluster, leader, followers, diskOf, expectRepair, expectPostponed };
}

describe('corruption that no read meets (row 72)', () => {
  test.each([
    ['leader', 3],
    ['follower', 3],
    ['follower', 2],
  ])('a flipped bit on the %s of %i replicas is repaired', async (role, replicationFactor) => {
    const { leader, followers, diskOf, expectRepair } = await started(replicationFactor, 2);
    const victim = role === 'leader' ? leader : (followers[0] as number);
    diskOf(victim).flipBit(segment, 8 * 200);
    await expectRepair(victim);
  });

  test('a directory that vanishes under a running leader is fetched again', async () => {
    const { cluster, leader, expectRepair } = await started(3, 2);
    await cluster.sim.complete(cluster.node(`b${leader}`).runtime.disk.remove(directory));
    await expectRepair(leader);
  });

  test('the only replica keeps serving and reports the segment', async () => {
    const { leader, diskOf, expectPostponed } = await started(1, 1);
    diskOf(leader).flipBit(segment, 8 * 200);
    await expectPostponed(leader);
  });

  test('a replica that min.insync.replicas needs is repaired only when another one has returned', async () => {
    const { cluster, leader, followers, diskOf, expectPostponed, expectRepair } = await started(3, 2);
    const away = followers[0] as number;
    cluster.crashBroker(away);
    await cluster.sim.runUntil(() => cluster.isrOf(topic, 0).length === 2);
    diskOf(leader).flipBit(segment, 8 * 200);
    await expectPostponed(leader);
    await cluster.restartBroker(away);
    await expectRepair(leader);
  });
});
