// DescribeQuorum is declared only in Kafka's protocol. The admin client sends it with either `protocol` setting.
import { Client } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { sdkProtocols } from './sdk-stage.ts';

describe.each(sdkProtocols)('protocol=%s', (protocol) => {
  async function setUp() {
    const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 3 });
    const { runtime } = cluster.client;
    return { cluster, admin: new Client({ bootstrapServers: 'b1:9092', protocol, runtime, logger: false }).admin() };
  }

  test('describeMetadataQuorum waits for a new leader after the old leader has crashed', async () => {
    const { cluster, admin } = await setUp();
    const before = await cluster.sim.complete(admin.describeMetadataQuorum());
    expect(before.voters.map(({ replicaId }) => replicaId)).toEqual(cluster.coordinatorIds);
    expect(before.nodes.map(({ nodeId }) => nodeId)).toEqual(cluster.coordinatorIds);
    expect(before.voters).toContainEqual(
      expect.objectContaining({ replicaId: before.leaderId, logEndOffset: before.highWatermark }),
    );

    cluster.crashCoordinator(before.leaderId);
    const after = await cluster.sim.complete(admin.describeMetadataQuorum());
    expect(after.leaderId).not.toBe(before.leaderId);
    expect(after.leaderEpoch).toBeGreaterThan(before.leaderEpoch);
    expect(after.voters).toContainEqual({ replicaId: before.leaderId, logEndOffset: undefined });
  });

  test('describeMetadataQuorum reconnects after the broker has restarted', async () => {
    const { cluster, admin } = await setUp();
    const { leaderId } = await cluster.sim.complete(admin.describeMetadataQuorum());
    cluster.crashBroker(1);
    const described = admin.describeMetadataQuorum();
    await cluster.restartBroker(1);
    expect(await cluster.sim.complete(described)).toMatchObject({ leaderId });
  });

  test('describeMetadataQuorum fails after the admin client is closed', async () => {
    const { cluster, admin } = await setUp();
    await cluster.sim.complete(admin.describeMetadataQuorum());
    await cluster.sim.complete(admin.close());
    await expect(cluster.sim.complete(admin.describeMetadataQuorum())).rejects.toThrow('the client is closed');
  });
});
