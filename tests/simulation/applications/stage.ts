import { type Admin, Client, type ConsumerRecord, type TopicPartition } from '@naru/client';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { BlockingProcess } from './blocking-process.ts';

export const bootstrapServers = 'b1:9092';
export const groupId = 'app';
/** Timeouts are short, because idle simulated time also costs real time. */
export const session = { sessionTimeoutMs: 2_000, heartbeatIntervalMs: 200 } as const;

const brokerConfig = {
  'default.replication.factor': 1,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 500,
  'group.initial.rebalance.delay.ms': 0,
  'group.streams.initial.rebalance.delay.ms': 0,
  'group.min.session.timeout.ms': session.sessionTimeoutMs,
  'group.share.record.lock.duration.ms': session.sessionTimeoutMs,
  ...Object.fromEntries(
    ['consumer', 'consumer.min', 'streams', 'streams.min'].flatMap((prefix) => [
      [`group.${prefix}.session.timeout.ms`, session.sessionTimeoutMs],
      [`group.${prefix}.heartbeat.interval.ms`, session.heartbeatIntervalMs],
    ]),
  ),
};

export function partitionsOf(topic: string, length = 2): TopicPartition[] {
  return Array.from({ length }, (_, partition) => ({ topic, partition }));
}

/** One broker, the process of the application, and a careful client of this checkout on another machine. */
export class Stage {
  readonly cluster: SimulatedCluster;
  readonly process: BlockingProcess;
  readonly observer: Client;
  readonly admin: Admin;
  readonly #topics = new Set<string>();

  static async start(seed: number): Promise<Stage> {
    return new Stage(await SimulatedCluster.start({ seed, brokers: 1, coordinators: 1, brokerConfig }));
  }

  private constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
    this.process = new BlockingProcess(cluster.sim, 'app');
    this.observer = new Client({
      bootstrapServers,
      runtime: cluster.client.runtime,
      logger: false,
      retryBackoffMs: 10,
    });
    this.admin = this.observer.admin();
  }

  async createTopics(...names: readonly string[]): Promise<void> {
    for (const name of names) this.#topics.add(name);
    await this.admin.createTopics(names.map((name) => ({ name, partitions: 2 }))).orThrow();
  }

  /** Returns the committed records of a topic, once its transactions have ended. */
  async read(topic: string): Promise<ConsumerRecord[]> {
    if (!this.#topics.has(topic)) return [];
    const ends = await this.admin.listOffsets(partitionsOf(topic).map((each) => ({ ...each, spec: 'latest' })));
    if (ends.every(({ offset }) => offset === 0n)) return [];
    await using consumer = this.observer.consumer({ autoOffsetReset: 'earliest' });
    const records: ConsumerRecord[] = [];
    consumer.assign(partitionsOf(topic));
    for (const end of ends)
      while ((await consumer.position(end)) < (end.offset ?? 0n)) records.push(...(await consumer.poll(50)));
    return records;
  }

  /** The group's offsets in the topic `in`, by partition. */
  async committed(partitions = 2): Promise<number[]> {
    const offsets = await this.admin.listGroupOffsets(groupId, { partitions: partitionsOf('in', partitions) });
    return offsets.map(({ offset }) => Number(offset ?? 0));
  }

  /** Reports the group's offsets whenever the broker has written to their topic. */
  onCommit(listener: (offsets: readonly number[]) => void, partitions = 2): void {
    let seen = 0;
    this.cluster.sim.afterEvent((host) => {
      if (host !== 'b1') return;
      const found = this.cluster.broker(1).replicas.find('__consumer_offsets', '', 0);
      const end = found.kind === 'partition' ? found.partition.highWatermark : 0;
      if (end > seen) void this.committed(partitions).then(listener);
      seen = end;
    });
  }
}
