import { Client, type ConsumerRecord, type ProducerRecord } from '@naru/client';
import type { SimulatedNode, Simulation } from '@naru/runtime/simulated';
import { Streams, StreamsBuilder, type StreamsOptions, serdes, type Topology } from '@naru/streams';
import { silentLogger } from '../../services/client/src/logger.ts';
import { SimulatedCluster } from '../simulation/simulated-cluster.ts';

export const text = { key: serdes.string(), value: serdes.string() };

/** The options with which an instance chooses its guarantee itself. */
export const defaults = { processingGuarantee: undefined };

export function topologyOf(declare: (builder: StreamsBuilder) => unknown): Topology {
  const builder = new StreamsBuilder();
  declare(builder);
  return builder.build();
}

export interface Instance {
  readonly app: Streams;
  readonly node: SimulatedNode;
  readonly warnings: string[];
  /** The error that stopped the instance. */
  failure: unknown;
}

/** A simulated cluster with instances of one application, each on its own machine. Topics have two partitions. */
export class World {
  readonly cluster: SimulatedCluster;
  readonly sim: Simulation;
  readonly client: Client;
  readonly #bootstrapServers: string;

  static async start(topics: readonly string[], seed = 1, brokers = 1, settings: object = {}): Promise<World> {
    const brokerConfig = {
      'default.replication.factor': brokers,
      'offsets.topic.num.partitions': 1,
      'transaction.state.log.num.partitions': 1,
      'transaction.abort.timed.out.transaction.cleanup.interval.ms': 500,
      'group.min.session.timeout.ms': 1_000,
      ...settings,
    };
    const cluster = await SimulatedCluster.start({ seed, brokers, coordinators: 1, brokerConfig });
    for (const topic of topics) await cluster.createTopic(topic, 2, brokers);
    return new World(cluster);
  }

  constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
    this.sim = cluster.sim;
    this.#bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`).join();
    this.client = new Client({ bootstrapServers: this.#bootstrapServers, runtime: cluster.client.runtime });
  }

  /** Starts an instance without waiting for it. */
  launch(
    build: (node: SimulatedNode) => Topology,
    options: Partial<StreamsOptions> = {},
    Application = Streams,
  ): Instance {
    const node = this.sim.addNode(`instance-${this.sim.nodes.length}`);
    const warnings: string[] = [];
    const warn = (fields: object, message: string) => warnings.push(`${message}: ${Object.values(fields).join(' ')}`);
    const app = new Application(build(node), {
      applicationId: 'app',
      bootstrapServers: this.#bootstrapServers,
      runtime: node.runtime,
      logger: { ...silentLogger, warn },
      processingGuarantee: 'exactly_once_v2',
      ...(options.groupProtocol === 'streams'
        ? {}
        : { consumer: { sessionTimeoutMs: 2_000, heartbeatIntervalMs: 500 } }),
      ...options,
    });
    const instance: Instance = { app, node, warnings, failure: undefined };
    const ended = app.start().then(() => app.ended());
    ended.catch((error) => {
      instance.failure = error;
    });
    return instance;
  }

  async run(...argv: Parameters<World['launch']>): Promise<Instance> {
    const instance = this.launch(...argv);
    await this.sim.runUntil(() => instance.app.state === 'running' || instance.failure !== undefined);
    if (instance.failure !== undefined) throw instance.failure;
    return instance;
  }

  /** Writes records, and gives the instances a second for them. */
  async write(topic: string, ...records: readonly Omit<ProducerRecord<string, string>, 'topic'>[]): Promise<void> {
    const producer = this.client.producer(text);
    await this.sim.complete(
      producer.sendMany(records.map((one) => ({ topic, ...one }))).finally(() => producer.close()),
    );
    await this.sim.runFor(1_000);
  }

  /** The committed records as `key=value`, partition by partition. */
  async read(topic: string): Promise<string[]> {
    return (await this.records(topic)).map(({ key, value }) => `${key}=${value}`);
  }

  /** Runs until the application has committed the records of all topics except `out`, `global` and the changelogs. */
  async settle(global: readonly string[] = []): Promise<void> {
    const admin = this.client.admin();
    const isSettled = async (): Promise<boolean> => {
      const topics = (await admin.describeTopics().settled()).filter(
        ({ name }) => !/^__|^out$|-changelog$/.test(name) && !global.includes(name),
      );
      const partitions = topics.flatMap((one) =>
        'partitions' in one ? one.partitions.map((_, partition) => ({ topic: one.name, partition })) : [],
      );
      const committed = await admin.listGroupOffsets('app', { partitions });
      const ends = await admin.listOffsets(partitions.map((one) => ({ ...one, spec: 'latest' })));
      return committed.every(({ offset = 0n }, index) => offset === ends[index]?.offset);
    };
    for (let second = 0; !(await this.sim.complete(isSettled())); second++) {
      if (second === 90) throw new Error('the application has not processed its input');
      await this.sim.runFor(1_000);
    }
  }

  async records(topic: string): Promise<ConsumerRecord<string, string>[]> {
    const consumer = this.client.consumer({ ...text, autoOffsetReset: 'earliest' });
    const partitions: ConsumerRecord<string, string>[][] = [[], []];
    consumer.assign([0, 1].map((partition) => ({ topic, partition })));
    while (consumer.lag().some(({ lag }) => lag !== 0n))
      for (const record of await this.sim.complete(consumer.poll(50))) partitions[record.partition]?.push(record);
    await this.sim.complete(consumer.close());
    return partitions.flat();
  }
}
