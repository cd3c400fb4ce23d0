import { Client } from '@naru/client';
import { openSession } from '@naru/coordinator-client';
import { errorCodes } from '@naru/kafka-protocol';
import { groupMethods } from '@naru/rpc';
import { describe, expect, test } from 'vitest';
import { paths } from '../../../services/broker/src/metadata/znode-paths.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const topic = '__consumer_offsets';
const partitions = 6;

/** Three brokers, of which only the first has ever been in the cluster. `restartBroker` adds the others. */
async function firstBrokerAlone(brokerConfig: Record<string, unknown> = {}): Promise<SimulatedCluster> {
  const config = { 'offsets.topic.num.partitions': partitions, ...brokerConfig };
  const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, brokerConfig: config });
  for (const id of [2, 3]) {
    cluster.crashBroker(id);
    cluster.node(`b${id}`).disk.replace();
  }
  const isAlone = () => cluster.broker(1).publisher.image.absences.size === 2;
  await cluster.sim.runUntil(isAlone);
  const session = await cluster.sim.complete(openSession(cluster.client.runtime, { servers: ['c1:2181'] }));
  const known = [2, 3].flatMap((id) => [paths.brokerDirectory(id), paths.brokerAway(id)]);
  await cluster.sim.complete(session.write(known.map((path) => ({ kind: 'delete', path }))));
  return cluster;
}

async function findCoordinator(cluster: SimulatedCluster): Promise<number | undefined> {
  const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(1)));
  const found = channel.call(groupMethods.findCoordinator, { keyType: 0, keys: ['g'] });
  return (await cluster.sim.complete(found)).coordinators[0]?.errorCode;
}

const factors = (cluster: SimulatedCluster): readonly number[] =>
  (cluster.broker(1).publisher.image.topics.get(topic)?.partitions ?? []).map(({ replicas }) => replicas.length);

const all = (count: number): readonly number[] => Array.from({ length: partitions }, () => count);

async function untilInSync(cluster: SimulatedCluster, count: number): Promise<void> {
  await cluster.sim.runUntil(() =>
    all(count).every((_, partition) => cluster.isrOf(topic, partition).length === count),
  );
  await cluster.sim.runUntil(() => {
    const moving = cluster
      .broker(1)
      .publisher.image.topics.get(topic)
      ?.partitions.some((each) => each.adding.length > 0);
    return moving === false;
  });
}

describe('__consumer_offsets when the first consumer starts before the other brokers', () => {
  test('starts on one broker and receives replicas as others join; commits survive the first broker', async () => {
    const cluster = await firstBrokerAlone({ 'min.insync.replicas': 1 });
    await cluster.sim.runUntil(() => cluster.broker(1).controller.term !== undefined);
    expect(await findCoordinator(cluster)).toBe(errorCodes.NONE);
    expect(factors(cluster)).toEqual(all(1));
    await cluster.createTopic('events', 1, 1);
    const runtime = cluster.client.runtime;
    const admin = new Client({ bootstrapServers: 'b1:9092,b2:9092,b3:9092', runtime }).admin();
    const commit = { topic: 'events', partition: 0, offset: 7n };
    await cluster.sim.complete(admin.alterGroupOffsets('g', [commit]).settled());
    await cluster.restartBroker(2);
    await untilInSync(cluster, 2);
    await cluster.restartBroker(3);
    await untilInSync(cluster, 3);
    cluster.crashBroker(1);
    const [offset] = await cluster.sim.complete(admin.listGroupOffsets('g'));
    expect(offset).toMatchObject(commit);
    expect(cluster.failures).toEqual([]);
  });

  test('commits continue while replicas are added, even if min.insync.replicas requires the new ones immediately', async () => {
    const cluster = await firstBrokerAlone({ 'min.insync.replicas': 2 });
    await cluster.createTopic('events', 1, 1);
    const admin = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime }).admin();
    const groups = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
    let slowestMs = 0;
    const commitAll = async (offset: bigint): Promise<void> => {
      for (const group of groups) {
        const begunMs = cluster.sim.nowMs;
        const [outcome] = await admin.alterGroupOffsets(group, [{ topic: 'events', partition: 0, offset }]).settled();
        expect(outcome?.error).toBeUndefined();
        slowestMs = Math.max(slowestMs, cluster.sim.nowMs - begunMs);
      }
    };
    await cluster.sim.complete(commitAll(1n));
    let isOver = false;
    const committing = (async () => {
      for (let offset = 2n; !isOver; offset++) await commitAll(offset);
    })();
    for (const id of [2, 3]) await cluster.restartBroker(id);
    await untilInSync(cluster, 3);
    isOver = true;
    await cluster.sim.complete(committing);
    expect(slowestMs).toBeLessThan(5_000);
  });

  test('waits for as many brokers as a configured offsets.topic.replication.factor requires; a stopped one counts', async () => {
    const cluster = await firstBrokerAlone({ 'offsets.topic.replication.factor': 3 });
    expect(await findCoordinator(cluster)).toBe(errorCodes.COORDINATOR_NOT_AVAILABLE);
    await cluster.restartBroker(2);
    expect(await findCoordinator(cluster)).toBe(errorCodes.COORDINATOR_NOT_AVAILABLE);
    await cluster.restartBroker(3);
    cluster.crashBroker(3);
    await cluster.sim.runUntil(() => !cluster.broker(1).publisher.image.brokers.has(3));
    expect(await findCoordinator(cluster)).toBe(errorCodes.NONE);
    expect(factors(cluster)).toEqual(all(3));
  });

  test('keeps replicas that an operator has assigned', async () => {
    const cluster = await firstBrokerAlone();
    await cluster.sim.runUntil(() => cluster.broker(1).controller.term !== undefined);
    await findCoordinator(cluster);
    const admin = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime }).admin();
    const [moved] = await cluster.sim.complete(
      admin.alterPartitionReassignments([{ topic, partition: 0, replicas: [1] }]).settled(),
    );
    expect(moved?.error).toBeUndefined();
    await cluster.restartBroker(2);
    await cluster.sim.runFor(10_000);
    expect(factors(cluster)).toEqual(all(1));
  });
});
