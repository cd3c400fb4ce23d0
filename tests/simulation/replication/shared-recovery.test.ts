// Counts the work of a recovery per replica, which decides its duration with thousands of partitions.

import { Client } from '@naru/client';
import { afterEach, expect, test, vi } from 'vitest';
import { PeerChannels } from '../../../services/broker/src/replication/peer-channels.ts';
import { ReplicaComparison } from '../../../services/broker/src/replication/removal/replica-comparison.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const partitions = Array.from({ length: 90 }, (_, partition) => partition);
const replicasCount = 3 * partitions.length;

async function writeEverywhere({ sim, client: { runtime } }: SimulatedCluster): Promise<number[]> {
  const client = new Client({ bootstrapServers: 'b2:9092', runtime, logger: false });
  const sent = await sim.complete(
    client.producer().sendMany(partitions.map((partition) => ({ topic: 't', partition, value: 'v' }))),
  );
  await sim.complete(client.close());
  return sent.map(({ offset }) => Number(offset));
}

async function started(): Promise<SimulatedCluster> {
  const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1 });
  await cluster.createTopic('t', partitions.length, 3, { 'min.insync.replicas': '2' });
  for (let i = 0; i < 2; i++) await writeEverywhere(cluster);
  return cluster;
}

async function restartAll(cluster: SimulatedCluster): Promise<void> {
  for (const id of cluster.brokerIds) cluster.crashBroker(id);
  cluster.crashCoordinator(1);
  await cluster.restartAll();
  await untilInSync(cluster);
}

function untilInSync(cluster: SimulatedCluster): Promise<unknown> {
  return cluster.sim.runUntil(() => {
    const { topics, brokers } = cluster.broker(2).publisher.image;
    const isCurrent = ({ brokerId = 0, brokerEpoch = 0 }): boolean => brokers.get(brokerId)?.epoch === brokerEpoch;
    return topics.get('t')?.partitions.every(({ state }) => state?.isr.filter(isCurrent).length === 3) ?? false;
  });
}

/** The work per replica from the start of `fault` until every partition has acknowledged a record. */
async function workOf(cluster: SimulatedCluster, fault: () => Promise<void> | void) {
  const disks = cluster.brokerIds.map((id) => cluster.node(`b${id}`).disk);
  const syncs = disks.map((disk) => vi.spyOn(disk, 'syncMs').mock);
  const operations = disks.map((disk) => vi.spyOn(disk, 'operationMs').mock);
  const calls = vi.spyOn(PeerChannels.prototype, 'call').mock.calls;
  const { zxid } = cluster.broker(2).publisher.image;
  await fault();
  expect(await writeEverywhere(cluster)).toEqual(partitions.map(() => 2));
  return {
    syncs: syncs.flatMap(({ calls }) => calls).length / replicasCount,
    operations: operations.flatMap(({ calls }) => calls).length / replicasCount,
    requests: calls.filter(([, { path }]) => path.includes('DescribeRange')).length / replicasCount,
    metadataWrites: (cluster.broker(2).publisher.image.zxid - zxid) / replicasCount,
  };
}

afterEach(() => {
  vi.restoreAllMocks();
});

test('after a crash of all nodes, a replica syncs only its recovered segment and its state', async () => {
  const cluster = await started();
  const work = await workOf(cluster, () => restartAll(cluster));
  expect(work.syncs).toBeLessThan(2.4);
  expect(work.operations).toBeLessThan(14.5);
  expect(work.requests).toBeLessThan(0.1);
  expect(work.metadataWrites).toBeLessThan(0.15);
  cluster.losePowerOfAll();
  await cluster.restartAll();
  expect(await writeEverywhere(cluster)).toEqual(partitions.map(() => 3));
});

test('the new epochs of a failover share their syncs', async () => {
  const cluster = await started();
  const work = await workOf(cluster, () => cluster.crashBroker(1));
  expect(work.syncs).toBeLessThan(0.2);
  expect(work.operations).toBeLessThan(0.5);
});

test('every log is compared once with a broker that reads slowly', async () => {
  const cluster = await started();
  cluster.crashBroker(1);
  await writeEverywhere(cluster);
  for (const { disk } of ['b2', 'b3'].map((name) => cluster.node(name)))
    disk.times = { ...disk.times, operation: { minMs: 300, meanMs: 300 } };
  const describe = vi.spyOn(ReplicaComparison.prototype, 'describe');
  const describeAll = vi.spyOn(ReplicaComparison.prototype, 'describeAll');
  await cluster.restartBroker(1);
  await untilInSync(cluster);
  expect(describe.mock.calls.map(([{ partition }]) => partition).sort((a, b) => a - b)).toEqual(partitions);
  expect(describeAll).toHaveBeenCalled();
});
