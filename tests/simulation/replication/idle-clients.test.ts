// Nothing idle has a timer or makes a call. Heartbeats and long polls remain, and their cost is that of their member.
import { Client } from '@naru/client';
import { apis } from '@naru/kafka-protocol';
import { expect, test, vi } from 'vitest';
import { ShareGroup } from '../../../services/broker/src/groups/share/share-group.ts';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { ShareLeader } from '../../../services/broker/src/shares/share-leader.ts';
import { Leaders } from '../../../services/client/src/worker/leaders.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const topic = 'jobs';
/** A share partition without members is unloaded after 30 s. */
const settleMs = 35_000;
const idleMs = 62_000;
const brokerConfig = {
  'offsets.topic.num.partitions': 3,
  // These two visit the files of idle logs at a fixed rate, which a small cluster does not reach.
  'log.scrub.enable': false,
  'log.flush.offset.checkpoint.interval.ms': 3_600_000,
};

class World {
  cluster!: SimulatedCluster;
  #jobsCount = 0;
  #partitions = 0;

  static async start(partitions: number): Promise<World> {
    const world = new World();
    world.#partitions = partitions;
    world.cluster = await SimulatedCluster.start({ seed: 1, brokers: 2, coordinators: 1, brokerConfig });
    await world.cluster.createTopic(topic, partitions, 2);
    const producer = world.client().producer();
    const records = Array.from({ length: partitions }, (_, partition) => ({ topic, partition, key: 'k', value: 'v' }));
    await world.cluster.sim.complete(producer.sendMany(records).then(() => producer.close()));
    return world;
  }

  client(protocol: 'naru' | 'kafka' = 'naru'): Client {
    return new Client({ bootstrapServers: 'b1:9092', protocol, runtime: this.cluster.client.runtime, logger: false });
  }

  /** Starts a member, and returns it when it has received every record. */
  async join(kind: 'queue' | 'ordered' | 'consumer', groupId: string, protocol?: 'kafka'): Promise<AsyncDisposable> {
    const client = this.client(protocol);
    const count = (): void => void this.#jobsCount++;
    const expected = this.#jobsCount + this.#partitions;
    if (kind === 'consumer') {
      const consumer = client.consumer({ groupId, autoOffsetReset: 'earliest' });
      consumer.subscribe([topic]);
      void consumer.run({}, count);
    } else client.worker({ groupId, topics: [topic], orderBy: kind === 'ordered' ? 'key' : undefined }, count);
    await this.cluster.sim.runUntil(() => this.#jobsCount === expected);
    return client;
  }

  /** The timers, messages and disk operations of all nodes, and the walks over all partitions of a queue. */
  async idleCost(): Promise<{ events: number; walks: number }> {
    const { sim } = this.cluster;
    await sim.runFor(settleMs);
    const spies = [
      vi.spyOn(ShareLeader.prototype, 'partitions', 'get'),
      vi.spyOn(ShareGroup.prototype, 'assignmentOf'),
      vi.spyOn(Leaders.prototype, 'route'),
    ];
    const before = sim.eventCount;
    await sim.runFor(idleMs);
    const walks = spies.reduce((sum, { mock }) => sum + mock.calls.length, 0);
    for (const spy of spies) spy.mockRestore();
    expect(this.cluster.failures).toEqual([]);
    expect(this.cluster.brokers.map(({ shares }) => shares.awake.size)).toEqual([0, 0]);
    return { events: sim.eventCount - before, walks };
  }
}

test.each([undefined, 'kafka'] as const)(
  'idle members cost the same on any number of partitions: %s',
  async (protocol) => {
    const costs = [];
    for (const partitions of [2, 100]) {
      const world = await World.start(partitions);
      await world.join('queue', 'plain', protocol);
      if (protocol === undefined) await world.join('ordered', 'ordered');
      await world.join('consumer', 'readers', protocol);
      costs.push(await world.idleCost());
    }
    const [few, many] = costs;
    expect(many?.walks).toBe(0);
    expect(many?.events).toBeLessThan(1.01 * (few?.events ?? 0));
  },
);

test('queues and groups without members, and silent connections, cost nothing', async () => {
  const costs = [];
  for (const count of [1, 25]) {
    const world = await World.start(2);
    const { cluster } = world;
    for (let i = 0; i < count; i++) {
      for (const kind of ['ordered', 'consumer'] as const) {
        const member = await world.join(kind, `${kind}-${i}`);
        await cluster.sim.complete(Promise.resolve(member[Symbol.asyncDispose]()));
      }
      const peer = await cluster.sim.complete(KafkaPeer.connect(cluster.client.runtime.network, cluster.addressOf(1)));
      peer.send(apis.apiVersions, 0, {});
    }
    costs.push(await world.idleCost());
  }
  const [few, many] = costs;
  expect(many?.events).toBeLessThan((few?.events ?? 0) + 20);
});
