import { Client } from '@naru/client';
import { expect } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll, replicaBytes, SequentialProducer } from '../workload.ts';

export const topic = 'events';

interface StageOptions {
  readonly brokers?: number;
  readonly seed?: number;
  readonly protocol?: 'naru' | 'kafka';
  readonly config?: Record<string, unknown>;
  readonly topicConfig?: Record<string, string>;
}

/** Brokers with the directories /a and /b. Broker 1 leads both partitions of a topic: 0 in /a, and 1 in /b. */
export class DisksStage {
  readonly cluster: SimulatedCluster;
  readonly client: Client;
  /** Applies to brokers that start later. */
  readonly config: Record<string, unknown>;
  readonly #producers: (readonly [partition: number, producer: SequentialProducer])[] = [];

  private constructor(cluster: SimulatedCluster, config: Record<string, unknown>, protocol: 'naru' | 'kafka') {
    this.cluster = cluster;
    this.config = config;
    const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`);
    this.client = new Client({ bootstrapServers, protocol, runtime: cluster.client.runtime, logger: false });
  }

  static async start({
    brokers = 3,
    seed = 1,
    protocol = 'naru',
    config,
    topicConfig = {},
  }: StageOptions = {}): Promise<DisksStage> {
    const brokerConfig = {
      'log.dirs': '/a,/b',
      'min.insync.replicas': 2,
      'auto.leader.rebalance.enable': false,
      ...config,
    };
    const cluster = await SimulatedCluster.start({ seed, brokers, coordinators: 1, brokerConfig, openFilesMax: 1_024 });
    const stage = new DisksStage(cluster, brokerConfig, protocol);
    const assignments = [cluster.brokerIds, cluster.brokerIds];
    await cluster.sim.complete(
      stage.client
        .admin()
        .createTopics([{ name: topic, assignments, configs: topicConfig }])
        .orThrow(),
    );
    await stage.write(0);
    await stage.write(1);
    return stage;
  }

  get disk() {
    return this.cluster.node('b1').disk;
  }

  /** The data directory of a replica of broker 1, or undefined if its log is not open. */
  directoryOf(partition: number, name = topic): string | undefined {
    const found = this.cluster.broker(1).replicas.find(name, '', partition);
    return found.kind === 'partition' ? found.partition.log.directory.slice(0, 2) : undefined;
  }

  /** The directories of a partition on the disks of broker 1, with `ID` for random parts. */
  copiesOf(partition: number): string[] {
    const paths = [...this.disk.image().keys()].filter((path) =>
      new RegExp(`^/./${topic}-${partition}[^/]*$`).test(path),
    );
    return paths.map((path) => path.replace(/[0-9a-f]{32}/, 'ID'));
  }

  produce(partition: number): SequentialProducer {
    const producer = new SequentialProducer(this.cluster, topic, partition);
    this.#producers.push([partition, producer]);
    producer.start();
    return producer;
  }

  async write(partition: number, count = 10): Promise<void> {
    const producer = this.produce(partition);
    await this.until(() => producer.acked.length >= count);
    await this.cluster.sim.complete(producer.stop());
  }

  until(condition: () => boolean, limitMs = 20_000): Promise<void> {
    return this.cluster.sim.runUntil(condition, limitMs);
  }

  /** Kills broker 1, and starts it after `meanwhile`. */
  async restart(meanwhile: () => unknown = () => {}): Promise<void> {
    if (this.cluster.node('b1').alive) this.cluster.crashBroker(1);
    meanwhile();
    await this.cluster.restartBroker(1);
    await this.cluster.sim.runFor(200);
  }

  restartWith(directories: string): Promise<void> {
    this.config['log.dirs'] = directories;
    return this.restart();
  }

  /** Returns the code of the error, if there is one. */
  async move(partition: number, path: string, name = topic): Promise<number | undefined> {
    const moving = this.client
      .admin()
      .alterReplicaLogDirs([{ topic: name, partition, brokerId: 1, path }])
      .settled();
    return (await this.cluster.sim.complete(moving))[0]?.error?.code;
  }

  async describe() {
    return (await this.cluster.sim.complete(this.client.admin().describeLogDirs([1]))).get(1) ?? [];
  }

  /** All replicas are in sync and equal, and have every acknowledged record. */
  async expectWhole(): Promise<void> {
    const { cluster } = this;
    for (const [, producer] of this.#producers) await cluster.sim.complete(producer.stop());
    for (const partition of [0, 1]) {
      await this.write(partition, 1);
      await this.until(() => cluster.isrOf(topic, partition).length === cluster.brokerIds.length);
      await cluster.sim.runFor(600);
      const values = await cluster.sim.complete(readAll(cluster, topic, partition));
      const acked = this.#producers.flatMap(([index, producer]) => (index === partition ? producer.acked : []));
      expect(acked.filter(({ offset, value }) => values.get(offset) !== value)).toEqual([]);
      expect(new Set(acked.map(({ offset }) => offset)).size).toBe(acked.length);
      expect(new Set((await cluster.sim.complete(replicaBytes(cluster, topic, partition))).values()).size).toBe(1);
    }
    expect(cluster.failures).toEqual([]);
  }
}
