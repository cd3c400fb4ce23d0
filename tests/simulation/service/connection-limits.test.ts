import { Client } from '@naru/client';
import { brokerMethods } from '@naru/rpc';
import { describe, expect, test } from 'vitest';
import { type ClusterOptions, SimulatedCluster } from '../simulated-cluster.ts';

const topic = 'events';

describe.each<[string, Partial<ClusterOptions>]>([
  ['max.connections', { brokerConfig: { 'max.connections': 30 } }],
  ['its limit of open files', { openFilesMax: 128 }],
])('a broker that clients keep at %s is not silent (row 111)', (_, options) => {
  test.each(['an idle time', 'a pause'])('after %s', async (event) => {
    const brokerConfig = { ...options.brokerConfig, 'connections.max.idle.ms': 10_000 };
    const cluster = await SimulatedCluster.start({ seed: 111, coordinators: 1, ...options, brokerConfig });
    const { sim } = cluster;
    await cluster.createTopic(topic, 3, 3);
    const producer = new Client({
      bootstrapServers: 'b1:9092',
      runtime: cluster.client.runtime,
      logger: false,
    }).producer();
    const partition = [0, 1, 2].findIndex((index) => cluster.leaderOf(topic, index) === 1);
    let refusedCount = 0;
    const connect = async (): Promise<void> => {
      const channel = await cluster.rpc.connect(cluster.addressOf(3));
      channel.shareCalls();
      await channel.call(brokerMethods.describeConditions, { movesOnly: false });
    };
    const crowdFor = async (ms: number, isWriting = true): Promise<void> => {
      for (const endMs = sim.nowMs + ms; sim.nowMs < endMs; await sim.runFor(100)) {
        for (let i = 0; i < 3; i++) connect().catch(() => refusedCount++);
        if (isWriting) void producer.send({ topic, partition, value: 'x' });
      }
    };
    await sim.runFor(1_000);
    await crowdFor(3_000);
    expect(refusedCount).toBeGreaterThan(0);
    if (event === 'a pause') {
      // Longer than the timeout of a probe, and shorter than that of the session.
      cluster.node('b3').pause();
      await crowdFor(3_600);
      cluster.node('b3').resume();
    } else await crowdFor(35_000, false);
    await crowdFor(12_000);
    expect(cluster.brokers.flatMap(({ conditions }) => conditions.map(({ name }) => name))).not.toContain(
      'broker-slow',
    );
    expect(cluster.isrOf(topic, partition)).toContain(3);
  });
});
