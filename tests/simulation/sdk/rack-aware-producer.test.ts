// Rack-aware partitioning (KIP-1123). Broker 2 is in the producer's rack, and leads the partitions 1 and 3.
import { Client, type ProducerConfigInput } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { sdkProtocols } from './sdk-stage.ts';

const topic = 'events';
const assignments = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
  [2, 1, 3],
];
const all = [0, 1, 2, 3];

interface Scene {
  readonly cluster: SimulatedCluster;
  readonly client: Client;
  /** Sends records, and returns the partitions that received them. */
  readonly written: (hasKeys?: boolean) => Promise<number[]>;
}

describe.each(sdkProtocols)('a producer with partitioner.rack.aware, on the %s protocol', (protocol) => {
  async function start(settings: ProducerConfigInput = {}): Promise<Scene> {
    const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, racks: ['a', 'b/h', 'cc'] });
    const { runtime } = cluster.client;
    const client = new Client({ bootstrapServers: 'b1:9092,b3:9092', protocol, runtime, logger: false });
    await cluster.sim.complete(
      client
        .admin()
        .createTopics([{ name: topic, assignments }])
        .settled(),
    );
    const producer = client.producer({ partitionerRackAware: true, clientRack: 'b', batchSize: 0, ...settings });
    const written = async (hasKeys = false): Promise<number[]> => {
      const records = Array.from({ length: 40 }, (_, i) => ({ topic, key: hasKeys ? `${i}` : null, value: 'v' }));
      const results = await cluster.sim.complete(producer.sendMany(records));
      return [...new Set(results.map(({ partition }) => partition))].sort();
    };
    return { cluster, client, written };
  }

  test.each([
    [{}, [1, 3], all],
    [{ clientRack: 'a' }, [0], all],
    [{ clientRack: 'c' }, all, all],
    [{ partitionerAdaptivePartitioningEnable: false }, [1, 3], all],
    [{ partitionerIgnoreKeys: true }, [1, 3], [1, 3]],
    [{ partitionerClass: 'round-robin' }, all, all],
    [{ partitionerRackAware: false }, all, all],
  ])('with %o writes to %j without keys, and to %j with keys', async (settings, withoutKeys, withKeys) => {
    const { written } = await start(settings);
    expect(await written()).toEqual(withoutKeys);
    expect(await written(true)).toEqual(withKeys);
  });

  test('uses all partitions while its rack has no leader, and returns with the leaders', async () => {
    const { cluster, client, written } = await start();
    const afterChange = async (): Promise<number[]> => {
      // The producer learns of a new leader when a request fails.
      await written();
      await cluster.sim.runFor(2_000);
      return written();
    };
    expect(await written()).toEqual([1, 3]);
    cluster.crashBroker(2);
    expect(await afterChange()).toEqual(all);
    await cluster.restartBroker(2);
    await cluster.sim.runFor(10_000);
    await cluster.sim.complete(client.admin().electLeaders('preferred').settled());
    expect(await afterChange()).toEqual([1, 3]);
  });
});
