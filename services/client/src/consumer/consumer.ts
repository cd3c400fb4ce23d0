import type { Compression } from '@naru/record';
import { within } from '@naru/runtime';
import { type Notifier, notifier } from '../callbacks.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { PartitionInfo } from '../cluster/metadata.ts';
import type { CommittedOffset, OffsetToCommit } from '../committed-offset.ts';
import type { ConsumerConfig } from '../config.ts';
import type { ConsumerRecord, PolledBatch } from '../consumer-record.ts';
import { IllegalStateError, type KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkOptions, checkPartitions, checkTopic } from '../usage.ts';
import { Acknowledgements } from './acknowledgements.ts';
import { AssignedPartitions } from './assigned-partitions.ts';
import { acknowledgementLimits, checkTopics } from './checked-arguments.ts';
import { groupHostOf } from './consumer-host.ts';
import { ConsumerLifecycle, closeTimeoutMs } from './consumer-lifecycle.ts';
import type {
  BatchesOptions,
  CommitCallback,
  CommitOptions,
  ConsumerCloseOptions,
  ConsumerParts,
  LoopOptions,
  OffsetAtTime,
  PartitionLag,
  PartitionOffset,
  PollOptions,
} from './consumer-options.ts';
import { ConsumerPositions } from './consumer-positions.ts';
import type { DecodingPollOptions } from './decode-limits.ts';
import type { DeserializationCounters } from './deserialization.ts';
import { Fetcher } from './fetcher.ts';
import type { ApplicationMember } from './groups/application-member.ts';
import { ConsumerGroup } from './groups/consumer-group.ts';
import type { ConsumerHealth, MemberIdentity, RebalanceListener } from './groups/group-host.ts';
import { without } from './groups/handover.ts';
import type { PartitionProgress } from './partition-progress.ts';
import { RecordDelivery } from './record-delivery.ts';
import { callingHandlerMs } from './record-runner.ts';
import type { ExactlyOnceOptions, RecordHandler, RunOptions, TransactionalHandler } from './run-options.ts';

/**
 * Reads records from the partitions that its group assigns (`subscribe`) or from explicitly assigned partitions
 * (`assign`). The consumer connects on the first call that needs the cluster. Concurrent polls are not allowed, so a
 * second `poll` throws `IllegalStateError` while the first is waiting.
 *
 * A `Fetcher` keeps fetch requests in flight at the leaders and buffers the responses by partition. `poll` decodes the
 * buffered bytes batch by batch and advances the position.
 *
 * A record counts as processed when the application requests more records after receiving it. Automatic commits include
 * only processed records. With `acknowledgementMode: 'explicit'`, only `acknowledge` marks a record as processed.
 */
export class Consumer<K = Buffer, V = Buffer> {
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #parts: ConsumerParts<K, V>;
  readonly #partitions: AssignedPartitions<K, V>;
  readonly #group: ConsumerGroup | undefined;
  readonly #lifecycle: ConsumerLifecycle;
  readonly #delivery: RecordDelivery<K, V>;
  readonly #positions: ConsumerPositions<K, V>;
  readonly #acknowledgements: Acknowledgements;
  #onOutOfRange: Parameters<Consumer['onOutOfRange']>[0] | undefined;
  readonly #notify: Notifier<KafkaError | undefined, readonly OffsetToCommit[]>;

  /** @internal Created by `Client.consumer`. */
  constructor(cluster: Cluster, config: ConsumerConfig, parts: ConsumerParts<K, V>) {
    this.#cluster = cluster;
    this.#config = config;
    this.#parts = parts;
    this.#notify = notifier(cluster.logger, () => cluster.nowMs(), 'the callback of commitAsync failed');
    const group = (): ConsumerGroup | undefined => this.#group;
    const limits = acknowledgementLimits(parts.reading, config);
    const mode = parts.reading.acknowledgementMode ?? 'implicit';
    const acknowledgements = new Acknowledgements(cluster, mode, limits, () => this.#delivery.polling.wakeSoon());
    const { lifetime } = parts;
    this.#acknowledgements = acknowledgements;
    const fetcher = new Fetcher<K, V>(cluster, config, {
      deserializers: parts.deserializers,
      partitions: () => this.#partitions,
      onArrival: () => this.#delivery.polling.wake(),
      onOutOfRange: ({ topic, partition, fetchOffset }, start) =>
        this.#onOutOfRange?.({ topic, partition, offset: BigInt(fetchOffset), logStart: BigInt(start) }),
    });
    this.#partitions = new AssignedPartitions(cluster, {
      begin: (state, reason) => fetcher.begin(state, reason),
      drop: (state) => {
        state.progress.discard();
        // The end of the close reports what remains.
        if (lifetime.phase === 'open') state.progress.forgetFrom(0n);
        this.#delivery.runs.runner?.forget(state);
      },
      loadCommitted: () => this.#group?.loadCommitted(),
      onChange: () => fetcher.wake(),
      finishing: acknowledgements,
    });
    this.#lifecycle = new ConsumerLifecycle(cluster, lifetime, {
      group,
      loopFinished: (isAfterListener) => this.#delivery.loopFinished(isAfterListener),
      handlersFinished: () => this.#delivery.runs.drain(this.assignment()),
      stopFetching: () => {
        fetcher.close();
        acknowledgements.close();
      },
    });
    lifetime.closing.addEventListener('abort', () => this.#delivery.polling.wake());
    lifetime.aborted.addEventListener('abort', () => {
      if (lifetime.phase === 'aborted')
        for (const state of this.#partitions.values()) this.#delivery.runs.runner?.forget(state);
    });
    const shared = {
      cluster,
      config,
      lifetime,
      lifecycle: this.#lifecycle,
      partitions: this.#partitions,
      fetcher,
      group,
      acknowledgements,
    };
    this.#delivery = new RecordDelivery({ ...shared, ...parts });
    this.#positions = new ConsumerPositions({ ...shared, delivery: this.#delivery });
    this.#delivery.guarded(this);
    if (config['group.id'] === '') return;
    const host = groupHostOf(config, this.#partitions, this.#delivery);
    this.#group = new ConsumerGroup(cluster, config, host, parts.sends, parts.assignors);
  }

  /**
   * Joins the group `group.id` and subscribes to these topics, or to all topics that match the pattern. The group
   * distributes the partitions among its members. The call replaces an earlier subscription, whose other topics
   * return no further records. Throws `IllegalStateError` if that would drop a topic before the first read, or while
   * partitions are assigned with `assign`.
   */
  subscribe(topics: readonly string[] | RegExp, listener?: RebalanceListener): void {
    this.#lifecycle.checkOpen();
    const group = this.#needGroup('subscribe');
    if (!group.isSubscribed && this.#partitions.size > 0) {
      throw new IllegalStateError('partitions are assigned with assign(); unsubscribe first');
    }
    checkTopics(topics);
    group.subscribe(topics, listener);
  }

  /** @internal Joins the group as a thread of a streams application. */
  subscribeAs(member: ApplicationMember, listener: RebalanceListener): void {
    this.#needGroup('subscribe').subscribeAs(member, listener);
  }

  /**
   * Rejoins a classic group. The group rebalances if this member is the leader or if the user data of its assignor has
   * changed. With `group.protocol=consumer`, only a heartbeat is sent. Has no effect without a subscription.
   */
  enforceRebalance(reason = 'the application asked for a rebalance'): void {
    this.#needGroup('enforceRebalance').enforceRebalance(reason);
  }

  /**
   * Ends the subscription and leaves the group, or clears the partitions of `assign`. With `enable.auto.commit`, the
   * offsets of processed records are committed first.
   */
  async unsubscribe(): Promise<void> {
    this.#lifecycle.checkOpen();
    if (!this.#group?.isSubscribed) return this.#replaceAssignment([]);
    try {
      // A listener that awaits this call would wait for itself.
      const mayBeListener = this.#group.isInLastListener;
      const ended = this.#group.unsubscribe(closeTimeoutMs);
      await (mayBeListener ? within(this.#cluster, callingHandlerMs, ended) : ended);
    } finally {
      this.#partitions.forgetPaused();
    }
  }

  /**
   * Assigns these partitions without group management, replacing the earlier assignment. Retained partitions keep their
   * position. Unless `seek` is called first, added partitions start at the group's committed offset if there is a
   * `group.id`, and otherwise according to `auto.offset.reset`.
   */
  assign(partitions: readonly TopicPartition[]): void {
    this.#lifecycle.checkOpen();
    if (this.#group?.isSubscribed) throw new IllegalStateError('the group assigns the partitions; unsubscribe first');
    void this.#replaceAssignment(partitions);
  }

  /** Resolves when the processed offsets of the removed partitions are committed. */
  #replaceAssignment(partitions: readonly TopicPartition[]): Promise<void> | undefined {
    const removed = without(this.assignment(), [...partitions]);
    const committed = removed.length > 0 ? this.#group?.release(removed) : undefined;
    this.#partitions.replace(partitions, this.#group !== undefined);
    if (this.#delivery.polling.isPolling) this.#group?.loadCommitted();
    return committed;
  }

  /** Returns the assigned partitions. */
  assignment(): TopicPartition[] {
    return this.#partitions.list();
  }

  /** Returns the subscribed topics. For a pattern, returns the topics that currently match it. */
  subscription(): readonly string[] {
    return this.#group?.subscription ?? [];
  }

  /** Returns the member's current identity in its group. */
  groupMetadata(): MemberIdentity & { readonly groupId: string } {
    return { groupId: this.#config['group.id'], ...this.#needGroup('groupMetadata').identity };
  }

  /**
   * Sets the position, so that the next record is the first record at or after `offset`. Prefetched records are
   * discarded.
   */
  seek(partition: TopicPartition, offset: bigint | number): void {
    this.#positions.seek(partition, offset);
  }

  /**
   * Moves to the first record of these partitions, or of all assigned partitions if the list is empty or omitted. The
   * offset is looked up lazily.
   */
  seekToBeginning(partitions: readonly TopicPartition[] = []): void {
    this.#positions.reset('seekToBeginning', partitions, 'earliest');
  }

  /**
   * Moves to the end of these partitions, or of all assigned partitions if the list is empty or omitted. The consumer
   * then reads only new records.
   */
  seekToEnd(partitions: readonly TopicPartition[] = []): void {
    this.#positions.reset('seekToEnd', partitions, 'latest');
  }

  /**
   * Returns the offset of the next record that `poll` or an iteration returns. Waits up to `default.api.timeout.ms`
   * while the position is being looked up.
   */
  position(partition: TopicPartition, options: PollOptions = {}): Promise<bigint> {
    return this.#positions.position(partition, options);
  }

  /**
   * Stops returning records from these partitions, or from all assigned partitions by default. A loop or `run`
   * receives no further record of them, and continues with the next record after `resume`. A partition remains paused
   * if the consumer retains it in a rebalance.
   */
  pause(partitions: readonly TopicPartition[] = this.assignment()): void {
    this.#positions.pause(partitions);
  }

  /** Resumes these partitions, or all assigned partitions by default. */
  resume(partitions: readonly TopicPartition[] = this.assignment()): void {
    this.#positions.resume(partitions);
  }

  /** Returns the paused partitions. */
  paused(): TopicPartition[] {
    const paused = [...this.#partitions.values()].filter((state) => state.isPaused);
    return paused.map(({ topic, partition }) => ({ topic, partition }));
  }

  /**
   * Marks records as processed, in any order. Requires the objects that the consumer has returned, which may have been
   * changed. Sends no request: the next commit includes the records. Without `acknowledgementMode: 'explicit'`, it is
   * needed only for the record or batch at which you leave a loop.
   *
   * Returns false if a record was acknowledged before, or if the consumer no longer waits for it because of a
   * revocation, a seek, a restarted loop or `close`.
   */
  acknowledge(records: ConsumerRecord<unknown, unknown> | readonly ConsumerRecord<unknown, unknown>[]): boolean {
    return this.#acknowledgements.acknowledge(records);
  }

  /** Returns whether `acknowledge` would count. A record that has waited in a queue can otherwise be skipped. */
  awaitsAcknowledgement(record: ConsumerRecord<unknown, unknown>): boolean {
    return this.#acknowledgements.awaits(record);
  }

  /**
   * Commits these offsets, or the positions of all assigned partitions, which include all records returned so far. With
   * explicit acknowledgements, each position ends at the first record that is not acknowledged.
   * Retriable errors are retried. Throws `CommitFailedError` when the partitions belong to other members,
   * `RebalanceInProgressError` when the group is rebalancing (poll, then commit again), `FencedInstanceIdError` or
   * `TimeoutError`.
   */
  async commitSync(offsets?: readonly OffsetToCommit[], options: CommitOptions = {}): Promise<void> {
    this.#lifecycle.checkInGroup();
    const group = this.#needGroup('commitSync');
    if (offsets !== undefined) checkPartitions('commitSync', offsets, ', offset: 5n');
    checkOptions('commitSync', options);
    const timeoutMs = options.timeoutMs ?? this.#config['default.api.timeout.ms'];
    await group.commit(offsets ?? this.#partitions.positions(), this.#cluster.nowMs() + timeoutMs);
    this.#delivery.reader.rest();
  }

  /**
   * Commits like `commitSync` without waiting for the result. Commits are sent in the order of the calls. Without a
   * callback, errors are only logged.
   */
  commitAsync(callback?: CommitCallback): void;
  /** Commits these offsets without waiting for the result. */
  commitAsync(offsets: readonly OffsetToCommit[], callback?: CommitCallback): void;
  commitAsync(first?: readonly OffsetToCommit[] | CommitCallback, second?: CommitCallback): void {
    this.#lifecycle.checkInGroup();
    const callback = typeof first === 'function' ? first : second;
    const offsets = typeof first === 'function' || first === undefined ? this.#partitions.positions() : first;
    checkPartitions('commitAsync', offsets, ', offset: 5n');
    const done = this.#needGroup('commitAsync').commit(offsets, this.#apiDeadline());
    const { logger } = this.#cluster;
    const report = callback ?? ((err?: KafkaError): void => err && logger.warn({ err }, 'commit failed'));
    done.then(
      () => this.#notify(report, undefined, offsets),
      (error: KafkaError) => this.#notify(report, error, offsets),
    );
  }

  /** Returns the group's committed offsets of these partitions, in their order. */
  async committed(partitions: readonly TopicPartition[], options: CommitOptions = {}): Promise<CommittedOffset[]> {
    this.#lifecycle.checkInGroup();
    const group = this.#needGroup('committed');
    checkPartitions('committed', partitions);
    checkOptions('committed', options);
    const timeoutMs = options.timeoutMs ?? this.#config['default.api.timeout.ms'];
    return group.committed(
      partitions.map(({ topic, partition }) => ({ topic, partition })),
      this.#cluster.nowMs() + timeoutMs,
    );
  }

  /**
   * Returns up to `max.poll.records` records, in order within each partition. Returns an empty array if no record
   * arrives within `timeoutMs` milliseconds. Rebalances take place during this call, and a slow rebalance listener
   * prolongs it.
   *
   * The error of a partition (`OffsetOutOfRangeError`, `NoOffsetForPartitionError`, `RecordDeserializationError`, …) is
   * thrown after all preceding records have been returned. Also throws errors that end the group membership,
   * `WakeupError`, and the signal's reason.
   */
  poll(timeoutMs: number, options: DecodingPollOptions = {}): Promise<ConsumerRecord<K, V>[]> {
    return this.#delivery.poll(timeoutMs, options);
  }

  /**
   * Iterates over the records until the consumer is closed. After `break` or an error, the next read returns the
   * unfinished record again, unless you have acknowledged or committed it. Node streams and RxJS read ahead, and are
   * refused without `acknowledgementMode: 'explicit'`.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<ConsumerRecord<K, V>> {
    return this.records();
  }

  /** Iterates over the records like the consumer itself, with options. */
  records(options: LoopOptions = {}): AsyncIterableIterator<ConsumerRecord<K, V>> {
    this.#lifecycle.checkOpen();
    return this.#delivery.records(options);
  }

  /** Iterates over batches of records until the consumer is closed. Each batch belongs to one partition. */
  batches(options: BatchesOptions = {}): AsyncGenerator<PolledBatch<K, V>, void, undefined> {
    this.#lifecycle.checkOpen();
    return this.#delivery.batches(options, (offsets) => this.commitSync(offsets));
  }

  /**
   * Calls the handler for every record, and commits the handler's output and the record's offset in one transaction of
   * the producer. Consumers with `read_committed` therefore see the output exactly once, despite any failure. A
   * transaction covers about 100 ms of processing. It is retried after transient errors, in which case the handler may
   * receive a record again. Requires `enable.auto.commit=false`.
   */
  run<PK, PV>(options: ExactlyOnceOptions<PK, PV>, handler: TransactionalHandler<K, V, PK, PV>): Promise<void>;
  /**
   * Calls the handler for every record until the signal aborts or the consumer is closed. Up to `concurrency` calls run
   * concurrently, and order is preserved within a partition or a key. A record is processed when its handler has
   * resolved. With `enable.auto.commit`, the offsets of processed records are committed no later than when `run` ends.
   * Throws the errors of `poll`, and the handler's error if no attempts remain and there is no `deadLetter`.
   */
  run(options: RunOptions<K, V>, handler: RecordHandler<K, V>): Promise<void>;
  run(
    options: RunOptions<K, V> | ExactlyOnceOptions<never, never>,
    handler: RecordHandler<K, V> | TransactionalHandler<K, V, never, never>,
  ): Promise<void> {
    return this.#delivery.runs.run(options as RunOptions<K, V>, handler as RecordHandler<K, V>);
  }

  /** Interrupts the waiting `poll`, or the next one, with a `WakeupError`. May be called at any time. */
  wakeup(): void {
    this.#delivery.polling.interrupt();
  }

  /** The numbers of records that could not be deserialized and were skipped or returned as bytes. */
  get counters(): Readonly<DeserializationCounters> {
    return this.#parts.deserializers.counters;
  }

  /** Returns the state of the consumer and its group membership, for health checks. */
  health(): ConsumerHealth {
    const health = this.#group?.health() ?? {
      status: this.#parts.lifetime.phase === 'open' ? 'idle' : 'closed',
      assignedPartitions: this.#partitions.size,
      sincePollMs: 0,
      reason: this.#cluster.problems.reason,
      ...{ memberId: '', generation: -1, coordinator: -1, sinceHeartbeatMs: undefined, error: undefined },
    };
    const reason = health.reason ?? this.#acknowledgements.reason ?? this.#delivery.runs.runner?.reason;
    return {
      ...health,
      reason,
      ...(this.#acknowledgements.isExplicit && { unacknowledgedRecords: this.#acknowledgements.count }),
    };
  }

  /** Returns the first available offset of each partition, in the order of the request. */
  beginningOffsets(partitions: readonly TopicPartition[]): Promise<PartitionOffset[]> {
    return this.#positions.beginningOffsets(partitions);
  }

  /** Returns the offset after the last readable record of each partition. */
  endOffsets(partitions: readonly TopicPartition[]): Promise<PartitionOffset[]> {
    return this.#positions.endOffsets(partitions);
  }

  /**
   * Returns for each partition the first record whose timestamp is at or after `timestamp`, in milliseconds since the
   * epoch.
   */
  offsetsForTimes(queries: readonly (TopicPartition & { readonly timestamp: number })[]): Promise<OffsetAtTime[]> {
    return this.#positions.offsetsForTimes(queries);
  }

  /** Returns the lag of each assigned partition as of its last fetch, without a request. */
  lag(): PartitionLag[] {
    return this.#positions.lag();
  }

  /** Returns the lag of one assigned partition. Throws `IllegalStateError` if it is not assigned. */
  currentLag(partition: TopicPartition): bigint | undefined {
    return this.#positions.currentLag(partition);
  }

  /** @internal Returns where this consumer must stop reading, and the high watermark. Both are -1 before a fetch. */
  currentEnds(partition: TopicPartition): { readable: number; highWatermark: number } {
    return this.#positions.currentEnds(partition);
  }

  /** Returns the topic's partitions with their leaders. Throws `UnknownTopicOrPartitionError` or `TimeoutError`. */
  async partitionsFor(topic: string): Promise<readonly PartitionInfo[]> {
    checkTopic('partitionsFor', topic);
    return (await this.#cluster.metadata.topic(topic, this.#apiDeadline())).partitions;
  }

  /**
   * Ends a waiting poll and all loops over this consumer. With `enable.auto.commit`, the offsets of processed records
   * are committed. Without it, a loop has up to 5 s to finish and commit its current records. Then the rebalance
   * listener is called, and the consumer leaves the group and closes its connections.
   *
   * The records of the last poll do not count as processed, because the application may be closing after an error. If
   * they were processed, call `commitSync()` first.
   */
  async close(options: ConsumerCloseOptions = {}): Promise<void> {
    checkOptions('close', options);
    return this.#lifecycle.close(options.timeoutMs);
  }

  /**
   * True from the call of `close`, also that of the client. A handler that catches errors should then rethrow them,
   * because the application may have closed what the handler needs.
   */
  get isClosing(): boolean {
    return this.#parts.lifetime.isClosing;
  }

  /** @internal From now on, a polled record stays unfinished until `progressOf(partition).finish` passes it. */
  finishInRanges(): void {
    this.#acknowledgements.mode = 'ranges';
  }

  /** @internal Undefined unless the partition is assigned. */
  progressOf({
    topic,
    partition,
  }: TopicPartition): Pick<PartitionProgress, 'toCommit' | 'next' | 'finish'> | undefined {
    return this.#partitions.find(topic, partition)?.progress;
  }

  /** @internal The group's offset of an assigned partition, if this consumer has loaded or committed it. */
  knownCommitted({ topic, partition }: TopicPartition): bigint | undefined {
    const committed = this.#partitions.find(topic, partition)?.committed ?? -1;
    return committed < 0 ? undefined : BigInt(committed);
  }

  /** @internal The codec of the last compressed batch that was read from an assigned partition. */
  compressionOf({ topic, partition }: TopicPartition): Compression {
    return this.#partitions.find(topic, partition)?.compression ?? 'none';
  }

  /** @internal Resolves when the body of a loop has finished its current records. */
  loopFinished(): Promise<void> {
    return this.#delivery.reader.rested();
  }

  /** @internal Counts as a poll for max.poll.interval.ms, but starts no rebalance. */
  noteActive(): void {
    this.#group?.onActive(this.#cluster.nowMs());
  }

  /** @internal Calls the listener before `auto.offset.reset` replaces a position that is outside the log. */
  onOutOfRange(listener: (position: TopicPartition & { offset: bigint; logStart: bigint }) => void): void {
    this.#onOutOfRange = listener;
  }

  /** Same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #needGroup(call: string): ConsumerGroup {
    if (this.#group === undefined) throw new IllegalStateError(`${call} needs a 'group.id'`);
    return this.#group;
  }

  #apiDeadline(): number {
    return this.#cluster.nowMs() + this.#config['default.api.timeout.ms'];
  }
}
