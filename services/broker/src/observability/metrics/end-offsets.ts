import type { Logger } from '@naru/observability';
import { brokerMethods, type Rpc } from '@naru/rpc';
import type { TurnScheduler } from '@naru/runtime';
import { addressOf } from '../../metadata/endpoint.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';

/** The maximum time for which a scrape waits for another broker. */
const timeoutMs = 1_000;
const latest = -1;
const earliest = -2;

interface Bounds {
  readonly logStartOffset: number;
  readonly highWatermark: number;
}

/** The lists are indexed by partition. */
export type BoundsByTopic = Map<string, (Bounds | undefined)[]>;

interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface EndOffsetsOptions {
  readonly replicas: ReplicaManager;
  readonly publisher: MetadataPublisher;
  readonly rpc: Rpc;
  readonly scheduler: TurnScheduler;
  readonly interBrokerListener: string;
  readonly logger: Logger;
}

/**
 * Both ends of all partitions, including those that other brokers lead. Each leader is queried before each scrape.
 */
export class EndOffsets {
  readonly #options: EndOffsetsOptions;

  constructor(options: EndOffsetsOptions) {
    this.#options = options;
  }

  /** If a leader does not respond in time, the ends are those of the local replica, or undefined without one. */
  async ask(topics: Iterable<string>): Promise<BoundsByTopic> {
    const { publisher, scheduler } = this.#options;
    const bounds: BoundsByTopic = new Map();
    const byLeader = new Map<number, TopicPartition[]>();
    await scheduler.each(topics, (topic) => {
      const known = publisher.image.topics.get(topic)?.partitions.map(({ state }, partition) => {
        const local = this.#local(topic, partition);
        if (!local?.isLeader && state !== undefined) {
          if (!byLeader.has(state.leader)) byLeader.set(state.leader, []);
          byLeader.get(state.leader)?.push({ topic, partition });
        }
        return local && { logStartOffset: local.logStartOffset, highWatermark: local.highWatermark };
      });
      bounds.set(topic, known ?? []);
    });
    await Promise.all(Array.from(byLeader, ([leaderId, wanted]) => this.#askLeader(leaderId, wanted, bounds)));
    return bounds;
  }

  #local(topic: string, partition: number) {
    const found = this.#options.replicas.find(topic, '', partition);
    return found.kind === 'partition' ? found.partition : undefined;
  }

  async #askLeader(leaderId: number, wanted: readonly TopicPartition[], bounds: BoundsByTopic): Promise<void> {
    const { publisher, rpc, scheduler, interBrokerListener, logger } = this.#options;
    const broker = publisher.image.brokers.get(leaderId);
    const address = broker && addressOf(broker, interBrokerListener);
    if (address === undefined) return;
    try {
      const channel = await rpc.connect(address, { timeoutMs });
      try {
        const list = async (timestamp: number) => {
          const partitions = wanted.map(({ topic, partition }) => ({
            topic,
            partition,
            timestamp,
            currentLeaderEpoch: -1,
          }));
          const request = { isolationLevel: 0, partitions };
          return (await channel.call(brokerMethods.listOffsets, request, { timeoutMs })).partitions;
        };
        const [starts, ends] = await Promise.all([list(earliest), list(latest)]);
        await scheduler.each(ends.entries(), ([i, { topic, partition, errorCode, offset }]) => {
          const [known, start] = [bounds.get(topic), starts[i]];
          if (known === undefined || errorCode !== 0) return;
          known[partition] = { logStartOffset: start?.errorCode === 0 ? start.offset : 0, highWatermark: offset };
        });
      } finally {
        await channel.close();
      }
    } catch (error) {
      logger.debug({ err: error, leaderId }, 'could not fetch the latest offsets from a leader');
    }
  }
}
