// Reading from the nearest replica (KIP-392). Broker 1 leads the partition, and broker 2 is in the consumer's rack.
import { Client, type Consumer } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { sdkProtocols } from './sdk-stage.ts';

const topic = 'events';
const partition = { topic, partition: 0 };
const rackAware = 'org.apache.kafka.common.replica.RackAwareReplicaSelector';

class Scene {
  readonly cluster: SimulatedCluster;
  readonly client: Client;
  readonly consumer: Consumer;
  readonly producer: ReturnType<Client['producer']>;
  #sentCount = 0;

  constructor(cluster: SimulatedCluster, protocol: 'naru' | 'kafka', rack: string) {
    this.cluster = cluster;
    const options = { bootstrapServers: 'b1:9092,b3:9092', protocol, logger: false } as const;
    this.client = new Client({ ...options, runtime: cluster.client.runtime });
    this.producer = this.client.producer();
    this.consumer = new Client({ ...options, runtime: cluster.sim.addNode('reader').runtime }).consumer({
      'client.rack': rack,
      'isolation.level': 'read_committed',
      // A wrong reset fails the test.
      'auto.offset.reset': 'none',
    });
  }

  replicaOn(brokerId: number) {
    const broker = this.cluster.brokers.find(({ endpoints }) => endpoints[0]?.address.host === `b${brokerId}`);
    const found = broker?.replicas.find(topic, '', 0);
    return found?.kind === 'partition' ? found.partition : undefined;
  }

  async poll(timeoutMs: number): Promise<string[]> {
    return [...(await this.consumer.poll(timeoutMs))].map(({ value }) => Buffer.from(value ?? []).toString());
  }

  /** Writes a record, which must arrive within the given simulated time. Returns the brokers that served it. */
  async transfer(withinMs = 100): Promise<number[]> {
    const sent = (id: number): number => this.replicaOn(id)?.traffic.bytesOut.value ?? 0;
    const before = this.cluster.brokerIds.map(sent);
    const value = `${this.#sentCount++}`;
    await this.producer.send({ topic, value: Buffer.from(value) });
    expect(await this.poll(withinMs)).toEqual([value]);
    return this.cluster.brokerIds.filter((id, i) => sent(id) > (before[i] as number));
  }

  /** Waits until faults have expired, and returns the brokers that serve the consumer then. */
  async settle(waitMs: number): Promise<number[]> {
    expect(await this.poll(waitMs)).toEqual([]);
    await this.transfer(1_000);
    return this.transfer(1_000);
  }
}

describe.each(sdkProtocols)('a consumer with client.rack, on the %s protocol', (protocol) => {
  async function play(work: (scene: Scene) => Promise<void>, { rack = 'b', selector = rackAware } = {}): Promise<void> {
    const brokerConfig = { 'replica.selector.class': selector, 'transaction.state.log.num.partitions': 1 };
    const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, racks: ['a', 'b/h', 'cc'], brokerConfig });
    const scene = new Scene(cluster, protocol, rack);
    await cluster.sim.complete(
      scene.client
        .admin()
        .createTopics([{ name: topic, assignments: [[1, 2, 3]] }])
        .settled(),
    );
    scene.consumer.assign([partition]);
    scene.consumer.seek(partition, 0);
    await cluster.sim.complete(
      scene.settle(2_000).then(() => work(scene)),
      300_000,
    );
    expect(cluster.failures).toEqual([]);
  }

  test('reads from the follower without waiting for the next replica fetch, also after an idle period', () =>
    play(async (scene) => {
      for (const idleMs of [0, 130, 20_000]) {
        await scene.poll(idleMs);
        expect(await scene.transfer()).toEqual([2]);
      }
      // The follower without consumers has received no additional response.
      expect(scene.replicaOn(3)?.highWatermark).toBeLessThan(scene.replicaOn(2)?.highWatermark ?? 0);
    }));

  test.each([{ selector: '' }, { rack: '' }, { rack: 'a' }, { rack: 'c' }])(
    'reads from the leader with %o',
    (options) => play(async (scene) => expect(await scene.transfer()).toEqual([1]), options),
  );

  test('receives no record that the follower has before it is committed', () =>
    play(async (scene) => {
      scene.cluster.sim.network.clog('b1', 'b3', 1_500);
      const sent = scene.producer.send({ topic, value: Buffer.from('late') });
      expect(await scene.poll(1_000)).toEqual([]);
      expect(scene.replicaOn(2)?.log.logEndOffset).toBe(3);
      await sent;
      expect(await scene.poll(100)).toEqual(['late']);
    }));

  test('receives neither open nor aborted transactions', () =>
    play(async (scene) => {
      const producer = scene.client.producer({ transactionalId: 'one' });
      const aborted = producer.transaction(async (transaction) => {
        await transaction.send({ topic, value: Buffer.from('aborted') });
        throw new Error('abort');
      });
      await aborted.catch(() => {});
      await producer.transaction(async (transaction) => {
        await transaction.send({ topic, value: Buffer.from('committed') });
        expect(await scene.poll(1_000)).toEqual([]);
      });
      expect(await scene.poll(1_000)).toEqual(['committed']);
      expect(await scene.transfer()).toEqual([2]);
    }));

  test.each([[['b1']], [['b1', 'b3', 'c1']], [['reader']]])(
    'leaves a follower that is cut off from %s, and returns',
    (hosts) =>
      play(async (scene) => {
        const { network } = scene.cluster.sim;
        for (const host of hosts) network.cut('b2', host);
        await scene.transfer(4_000);
        expect(await scene.transfer()).not.toContain(2);
        expect(await scene.poll(31_000)).toEqual([]);
        for (let i = 0; i < 2; i++) await scene.transfer(3_000);
        network.healAll();
        expect(await scene.settle(60_000)).toEqual([2]);
      }),
  );

  test('is not redirected to a silent follower that is still in the ISR', () =>
    play(async (scene) => {
      scene.cluster.sim.network.clog('b1', 'b2', 4_500);
      await scene.poll(2_600);
      const consumer = scene.client.consumer({ 'client.rack': 'b', 'auto.offset.reset': 'earliest' });
      const before = scene.replicaOn(1)?.traffic.bytesOut.value ?? 0;
      consumer.assign([partition]);
      expect(await consumer.poll(300)).not.toHaveLength(0);
      expect(scene.replicaOn(1)?.traffic.bytesOut.value).toBeGreaterThan(before);
    }));

  test.each([
    [2, 1],
    [1, 2],
  ])('continues after broker %i has died', (dead, next) =>
    play(async (scene) => {
      scene.cluster.crashBroker(dead);
      expect(await scene.transfer(1_000)).toEqual([next]);
    }),
  );

  test('follows reassignments', () =>
    play(async (scene) => {
      const admin = scene.client.admin();
      await admin.alterPartitionReassignments([{ ...partition, replicas: [1, 3] }]);
      expect(await scene.settle(1_000)).toEqual([1]);
      await admin.alterPartitionReassignments([{ ...partition, replicas: [1, 2, 3] }]);
      expect(await scene.settle(5_000)).toEqual([2]);
    }));

  test('keeps a position that only the leader has, and learns of an invalid position from the leader', () =>
    play(async (scene) => {
      scene.cluster.sim.network.clog('b1', 'b2', 1_500);
      const sent = scene.producer.send({ topic, value: Buffer.from('skipped') });
      await scene.poll(100);
      scene.consumer.seek(partition, 3);
      expect(await scene.poll(1_000)).toEqual([]);
      await sent;
      expect(await scene.settle(2_000)).toEqual([2]);
      expect(scene.replicaOn(2)?.traffic.failedFetchRequests.value).toBe(0);
      scene.consumer.seek(partition, 1_000);
      await expect(scene.poll(3_000)).rejects.toThrow('out of range');
    }));
});
