import type { Logger } from '@naru/observability';
import { brokerMethods, type Rpc } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { addressOf } from '../../metadata/endpoint.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';

/** The maximum time for which a scrape waits for another broker. */
const timeoutMs = 1_000;
const latest = -1;

interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface EndOffsetsOptions {
  readonly replicas: ReplicaManager;
  readonly publisher: MetadataPublisher;
  readonly rpc: Rpc;
  readonly interBrokerListener: string;
  readonly logger: Logger;
}

/**
 * The high watermarks of all partitions, including those that other brokers lead. Each leader is queried once before
 * each scrape.
 */
export class EndOffsets {
  readonly #options: EndOffsetsOptions;
  #answered = new Map<string, number>();

  constructor(options: EndOffsetsOptions) {
    this.#options = options;
  }

  /** Queries the other leaders. A leader that does not respond in time is skipped. */
  async ask(partitions: Iterable<TopicPartition>): Promise<void> {
    const { replicas } = this.#options;
    const elsewhere = [...partitions].filter(({ topic, partition }) => !this.#local(topic, partition)?.isLeader);
    const byLeader = groupBy(elsewhere, ({ topic, partition }) => replicas.leaderOf(topic, partition).leaderId);
    const answered = new Map<string, number>();
    const asking = [...byLeader].map(([leaderId, wanted]) => this.#askLeader(leaderId, wanted, answered));
    await Promise.all(asking);
    this.#answered = answered;
  }

  /**
   * The high watermark. If the leader did not respond, returns the value of the local replica, or undefined without
   * one.
   */
  of(topic: string, partition: number): number | undefined {
    const local = this.#local(topic, partition);
    if (local?.isLeader) return local.highWatermark;
    return this.#answered.get(keyOf({ topic, partition })) ?? local?.highWatermark;
  }

  #local(topic: string, partition: number) {
    const found = this.#options.replicas.find(topic, '', partition);
    return found.kind === 'partition' ? found.partition : undefined;
  }

  async #askLeader(leaderId: number, wanted: readonly TopicPartition[], answered: Map<string, number>): Promise<void> {
    const { publisher, rpc, interBrokerListener, logger } = this.#options;
    const broker = publisher.image.brokers.get(leaderId);
    const address = broker && addressOf(broker, interBrokerListener);
    if (address === undefined) return;
    try {
      const channel = await rpc.connect(address, { timeoutMs });
      try {
        const partitions = wanted.map((one) => ({ ...one, timestamp: latest, currentLeaderEpoch: -1 }));
        const request = { isolationLevel: 0, partitions };
        const response = await channel.call(brokerMethods.listOffsets, request, { timeoutMs });
        for (const one of response.partitions) if (one.errorCode === 0) answered.set(keyOf(one), one.offset);
      } finally {
        await channel.close();
      }
    } catch (error) {
      logger.debug({ err: error, leaderId }, 'could not fetch the latest offsets from a leader');
    }
  }
}

function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}/${partition}`;
}
