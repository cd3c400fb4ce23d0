// The ways to read and to obtain partitions, for tests that cover every combination of them.
import { Client, type Consumer, type ConsumerOptions, type ConsumerRecord, serdes } from '@naru/client';
import { SimulatedCluster } from '../simulated-cluster.ts';

export type Reader = Consumer<string, string>;
export type Options = ConsumerOptions<string, string>;
export type Handler = (record: ConsumerRecord<string, string>) => Promise<void>;

export const memberships = ['assign', 'classic', 'consumer'] as const;
export type Membership = (typeof memberships)[number];

/** One simulated broker that the cases of a table share. Each case uses its own topics and group. */
export class SharedStage {
  readonly cluster: SimulatedCluster;
  #names = 0;

  static async start(): Promise<SharedStage> {
    const brokerConfig = {
      'default.replication.factor': 1,
      'offsets.topic.num.partitions': 1,
      'transaction.state.log.num.partitions': 1,
      'log.cleaner.backoff.ms': 500,
      'group.initial.rebalance.delay.ms': 0,
      'group.consumer.min.session.timeout.ms': 6_000,
      'group.consumer.session.timeout.ms': 6_000,
      'group.consumer.min.heartbeat.interval.ms': 1_000,
      'group.consumer.heartbeat.interval.ms': 1_000,
    };
    return new SharedStage(await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1, brokerConfig }));
  }

  private constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
  }

  async play(work: (scene: Scene) => Promise<void>): Promise<void> {
    const scene = new Scene(this.cluster, `case${this.#names++}`);
    await this.cluster.sim.complete(work(scene).finally(() => scene.end()));
  }
}

export class Scene {
  readonly cluster: SimulatedCluster;
  readonly client: Client;
  /** The name of the group and of its first topic. */
  readonly name: string;
  readonly #topics: string[] = [];
  #producers = 0;

  constructor(cluster: SimulatedCluster, name: string) {
    this.cluster = cluster;
    this.name = name;
    this.client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, logger: false });
  }

  get place(): { topic: string; partition: number } {
    return { topic: this.name, partition: 0 };
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.cluster.sim.at(ms, resolve));
  }

  async createTopic(name: string, partitions = 1, configs: Record<string, string> = {}): Promise<void> {
    this.#topics.push(name);
    await this.client.admin().createTopics([{ name, partitions, configs }]).orThrow();
  }

  /** Writes records with three keys. */
  async write(topic: string, count: number, partition = 0): Promise<void> {
    await using producer = this.client.producer({ lingerMs: 0 });
    const records = Array.from({ length: count }, (_, i) => ({ topic, partition, key: `k${i % 3}`, value: `${i}` }));
    await producer.sendMany(records);
  }

  transactionalProducer(): ReturnType<typeof this.client.producer<string, string>> {
    return this.client.producer({ transactionalId: `${this.name}-${this.#producers++}` });
  }

  consumer(membership: Membership, options: Options): Reader {
    const timeouts = membership === 'classic' ? { sessionTimeoutMs: 6_000, heartbeatIntervalMs: 1_000 } : {};
    return this.client.consumer({
      ...{ key: serdes.string(), value: serdes.string(), groupId: this.name, autoOffsetReset: 'earliest' },
      ...(membership === 'assign' ? {} : { groupProtocol: membership }),
      ...timeouts,
      ...options,
    });
  }

  async committed(): Promise<number | undefined> {
    await using consumer = this.client.consumer({ groupId: this.name, enableAutoCommit: false });
    const [found] = await consumer.committed([this.place]);
    return found?.offset === undefined ? undefined : Number(found.offset);
  }

  async end(): Promise<void> {
    await this.client.admin().deleteTopics(this.#topics, { ifExists: true });
    await this.client.close();
  }
}

/** Reads one partition of the topic, or subscribes to it. */
export function follow(consumer: Reader, membership: Membership, topic: string): void {
  if (membership === 'assign') consumer.assign([{ topic, partition: 0 }]);
  else consumer.subscribe([topic]);
}

export function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, i) => from + i);
}
