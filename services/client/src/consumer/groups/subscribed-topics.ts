import { errorCodes } from '@naru/kafka-protocol';
import { sleep, type Timer } from '@naru/runtime';
import type { Cluster } from '../../cluster/cluster.ts';
import type { KafkaError } from '../../errors.ts';
import { errorFromRpc } from '../../errors-from-wire.ts';
import type { TopicFilter } from './application-member.ts';
import type { PartitionCounts } from './assignors/assignor.ts';

/** Interval at which the group's leader looks for subscribed topics that do not exist yet. */
const missingTopicMs = 1_000;
/** Interval at which every member checks for missing topics in order to report them. */
const reportMissingMs = 5_000;

/** The key in `OngoingProblems` for a subscribed topic that does not exist. */
const missing = 'subscription';

export interface SubscribedTopicsOptions {
  readonly signal: AbortSignal;
  readonly excludeInternal: boolean;
  readonly maxAgeMs: number;
  /** Called when the topics or their numbers of partitions have changed, so that the group must rebalance. */
  readonly onChange: (reason: string) => void;
}

/**
 * Tracks the topics of a subscription and, on the group leader, the numbers of partitions of all topics of the group.
 * Detects changes to both.
 */
export class SubscribedTopics {
  readonly #cluster: Cluster;
  readonly #options: SubscribedTopicsOptions;
  readonly #stopListening: () => void;
  #pattern: TopicFilter | undefined;
  #topics: readonly string[] = [];
  /** The numbers of partitions in the current assignment; undefined unless this member is the leader. */
  #watched: PartitionCounts | undefined;
  #isStale = false;
  #isReportingMissing = false;
  #timer: Timer | undefined;
  #patternTimer: Timer | undefined;

  constructor(cluster: Cluster, options: SubscribedTopicsOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#stopListening = cluster.metadata.onRefresh(() => this.#compare());
  }

  get topics(): readonly string[] {
    return this.#topics;
  }

  /** The pattern, or else the topics. */
  get given(): TopicFilter | readonly string[] {
    return this.#pattern ?? this.#topics;
  }

  /** Whether the subscription or its matches have changed since `resolve`, which must then be called again. */
  get isStale(): boolean {
    return this.#isStale;
  }

  set(subscription: readonly string[] | TopicFilter): void {
    this.#isStale = true;
    this.#watched = undefined;
    if (subscription instanceof RegExp) {
      // With the flags g and y, `test` would continue where the last match ended.
      this.#pattern = new RegExp(subscription.source, subscription.flags.replace(/[gy]/g, ''));
      this.#topics = [];
    } else if ('test' in subscription) {
      this.#pattern = subscription;
      this.#topics = [];
    } else {
      this.#pattern = undefined;
      this.#topics = [...new Set(subscription)];
    }
  }

  /** Whether the subscription names or matches the topic. */
  matches(topic: string): boolean {
    return this.#pattern?.test(topic) ?? this.#topics.includes(topic);
  }

  /** Looks up the topics that match the pattern. Retries forever. */
  async resolve(): Promise<void> {
    const pattern = this.#pattern;
    if (pattern === undefined) {
      this.#isStale = false;
      void this.#reportMissing();
      return;
    }
    const found = await this.#matching(pattern);
    if (pattern !== this.#pattern) return this.resolve();
    this.#topics = found;
    this.#isStale = false;
    if (this.#topics.length > 0) this.#cluster.problems.clear(missing);
    else this.#reportProblem(`no topic matches ${this.#pattern}; the group waits for one`);
    this.#scheduleMatch();
  }

  #scheduleMatch(): void {
    this.#patternTimer?.cancel();
    if (this.#options.signal.aborted) return;
    this.#patternTimer = this.#cluster.runtime.timers.after(this.#options.maxAgeMs, () => void this.#matchAgain());
  }

  /**
   * Returns the numbers of partitions of the existing topics, and watches them for changes. Called by the leader.
   * Retries forever.
   */
  async count(topics: readonly string[]): Promise<PartitionCounts> {
    await this.#retryForever(() => this.#cluster.metadata.fetch({ topics: [...topics], allTopics: false }));
    const counts = new Map<string, number>();
    for (const topic of topics) {
      const count = this.#partitionsOf(topic);
      if (count > 0) counts.set(topic, count);
    }
    this.#watched = new Map(topics.map((topic) => [topic, counts.get(topic) ?? 0]));
    return counts;
  }

  /** Called when the assignment is complete. The leader keeps the metadata of all topics of the group up to date. */
  watch(isLeader: boolean): void {
    if (!isLeader) this.#watched = undefined;
    for (const topic of this.#watched?.keys() ?? []) this.#cluster.metadata.track(topic);
    if (this.#watched !== undefined) this.#lookForMissing();
  }

  close(): void {
    this.#timer?.cancel();
    this.#patternTimer?.cancel();
    this.#cluster.problems.clear(missing);
    this.#stopListening();
  }

  /**
   * A group assigns the existing partitions and ignores missing topics. Without this report, the consumer would
   * silently wait for a topic whose name is misspelled.
   */
  async #reportMissing(): Promise<void> {
    if (this.#isReportingMissing) return;
    this.#isReportingMissing = true;
    const { signal } = this.#options;
    try {
      while (this.#missing.length > 0) {
        await this.#retryForever(() => this.#cluster.metadata.fetch({ topics: [...this.#missing], allTopics: false }));
        const names = this.#missing.filter((topic) => this.#cluster.metadata.image.topicErrors.has(topic));
        if (names.length === 0) break;
        const are = names.length === 1 ? `topic ${names[0]} does not exist` : `topics ${names.join(', ')} do not exist`;
        this.#reportProblem(`${are}; the group waits for it`);
        await sleep(this.#cluster.runtime.timers, reportMissingMs, signal);
      }
      this.#cluster.problems.clear(missing);
    } catch (error) {
      if (!signal.aborted) this.#cluster.logger.debug({ err: error }, 'could not look up the topics');
    } finally {
      this.#isReportingMissing = false;
    }
  }

  get #missing(): readonly string[] {
    return this.#topics.filter((topic) => this.#partitionsOf(topic) === 0);
  }

  #reportProblem(text: string): void {
    // The pattern is matched again after `metadata.max.age.ms`.
    this.#cluster.problems.report(missing, () => text, { expiryMs: Number.POSITIVE_INFINITY });
  }

  #partitionsOf(topic: string): number {
    return this.#cluster.metadata.image.topics.get(topic)?.partitions.length ?? 0;
  }

  #compare(): void {
    if (this.#watched === undefined) return;
    for (const [topic, count] of this.#watched) {
      const now = this.#partitionsOf(topic);
      if (now === count) continue;
      this.#watched = undefined;
      this.#options.onChange(`topic ${topic} has ${now} partitions instead of ${count}`);
      return;
    }
    this.#lookForMissing();
  }

  #lookForMissing(): void {
    const isMissing = [...(this.#watched?.values() ?? [])].includes(0);
    if (!isMissing || this.#options.signal.aborted) return;
    this.#timer?.cancel();
    this.#timer = this.#cluster.runtime.timers.after(missingTopicMs, () => this.#cluster.metadata.requestRefresh());
  }

  async #matchAgain(): Promise<void> {
    const pattern = this.#pattern;
    if (pattern === undefined || this.#options.signal.aborted) return;
    try {
      const found = await this.#matching(pattern);
      if (pattern !== this.#pattern) return;
      const isSame = found.length === this.#topics.length && found.every((topic) => this.#topics.includes(topic));
      if (isSame) return this.#scheduleMatch();
      this.#isStale = true;
      this.#options.onChange('the topics that match the pattern have changed');
    } catch (error) {
      this.#scheduleMatch();
      if (!this.#options.signal.aborted)
        this.#cluster.logger.warn({ err: error }, 'could not look up the topics that match the pattern');
    }
  }

  async #matching(pattern: TopicFilter): Promise<string[]> {
    const response = await this.#retryForever(() => this.#cluster.metadata.fetch({ topics: [], allTopics: true }));
    return response.topics
      .filter(({ errorCode }) => errorCode === errorCodes.NONE)
      .filter(({ internal, name }) => !(internal && this.#options.excludeInternal) && pattern.test(name))
      .map(({ name }) => name)
      .sort();
  }

  async #retryForever<T>(ask: () => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await ask();
      } catch (cause) {
        const error: KafkaError = errorFromRpc(cause);
        this.#options.signal.throwIfAborted();
        if (!error.retriable) throw error;
        await sleep(this.#cluster.runtime.timers, this.#cluster.retryPauseMs(attempt), this.#options.signal);
      }
    }
  }
}
