import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';

test('a request for many topics does not wait for the metadata of each in turn', async () => {
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1 });
  const partitions = Array.from({ length: 20 }, (_, i) => ({ topic: `topic-${i}`, partition: 0 }));
  for (const { topic } of partitions) await cluster.createTopic(topic, 1, 1);
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, logger: false });
  const limit = { timeoutMs: 1_000 };
  const queries = partitions.map((each) => ({ ...each, spec: 'latest' as const }));
  expect(await cluster.sim.complete(client.admin().listOffsets(queries, limit))).toHaveLength(20);
  expect(await cluster.sim.complete(client.admin().describeProducers(partitions, limit).orThrow())).toHaveLength(20);
  await cluster.sim.complete(client.close());
});
