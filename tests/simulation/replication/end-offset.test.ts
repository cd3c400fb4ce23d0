import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';

const topic = 'events';

test('the end offset of a single replica includes records acknowledged with acks=1 on a slow disk, and never decreases after a power loss', async () => {
  const cluster = await SimulatedCluster.start({ seed: 41, brokers: 1, coordinators: 1 });
  const { sim } = cluster;
  await cluster.createTopic(topic, 1, 1);
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime });
  const producer = client.producer({ acks: 1, 'enable.idempotence': false });
  const admin = client.admin();
  await cluster.untilLed(topic, 0);
  const { disk } = cluster.node('b1');
  disk.times = { ...disk.times, sync: { minMs: 100, meanMs: 150 } };
  const end = async (): Promise<bigint | undefined> => {
    const [found] = await sim.complete(admin.listOffsets([{ topic, partition: 0, spec: 'latest' }]));
    return found?.offset;
  };
  for (let sent = 1n; sent <= 10n; sent++) {
    const before = cluster.broker(1).replicas.highWatermarkOf(topicId(cluster), 0);
    await sim.complete(producer.send({ topic, partition: 0, value: `${sent}` }));
    expect(cluster.broker(1).replicas.highWatermarkOf(topicId(cluster), 0), 'no write waits for the disk').toBe(before);
    expect(await end()).toBe(sent);
  }
  cluster.node('b1').losePower({ unsynced: 'lost' });
  await cluster.restartBroker(1);
  await cluster.untilLed(topic, 0);
  expect(await end()).toBe(10n);
});

function topicId(cluster: SimulatedCluster): string {
  return cluster.broker(1).publisher.image.topics.get(topic)?.id as string;
}
