import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';

const syncMs = 140;

test.each(['regular', 'random'])(
  'with equally slow disks and %s writes, the median write waits for one sync and a part of another',
  async (arrivals) => {
    const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1 });
    await cluster.createTopic('t', 6, 3);
    const { sim } = cluster;
    const random = sim.random.fork('arrivals');
    const producer = new Client({
      bootstrapServers: 'b1:9092',
      runtime: cluster.client.runtime,
      logger: false,
    }).producer();
    const write = async (count: number): Promise<number[]> => {
      const latencies: Promise<number>[] = [];
      for (let i = 0; i < count; i++) {
        const sentMs = sim.nowMs;
        const partition = arrivals === 'regular' ? i % 6 : random.nextInt(6);
        latencies.push(producer.send({ topic: 't', partition, value: 'v' }).then(() => sim.nowMs - sentMs));
        await sim.runFor(arrivals === 'regular' ? 25 : -25 * Math.log(1 - random.nextFloat()));
      }
      return (await sim.complete(Promise.all(latencies))).sort((a, b) => a - b);
    };
    await write(40);
    // The disks differ a little, so that their syncs do not stay in step.
    for (const id of cluster.brokerIds) {
      const { disk } = cluster.node(`b${id}`);
      disk.times = { ...disk.times, sync: { minMs: syncMs + 2 * id, meanMs: syncMs + 2 * id + 1 } };
    }
    const medianMs = (await write(400))[200] as number;
    expect(medianMs).toBeGreaterThan(syncMs);
    expect(medianMs).toBeLessThan(1.7 * syncMs);
  },
);
