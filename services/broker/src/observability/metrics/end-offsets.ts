import type { Logger } from '@naru/observability';
import { brokerMethods, type Rpc } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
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
 * Both ends of all partitions, including those that other brokers lead. Each leader is queried before each scrape.
 */
export class EndOffsets {
  readonly #options: EndOffsetsOptions;
  #answered = new Map<string, Bounds>();

  constructor(options: EndOffsetsOptions) {
    this.#options = options;
  }

  /** Queries the other leaders. A leader that does not respond in time is skipped. */
  async ask(partitions: Iterable<TopicPartition>): Promise<void> {
    const { replicas } = this.#options;
    const elsewhere = [...partitions].filter(({ topic, partition }) => !this.#local(topic, partition)?.isLeader);
    const byLeader = groupBy(elsewhere, ({ topic, partition }) => replicas.leaderOf(topic, partition).leaderId);
    const answered = new Map<string, Bounds>();
    const asking = [...byLeader].map(([leaderId, wanted]) => this.#askLeader(leaderId, wanted, answered));
    await Promise.all(asking);
    this.#answered = answered;
  }

  /** If the leader did not respond, this uses the local replica, and returns undefined without one. */
  of(topic: string, partition: number): Bounds | undefined {
    const local = this.#local(topic, partition);
    return local?.isLeader ? local : (this.#answered.get(keyOf({ topic, partition })) ?? local);
  }

  #local(topic: string, partition: number) {
    const found = this.#options.replicas.find(topic, '', partition);
    return found.kind === 'partition' ? found.partition : undefined;
  }

  async #askLeader(leaderId: number, wanted: readonly TopicPartition[], answered: Map<string, Bounds>): Promise<void> {
    const { publisher, rpc, interBrokerListener, logger } = this.#options;
    const broker = publisher.image.brokers.get(leaderId);
    const address = broker && addressOf(broker, interBrokerListener);
    if (address === undefined) return;
    try {
      const channel = await rpc.connect(address, { timeoutMs });
      try {
        const distinct = [...new Map(wanted.map((one) => [keyOf(one), one])).values()];
        const list = async (timestamp: number): Promise<Map<string, number>> => {
          const partitions = distinct.map((one) => ({ ...one, timestamp, currentLeaderEpoch: -1 }));
          const request = { isolationLevel: 0, partitions };
          const { partitions: found } = await channel.call(brokerMethods.listOffsets, request, { timeoutMs });
          return new Map(found.filter(({ errorCode }) => errorCode === 0).map((one) => [keyOf(one), one.offset]));
        };
        const [starts, ends] = await Promise.all([list(earliest), list(latest)]);
        for (const [key, highWatermark] of ends)
          answered.set(key, { logStartOffset: starts.get(key) ?? 0, highWatermark });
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
