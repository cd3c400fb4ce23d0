import { type Admin, Client } from '@naru/client';
import { SimulatedCluster } from '../simulated-cluster.ts';

export const place = { topic: 'orders', partition: 0 };

/** A simulated cluster with one partition, from which the tests delete records. */
export class LossStage {
  readonly cluster: SimulatedCluster;
  readonly client: Client;
  readonly admin: Admin;

  private constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
    const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`).join();
    this.client = new Client({ bootstrapServers, runtime: cluster.client.runtime, logger: false });
    this.admin = this.client.admin();
  }

  static async start(brokers = 1, seed = 1, settings = {}): Promise<LossStage> {
    const brokerConfig = {
      'offsets.topic.num.partitions': 1,
      'transaction.state.log.num.partitions': 1,
      'log.retention.check.interval.ms': 1_000,
      'log.cleaner.backoff.ms': 1_000,
      ...settings,
    };
    const cluster = await SimulatedCluster.start({ seed, brokers, coordinators: 1, brokerConfig });
    await cluster.createTopic(place.topic, 1, brokers);
    return new LossStage(cluster);
  }

  run<Result>(work: Promise<Result>): Promise<Result> {
    return this.cluster.sim.complete(work);
  }

  async produce(count: number, key = 'k'): Promise<void> {
    const producer = this.client.producer();
    await this.run(producer.sendMany(Array.from({ length: count }, () => ({ ...place, key, value: 'x' }))));
    await this.run(producer.close());
  }

  async commit(group: string, offset: number): Promise<void> {
    await this.run(this.admin.alterGroupOffsets(group, [{ ...place, offset: BigInt(offset) }]).orThrow());
  }

  async startQueue(group: string, offset: number): Promise<void> {
    await this.run(this.admin.alterShareGroupOffsets(group, [{ ...place, offset: BigInt(offset) }]).orThrow());
  }

  async deleteBefore(offset: number): Promise<void> {
    await this.run(this.admin.deleteRecords([{ ...place, beforeOffset: BigInt(offset) }]).orThrow());
  }

  async configure(set: Record<string, string | number>): Promise<void> {
    await this.run(
      this.admin.incrementalAlterConfigs([{ resource: { type: 'topic', name: place.topic }, set }]).orThrow(),
    );
  }

  /** The lost records of each group, after the time that their detection takes. */
  async lost(...groups: readonly string[]): Promise<number[]> {
    await this.cluster.sim.runFor(5_000);
    const losses = await this.run(Promise.all(groups.map((group) => this.admin.listGroupLosses(group))));
    return losses.map(([loss]) => loss?.lost ?? 0);
  }

  /** The texts of a condition that the doctor would receive. */
  async reported(condition = 'records-lost'): Promise<string[]> {
    const asked = this.cluster.brokers.map(({ id }) => this.admin.describeConditions({ broker: id }));
    const conditions = (await this.run(Promise.all(asked))).flatMap(({ nodes }) => nodes[0]?.conditions ?? []);
    return conditions.filter(({ name }) => name === condition).map(({ text }) => text);
  }
}
