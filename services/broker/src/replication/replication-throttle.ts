import type { Clock } from '@naru/runtime';
import type { ConfigOverrides, MetadataImage, TopicImage } from '../metadata/metadata-image.ts';

/** Shorter delays do not justify a timer, and are accumulated instead. */
const pauseMsMin = 2;
/** A longer delay is split into several, so that a new rate takes effect quickly. */
const pauseMsMax = 1_000;
/** Unused time counts for this long, so that slow fetches and the gaps between moves do not lower the average rate. */
const creditMsMax = 200;
/** A fetch asks for the bytes of this time. In-sync replicas share its stream, and wait behind its response. */
const fetchMs = 4;
const fetchBytesMin = 16_384;

export interface ReplicationThrottleOptions {
  readonly brokerId: number;
  readonly image: () => MetadataImage;
  /** `follower.replication.throttled.rate` in bytes per second, or undefined for no limit. */
  readonly rate: () => number | undefined;
  readonly clock: Clock;
}

/**
 * Limits the rate at which this broker copies replicas, so that a reassignment leaves bandwidth for clients. It applies
 * to the replicas that a rebalance adds, and to those in `follower.replication.throttled.replicas` of their topics
 * (KIP-73). A replica in the ISR is never throttled, because producers wait for it.
 *
 * The rate holds on average: a batch is always fetched whole, and the next pause makes up for it.
 */
export class ReplicationThrottle {
  readonly #options: ReplicationThrottleOptions;
  /** One flag for each partition of a topic, because the budget of memory has no room for the parsed lists. */
  readonly #listed = new WeakMap<ConfigOverrides, Uint8Array>();
  /** Fetched bytes that exceed what the rate has allowed so far. Negative if fewer bytes were fetched. */
  #excessBytes = 0;
  #updatedMs = 0;

  constructor(options: ReplicationThrottleOptions) {
    this.#options = options;
  }

  /**
   * Returns the throttle delay for a replica that has just received `bytes` bytes, in milliseconds. After the delay,
   * call this again with 0 bytes.
   */
  pauseMs(topic: string, partition: number, bytes: number): number {
    const rate = this.#rateOf(topic, partition);
    if (rate === undefined) return 0;
    const nowMs = this.#options.clock.monotonicMs();
    const elapsedMs = nowMs - this.#updatedMs;
    // Idle time is no credit, so a move does not begin with a burst.
    const creditMs = elapsedMs > 2 * pauseMsMax ? 0 : creditMsMax;
    this.#excessBytes = Math.max((-rate * creditMs) / 1_000, this.#excessBytes - (rate * elapsedMs) / 1_000) + bytes;
    this.#updatedMs = nowMs;
    const pauseMs = (this.#excessBytes / Math.max(1, rate)) * 1_000;
    return pauseMs < pauseMsMin ? 0 : Math.min(pauseMs, pauseMsMax);
  }

  /**
   * The size limit of the replica's next fetch, or undefined if it is not throttled. The limit grows while the rate is
   * not reached, as on a link with a long round trip.
   */
  fetchBytesMax(topic: string, partition: number): number | undefined {
    const rate = this.#rateOf(topic, partition);
    if (rate === undefined) return undefined;
    return Math.ceil(Math.max(fetchBytesMin, (rate * fetchMs) / 1_000, -this.#excessBytes / 2));
  }

  #rateOf(topicName: string, partition: number): number | undefined {
    const { brokerId } = this.#options;
    const { topics, rebalance } = this.#options.image();
    const rate = this.#options.rate();
    if (rate === undefined && !rebalance?.moves.size) return undefined;
    const topic = topics.get(topicName);
    const image = topic?.partitions[partition];
    if (topic === undefined || image?.state?.isr.some((member) => member.brokerId === brokerId)) return undefined;
    if (rebalance?.moves.get(topic.id)?.has(partition) && image?.adding.includes(brokerId)) {
      return rebalance.throttle || undefined;
    }
    return this.#isListed(topic, partition) ? rate : undefined;
  }

  #isListed({ config, partitions }: TopicImage, partition: number): boolean {
    let listed = this.#listed.get(config);
    if (listed === undefined || partition >= listed.length) {
      const text = config.get('follower.replication.throttled.replicas') ?? '';
      const items = new Set(text.split(',').map((item) => item.trim()));
      listed = Uint8Array.from({ length: Math.max(partitions.length, partition + 1) }, (_, index) =>
        Number(items.has('*') || items.has(`${index}:${this.#options.brokerId}`)),
      );
      this.#listed.set(config, listed);
    }
    return listed[partition] === 1;
  }
}
