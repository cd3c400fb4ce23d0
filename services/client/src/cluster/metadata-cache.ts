import type { broker } from '@naru/rpc';
import { sleep, type Timer } from '@naru/runtime';
import {
  AuthenticationError,
  AuthorizationError,
  type KafkaError,
  TimeoutError,
  UnknownTopicOrPartitionError,
} from '../errors.ts';
import { errorFromCode, errorFromRpc } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type { BrokerConnections } from './broker-connections.ts';
import { type ClusterContext, closedError } from './cluster-context.ts';
import {
  applyLeaderHint,
  applyMetadata,
  emptyImage,
  type MetadataImage,
  type PartitionInfo,
  type TopicInfo,
} from './metadata.ts';
import { MetadataSource, type OnIsolation } from './metadata-source.ts';
import { Waiters, type WaitOptions } from './waiters.ts';

/**
 * While the metadata does not change, for example because a partition has no leader, this number of refreshes uses the
 * shortest backoff before the backoff starts to grow. An election takes about a second, and writes should resume
 * immediately after it.
 */
const quickRefreshesMax = 30;

/** A refresh after this time without one has a new cause, so it starts with the shortest backoff again. */
const quietMs = 2_000;

/**
 * A broker that has suddenly become slow still responds, and its next responses are not overdue. The cluster replaces
 * it within seconds, so the first overdue response after a calm period is followed by a series of refreshes.
 */
const followUp = { calmMs: 10_000, count: 12, intervalMs: 250 } as const;

/** Metadata that may be outdated is replaced soon after the cluster has recovered. */
const outdatedAgeMsMax = 2_000;

export interface TopicOptions {
  /** Waits until the topic has at least this many partitions; default: 1. */
  readonly partitionsMin?: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * The metadata of one producer, consumer or admin. Metadata is fetched on demand, one request at a time, and is fetched
 * again when it is too old or turns out to be stale.
 */
export class MetadataCache {
  readonly #context: ClusterContext;
  readonly #connections: BrokerConnections;
  readonly source: MetadataSource;
  readonly #tracked = new Set<string>();
  readonly #waiters: Waiters;
  readonly #listeners = new Set<() => void>();
  readonly #imageListeners: (() => void)[] = [];
  #image: MetadataImage = emptyImage;
  #refreshWanted = false;
  #isRefreshing = false;
  #nextRefreshMs = 0;
  #unchangedRefreshes = 0;
  #lastError: KafkaError | undefined;
  #ageTimer: Timer | undefined;
  #suspectedMs = Number.NEGATIVE_INFINITY;

  constructor(context: ClusterContext, connections: BrokerConnections, onIsolation: OnIsolation) {
    this.source = new MetadataSource(context, connections, onIsolation);
    this.#context = context;
    this.#connections = connections;
    this.#waiters = new Waiters(context.runtime);
    // An isolated broker responds only to this request, and names the other brokers.
    connections.onRefused = () => {
      if (!this.#isRefreshing) this.requestRefresh();
    };
  }

  get image(): MetadataImage {
    return this.#image;
  }

  partition(topic: string, partition: number): PartitionInfo | undefined {
    return this.#image.topics.get(topic)?.partitions[partition];
  }

  /** Whether a broker other than this one leads the partition. */
  hasOtherLeader({ topic, partition }: TopicPartition, brokerId: number): boolean {
    const leaderId = this.partition(topic, partition)?.leaderId ?? -1;
    return leaderId >= 0 && leaderId !== brokerId;
  }

  /**
   * Whether an election has given the partition to another broker. Services that spread their clients by naming
   * arbitrary leaders have no leader epochs.
   */
  hasElectedOther(place: TopicPartition, brokerId: number): boolean {
    return this.hasOtherLeader(place, brokerId) && (this.partition(place.topic, place.partition)?.leaderEpoch ?? 0) > 0;
  }

  /**
   * Returns the reason why the partition is unavailable according to the metadata. Returns undefined if the topic is
   * unknown or the partition has a leader.
   */
  unavailableReason(topic: string, partition: number): string | undefined {
    const info = this.#image.topics.get(topic);
    if (info === undefined && !this.#image.topicErrors.has(topic)) return undefined;
    if (info?.partitions[partition] === undefined) return this.#missingTopic(topic, partition + 1).message;
    return info.partitions[partition].leaderId < 0 ? `${topic}-${partition} has no leader` : undefined;
  }

  /** Includes the topic in all later metadata requests. */
  track(topic: string): void {
    this.#tracked.add(topic);
  }

  untrack(topic: string): void {
    this.#tracked.delete(topic);
  }

  /** `listener` is called after every refresh, successful or not. Returns a function that removes it. */
  onRefresh(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Calls the listener after every metadata response, before any other code can use the new image. */
  onImage(listener: () => void): void {
    this.#imageListeners.push(listener);
  }

  /**
   * Schedules a refresh, because the metadata is stale or incomplete. All calls before the refresh share one request.
   */
  requestRefresh(): void {
    this.#refreshWanted = true;
    if (this.#isRefreshing || this.#context.isClosed) return;
    this.#isRefreshing = true;
    if (this.#context.nowMs() > this.#nextRefreshMs + quietMs) this.#unchangedRefreshes = 0;
    void this.#refreshWhileWanted();
  }

  /**
   * Reports that a broker has not responded in time. Metadata is requested from other brokers first, because this
   * broker may not respond to that request either.
   */
  suspect(brokerId: number): void {
    const nowMs = this.#context.nowMs();
    if (nowMs - this.#suspectedMs > followUp.calmMs) void this.#followUp();
    this.#suspectedMs = nowMs;
    this.#connections.suspect(brokerId);
    this.requestRefresh();
  }

  async #followUp(): Promise<void> {
    const { runtime, closing } = this.#context;
    for (let count = 0; count < followUp.count && !closing.aborted; count++) {
      await sleep(runtime.timers, followUp.intervalMs, closing).catch(() => {});
      this.requestRefresh();
    }
  }

  /** Applies the leader that a broker named in an error response (KIP-951). Returns true if the image has changed. */
  applyLeaderHint(hint: { topic: string; partition: number; leaderId: number; leaderEpoch: number }): boolean {
    const next = applyLeaderHint(this.#image, hint);
    const isNew = next !== this.#image;
    this.#image = next;
    return isNew;
  }

  /**
   * Returns the topic's metadata, waiting for it until `deadlineMs` of the monotonic clock. Fails with
   * `UnknownTopicOrPartitionError`, `InvalidTopicError`, an authorization error, or a `NetworkError` that names every
   * address that was tried.
   */
  topic(name: string, deadlineMs: number, options: TopicOptions = {}): Promise<TopicInfo> {
    this.track(name);
    const partitionsMin = Math.max(1, options.partitionsMin ?? 1);
    const known = this.#image.topics.get(name);
    if (known !== undefined && known.partitions.length >= partitionsMin) return Promise.resolve(known);
    const timeoutError = (): KafkaError => this.topicError(name, partitionsMin);
    const problem = `topic ${name}`;
    const describe = (): string | undefined => {
      // The state of the topic is unknown before the first response. A missing response is reported as a separate
      // problem.
      return this.#hasResponse(name) ? `${this.#missingTopic(name, partitionsMin).message}; waiting for it` : undefined;
    };
    const cached = this.#image;
    const check = (): TopicInfo | undefined => {
      // The permission may have been granted since an earlier call was refused.
      if (this.#image === cached && this.#denial(name) !== undefined) return undefined;
      const found = this.#checkTopic(name, partitionsMin);
      if (found === undefined) this.#context.problems.report(problem, describe);
      return found;
    };
    const found = this.#waitUntil(check, { deadlineMs, timeoutError, signal: options.signal });
    return found.finally(() => this.#context.problems.clear(problem));
  }

  /** Explains why `topic` has not resolved yet. */
  topicError(name: string, partitionsMin = 1): KafkaError {
    if (this.#lastError !== undefined) return this.#lastError;
    if (this.#hasResponse(name)) return this.#denial(name) ?? this.#missingTopic(name, partitionsMin);
    const message = `no broker has returned the metadata of topic ${name} in time`;
    return new TimeoutError(message, { topic: name, outcome: 'definite' });
  }

  #hasResponse(name: string): boolean {
    return this.#image.topicErrors.has(name) || this.#image.topics.has(name);
  }

  /** Resolves after the next refresh, successful or not. Fails at the deadline or when the client is closed. */
  nextRefresh(deadlineMs: number, signal?: AbortSignal): Promise<void> {
    let isFirst = true;
    const check = (): true | undefined => {
      if (!isFirst) return true;
      isFirst = false;
      return undefined;
    };
    const timeoutError = (): KafkaError => this.#lastError ?? new TimeoutError('no metadata was received in time');
    return this.#waitUntil(check, { deadlineMs, timeoutError, signal }).then(() => undefined);
  }

  /** Fetches metadata from any broker and updates the image. */
  async fetch(request: broker.MetadataRequest, deadlineMs?: number): Promise<broker.MetadataResponse> {
    const response = await this.source.fetch(request, deadlineMs);
    this.#apply(response);
    return response;
  }

  /** Same as `fetch`, retried until the deadline. */
  async fetchWithRetries(request: broker.MetadataRequest, deadlineMs: number): Promise<broker.MetadataResponse> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.fetch(request, deadlineMs);
      } catch (cause) {
        const error = errorFromRpc(cause);
        const pauseMs = this.#context.retryPauseMs(attempt);
        if (this.#context.isClosed || !error.retriable || this.#context.nowMs() + pauseMs >= deadlineMs) throw error;
        await sleep(this.#context.runtime.timers, pauseMs, this.#context.closing);
      }
    }
  }

  /** Fails the callers that are waiting for metadata. */
  close(): void {
    this.#ageTimer?.cancel();
    this.#waiters.failAll(closedError);
  }

  async #refreshWhileWanted(): Promise<void> {
    while (this.#refreshWanted && !this.#context.isClosed) {
      try {
        const pauseMs = this.#nextRefreshMs - this.#context.nowMs();
        if (pauseMs > 0) await sleep(this.#context.runtime.timers, pauseMs, this.#context.closing);
        this.#refreshWanted = false;
        this.#apply(await this.source.fetch({ topics: [...this.#tracked], allTopics: false }, undefined, true));
        this.#lastError = undefined;
      } catch (error) {
        if (this.#context.isClosed) return;
        this.#unchangedRefreshes++;
        this.#lastError = errorFromRpc(error);
        this.#context.logger.debug({ err: error }, 'could not refresh metadata');
      }
      this.#nextRefreshMs = this.#context.nowMs() + this.#refreshSpacingMs();
      this.#waiters.settle();
      for (const listener of [...this.#listeners]) listener();
      if (this.#waiters.size > 0) this.#refreshWanted = true;
    }
    // The flag is cleared in the same turn as the last check of the loop. A caller that has just received its result
    // may request the next refresh before a promise could report the end of the loop.
    this.#isRefreshing = false;
  }

  #refreshSpacingMs(): number {
    return this.#context.retryPauseMs(Math.max(1, this.#unchangedRefreshes - quickRefreshesMax));
  }

  #apply(response: broker.MetadataResponse): void {
    const before = this.#image;
    const next = applyMetadata(before, response);
    const isSame = response.topics.every(({ name }) => {
      const [old, topic] = [before.topics.get(name), next.topics.get(name)];
      if (topic === undefined) return true;
      return (
        old?.topicId === topic.topicId &&
        old.partitions.length === topic.partitions.length &&
        // Older brokers of Apache Kafka report no leader epochs.
        topic.partitions.every(
          (p, i) =>
            p.leaderEpoch === old.partitions[i]?.leaderEpoch &&
            (p.leaderEpoch >= 0 || p.leaderId === old.partitions[i]?.leaderId),
        )
      );
    });
    this.#unchangedRefreshes = isSame ? this.#unchangedRefreshes + 1 : 0;
    this.#image = next;
    for (const listener of this.#imageListeners) listener();
    this.#connections.closeUnused();
    this.#context.names.resolveAhead();
    this.#ageTimer?.cancel();
    if (this.#context.isClosed) return;
    const maxAgeMs = Math.min(
      this.#context.config['metadata.max.age.ms'],
      response.mayBeOutdated ? outdatedAgeMsMax : Infinity,
    );
    this.#ageTimer = this.#context.runtime.timers.after(maxAgeMs, () => this.requestRefresh());
  }

  #checkTopic(name: string, partitionsMin: number): TopicInfo | undefined {
    const topic = this.#image.topics.get(name);
    if (topic !== undefined && topic.partitions.length >= partitionsMin) return topic;
    const code = this.#image.topicErrors.get(name);
    if (code === undefined) return undefined;
    const error = errorFromCode(code, '', { topic: name });
    if (!error.retriable) throw error;
    return undefined;
  }

  #denial(name: string): KafkaError | undefined {
    const code = this.#image.topicErrors.get(name);
    const error = code === undefined ? undefined : errorFromCode(code, '', { topic: name });
    return error instanceof AuthorizationError ? error : undefined;
  }

  #missingTopic(name: string, partitionsMin: number): KafkaError {
    const count = this.#image.topics.get(name)?.partitions.length;
    if (count !== undefined) {
      const message = `topic ${name} has ${count} partitions, there is no partition ${partitionsMin - 1}`;
      return new UnknownTopicOrPartitionError(message, { topic: name, partition: partitionsMin - 1 });
    }
    return new UnknownTopicOrPartitionError(`topic ${name} does not exist`, { topic: name });
  }

  #waitUntil<T>(check: () => T | undefined, options: WaitOptions): Promise<T> {
    if (this.#context.isClosed) return Promise.reject(closedError());
    let isFirst = true;
    const found = this.#waiters.waitUntil(() => {
      const result = check();
      // A retry does not fix a certificate or a password. An error from before this call is ignored.
      if (result === undefined && !isFirst && this.#lastError instanceof AuthenticationError) throw this.#lastError;
      isFirst = false;
      return result;
    }, options);
    if (this.#waiters.size > 0) this.requestRefresh();
    return found;
  }
}
