import type { Clock } from '@naru/runtime';
import type { ConfigOverrides, MetadataImage } from '../metadata/metadata-image.ts';

/** Shorter delays do not justify a timer, and are accumulated instead. */
const pauseMsMin = 10;
/** A longer delay is split into several, so that a new rate takes effect quickly. */
const pauseMsMax = 5_000;

export interface ReplicationThrottleOptions {
  readonly brokerId: number;
  readonly image: () => MetadataImage;
  /** `follower.replication.throttled.rate` in bytes per second, or undefined for no limit. */
  readonly rate: () => number | undefined;
  readonly clock: Clock;
}

/**
 * Limits the rate at which this broker fetches replicas that are listed in `follower.replication.throttled.replicas` of
 * their topics (KIP-73), so that a reassignment leaves bandwidth for clients. A replica in the ISR is never throttled,
 * because producers wait for it.
 *
 * The rate holds on average: replicas that resume at the same time fetch a burst, and the next pause makes up for it.
 */
export class ReplicationThrottle {
  readonly #options: ReplicationThrottleOptions;
  /** The parsed lists, by the topic configuration that they come from. */
  readonly #throttled = new WeakMap<ConfigOverrides, ReadonlySet<string>>();
  /** Fetched bytes that exceed what the rate has allowed so far. */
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
    const rate = this.#options.rate();
    if (rate === undefined || !this.#isThrottled(topic, partition)) return 0;
    const nowMs = this.#options.clock.monotonicMs();
    const allowedBytes = (rate * (nowMs - this.#updatedMs)) / 1_000;
    this.#excessBytes = Math.max(0, this.#excessBytes - allowedBytes) + bytes;
    this.#updatedMs = nowMs;
    const pauseMs = (this.#excessBytes / Math.max(1, rate)) * 1_000;
    return pauseMs < pauseMsMin ? 0 : Math.min(pauseMs, pauseMsMax);
  }

  #isThrottled(topicName: string, partition: number): boolean {
    const { image, brokerId } = this.#options;
    const topic = image().topics.get(topicName);
    if (topic === undefined) return false;
    const replicas = this.#replicasOf(topic.config);
    if (!replicas.has('*') && !replicas.has(`${partition}:${brokerId}`)) return false;
    return !topic.partitions[partition]?.state?.isr.some((member) => member.brokerId === brokerId);
  }

  #replicasOf(config: ConfigOverrides): ReadonlySet<string> {
    let replicas = this.#throttled.get(config);
    if (replicas === undefined) {
      const text = config.get('follower.replication.throttled.replicas') ?? '';
      replicas = new Set(text.split(',').map((item) => item.trim()));
      this.#throttled.set(config, replicas);
    }
    return replicas;
  }
}
