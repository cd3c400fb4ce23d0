import { Client, IllegalStateError } from '@naru/client';
import { expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';

test('a lookup of offsets ends with its consumer, and does not keep the process alive', async () => {
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1 });
  await cluster.createTopic('orders', 1, 1);
  const consumer = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime }).consumer();
  const partitions = [{ topic: 'orders', partition: 0 }];
  await cluster.sim.complete(consumer.endOffsets(partitions));
  cluster.sim.network.isolate('client');
  const outcome = consumer.endOffsets(partitions).catch((error) => error);
  await cluster.sim.runFor(10);
  await cluster.sim.complete(consumer.close());
  expect(await cluster.sim.complete(outcome, 2_000)).toBeInstanceOf(IllegalStateError);
});
