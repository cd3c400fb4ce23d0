import { type Admin, Client, type ClientOptions } from '@naru/client';
import { SimulatedCluster } from '../simulated-cluster.ts';

export const allBrokers = 'b1:9092,b2:9092,b3:9092';
const internalTopics = ['__consumer_offsets', '__transaction_state', '__naru_schedules'];

/** Three hosts with a broker and a coordinator each. Broker 1 leads all partitions of the internal topics. */
export class IsolationStage {
  readonly cluster: SimulatedCluster;
  /** Bootstraps from the brokers that stay healthy. */
  readonly healthy: Client;
  readonly admin: Admin;

  static async start(topic: string, partitions: number): Promise<IsolationStage> {
    const stage = new IsolationStage(await SimulatedCluster.start({ seed: 1 }));
    await stage.run(stage.#prepare(topic, partitions));
    const { cluster } = stage;
    for (const name of internalTopics)
      for (const at of stage.#partitionsOf(name)) await cluster.untilLed(name, at.partition);
    await cluster.sim.runFor(500);
    return stage;
  }

  private constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
    this.healthy = this.client('b2:9092,b3:9092');
    this.admin = this.healthy.admin();
  }

  async #prepare(topic: string, partitions: number): Promise<void> {
    const { admin, healthy, cluster } = this;
    await admin.createTopics([{ name: topic, partitions, replicationFactor: 3 }]).orThrow();
    await admin.describeGroups(['any']).settled();
    await admin.describeTransactions(['any']).settled();
    await healthy.producer().schedule({ topic, value: 'a' }, { id: 'cancelled', delayMs: 3_600_000 });
    const moved = [topic, ...internalTopics].flatMap((name) => this.#partitionsOf(name));
    await admin.alterPartitionReassignments(moved.map((at) => ({ ...at, replicas: [1, 2, 3] }))).orThrow();
    while (moved.some((at) => cluster.leaderOf(at.topic, at.partition) !== 1)) {
      await admin.electLeaders('preferred', moved).settled();
      await this.pause(100);
    }
  }

  #partitionsOf(topic: string): { topic: string; partition: number }[] {
    const partitions = this.cluster.broker(2).publisher.image.topics.get(topic)?.partitions ?? [];
    return partitions.map((_, partition) => ({ topic, partition }));
  }

  client(bootstrapServers: string, options: Partial<ClientOptions> = {}): Client {
    return new Client({ bootstrapServers, runtime: this.cluster.client.runtime, logger: false, ...options });
  }

  /** Drops all packets between host 1 and the other hosts, and waits until they have replaced its broker. */
  async isolate(firewall: 'cut' | 'reject' = 'cut', waitMs = 9_000): Promise<void> {
    const { sim } = this.cluster;
    for (const own of ['b1', 'c1']) for (const other of ['b2', 'b3', 'c2', 'c3']) sim.network[firewall](own, other);
    await sim.runFor(waitMs);
  }

  run<Result>(work: Promise<Result>): Promise<Result> {
    return this.cluster.sim.complete(work);
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.cluster.sim.at(ms, resolve));
  }
}
