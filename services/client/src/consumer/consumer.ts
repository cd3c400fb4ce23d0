import type { Cluster } from '../cluster/cluster.ts';
import type { PartitionInfo } from '../cluster/metadata.ts';
import type { ConsumerConfig } from '../config.ts';
import { IllegalStateError, type KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkOptions, checkPartitions, checkTopic } from '../usage.ts';
import { AssignedPartitions } from './assigned-partitions.ts';
import { checkTopics } from './checked-arguments.ts';
import { groupHostOf } from './consumer-host.ts';
import { ConsumerLifecycle, closeTimeoutMs } from './consumer-lifecycle.ts';
import type {
  BatchesOptions,
  CommitCallback,
  CommitOptions,
  ConsumerCloseOptions,
  ConsumerParts,
  OffsetAtTime,
  PartitionLag,
  PartitionOffset,
  PollOptions,
} from './consumer-options.ts';
import { ConsumerPositions } from './consumer-positions.ts';
import type { ConsumerBatch, ConsumerRecord } from './consumer-record.ts';
import type { DecodingPollOptions } from './decode-limits.ts';
import type { DeserializationCounters } from './deserialization.ts';
import { Fetcher } from './fetcher.ts';
import type { ApplicationMember } from './groups/application-member.ts';
import type { CommittedOffset, OffsetToCommit } from './groups/committed-offset.ts';
import { ConsumerGroup } from './groups/consumer-group.ts';
import type { ConsumerHealth, MemberIdentity, RebalanceListener } from './groups/group-host.ts';
import { RecordDelivery } from './record-delivery.ts';
import type { ExactlyOnceOptions, RecordHandler, RunOptions, TransactionalHandler } from './record-runner.ts';

/**
 * Reads records, either of the partitions that its group assigns (`subscribe`) or of given partitions (`assign`).
 * Connects at the first call that needs the cluster. Concurrent polls are not allowed: a second `poll` throws
 * `IllegalStateError` while one is waiting.
 *
 * The path of a record: a `Fetcher` keeps fetches open at the leaders; the bytes of an answer wait in the partition's
 * buffer; `poll` decodes them batch by batch into records and moves the position.
 *
 * A record counts as processed when the application asks for more records after receiving it. Automatic commits include
 * only processed records.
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

  /** @internal Created by `Client.consumer`. */
  constructor(cluster: Cluster, config: ConsumerConfig, parts: ConsumerParts<K, V>) {
    this.#cluster = cluster;
    this.#config = config;
    this.#parts = parts;
    const group = (): ConsumerGroup | undefined => this.#group;
    const fetcher = new Fetcher<K, V>(cluster, config, {
      deserializers: parts.deserializers,
      partitions: () => this.#partitions.values(),
      onArrival: () => this.#delivery.polling.wake(),
    });
    this.#partitions = new AssignedPartitions(cluster, {
      begin: (state, reason) => fetcher.begin(state, reason),
      firstUnprocessed: (topic, partition) => this.#delivery.firstUnprocessed(topic, partition),
      drop: (topic, partition) => {
        this.#delivery.dropUndelivered(topic, partition);
        this.#delivery.runs.forget(topic, partition);
      },
      loadCommitted: () => this.#group?.loadCommitted(),
      onChange: () => fetcher.wake(),
    });
    this.#lifecycle = new ConsumerLifecycle(cluster, config, {
      group,
      stopDelivery: () => this.#delivery.stop(),
      loopFinished: () => this.#delivery.progress.finished(),
      stopFetching: () => fetcher.close(),
    });
    const shared = { cluster, config, lifecycle: this.#lifecycle, partitions: this.#partitions, fetcher, group };
    this.#delivery = new RecordDelivery({ ...shared, deadLetterTo: parts.deadLetterTo });
    this.#positions = new ConsumerPositions({ ...shared, delivery: this.#delivery });
    if (config['group.id'] === '') return;
    const host = groupHostOf(config, this.#partitions, this.#delivery);
    this.#group = new ConsumerGroup(cluster, config, host, parts.assignors);
  }

  /**
   * Joins the group `group.id`, which shares the partitions of these topics, or of all topics that match the pattern,
   * among its members. Replaces an earlier subscription. Takes effect with the next poll or iteration. Throws
   * `IllegalStateError` while partitions are assigned with `assign`.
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
   * Joins a classic group again. The group rebalances if this member is the leader or the user data of its assignor has
   * changed. With `group.protocol=consumer` only a heartbeat is sent. Does nothing without a subscription.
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
    if (this.#group?.isSubscribed) await this.#group.unsubscribe(closeTimeoutMs);
    this.#partitions.replace([], false);
    this.#partitions.forgetPaused();
  }

  /**
   * Assigns these partitions, without group management. Replaces the earlier assignment. Partitions that stay keep
   * their position. Added ones start at the group's committed offset if there is a `group.id`, otherwise where
   * `auto.offset.reset` says, unless `seek` is called first.
   */
  assign(partitions: readonly TopicPartition[]): void {
    this.#lifecycle.checkOpen();
    if (this.#group?.isSubscribed) throw new IllegalStateError('the group assigns the partitions; unsubscribe first');
    this.#partitions.replace(partitions, this.#group !== undefined);
  }

  /** Returns the assigned partitions. */
  assignment(): TopicPartition[] {
    return this.#partitions.list();
  }

  /** Returns the subscribed topics; for a pattern, the topics that match it now. */
  subscription(): readonly string[] {
    return this.#group?.subscription ?? [];
  }

  /** Returns the member's current identity in its group. */
  groupMetadata(): MemberIdentity & { readonly groupId: string } {
    return { groupId: this.#config['group.id'], ...this.#needGroup('groupMetadata').identity };
  }

  /**
   * Sets the position: the next record is the one at `offset`, or the first one after it. Records that were fetched
   * ahead are discarded.
   */
  seek(partition: TopicPartition, offset: bigint | number): void {
    this.#positions.seek(partition, offset);
  }

  /**
   * Moves to the first record of these partitions; without partitions, or with an empty list, of all assigned ones. The
   * offset is looked up when it is needed.
   */
  seekToBeginning(partitions: readonly TopicPartition[] = []): void {
    this.#positions.reset('seekToBeginning', partitions, 'earliest');
  }

  /**
   * Moves to the end of these partitions, so that the next record is one that is written from now on; without
   * partitions, or with an empty list, of all assigned ones.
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
   * Stops returning records of these partitions; without an argument, of all assigned ones. Records that were fetched
   * already are kept. Partitions stay paused when a rebalance leaves them with this consumer.
   */
  pause(partitions: readonly TopicPartition[] = this.assignment()): void {
    this.#positions.pause(partitions);
  }

  /** Resumes these partitions; without an argument, all assigned ones. */
  resume(partitions: readonly TopicPartition[] = this.assignment()): void {
    this.#positions.resume(partitions);
  }

  /** Returns the paused partitions. */
  paused(): TopicPartition[] {
    const paused = [...this.#partitions.values()].filter((state) => state.isPaused);
    return paused.map(({ topic, partition }) => ({ topic, partition }));
  }

  /**
   * Commits these offsets, or the positions of all assigned partitions, which include all records returned so far.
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
    this.#delivery.progress.finish();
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
    done.then(
      () => callback?.(undefined, offsets),
      (error: KafkaError) => {
        if (callback === undefined) this.#cluster.logger.warn({ err: error }, 'commit failed');
        else callback(error, offsets);
      },
    );
  }

  /** Returns the group's committed offsets of these partitions, in their order. */
  async committed(partitions: readonly TopicPartition[], options: CommitOptions = {}): Promise<CommittedOffset[]> {
    this.#lifecycle.checkInGroup();
    const group = this.#needGroup('committed');
    checkPartitions('committed', partitions);
    checkOptions('committed', options);
    const timeoutMs = options.timeoutMs ?? this.#config['default.api.timeout.ms'];
    return group.committed(partitions, this.#cluster.nowMs() + timeoutMs);
  }

  /**
   * Returns up to `max.poll.records` records, in order within each partition. Waits up to `timeoutMs` milliseconds for
   * the first one, then returns an empty array. Rebalances happen during this call, and a slow rebalance listener
   * extends it. Throws the error of a partition after all records before it were returned (`OffsetOutOfRangeError`,
   * `NoOffsetForPartitionError`, `RecordDeserializationError`, …), errors that end the group membership, `WakeupError`
   * or the signal's reason.
   */
  poll(timeoutMs: number, options: DecodingPollOptions = {}): Promise<ConsumerRecord<K, V>[]> {
    return this.#delivery.poll(timeoutMs, options);
  }

  /**
   * Iterates over the records until the consumer is closed. Leaving the loop loses no record: the next iteration or
   * poll continues with the next one.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<ConsumerRecord<K, V>> {
    return this.records();
  }

  /** Iterates over the records like the consumer itself, and accepts an `AbortSignal`. */
  records(options: PollOptions = {}): AsyncIterableIterator<ConsumerRecord<K, V>> {
    return this.#delivery.records(options);
  }

  /** Iterates over batches of records, each of one partition, until the consumer is closed. */
  batches(options: BatchesOptions = {}): AsyncGenerator<ConsumerBatch<K, V>, void, undefined> {
    this.#lifecycle.checkOpen();
    return this.#delivery.batches(options, (offsets) => this.commitSync(offsets));
  }

  /**
   * Calls the handler for every record, and commits its results and the offset of the record in one transaction of the
   * producer. So results are written exactly once for readers with `read_committed`, whatever fails. A transaction
   * contains the records of about 100 ms. It is repeated after errors that pass; the handler may get a record again
   * then. Needs `enable.auto.commit=false`.
   */
  run<PK, PV>(options: ExactlyOnceOptions<PK, PV>, handler: TransactionalHandler<K, V, PK, PV>): Promise<void>;
  /**
   * Calls the handler for every record, up to `concurrency` at once, until the signal aborts or the consumer is closed.
   * Order is kept within a partition or a key. A record is processed when its handler has resolved. With
   * `enable.auto.commit` the offsets of processed records are committed, at the latest when `run` ends. Throws a
   * handler's error when no attempts are left and there is no `deadLetter`, and the errors of `poll`.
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

  /** Numbers of records that could not be deserialized and did not end the poll. */
  get counters(): Readonly<DeserializationCounters> {
    return this.#parts.deserializers.counters;
  }

  /** Returns the state of the consumer and its group membership, for health checks. */
  health(): ConsumerHealth {
    if (this.#group !== undefined) return this.#group.health();
    const assignedPartitions = this.#partitions.size;
    const notAMember = { memberId: '', generation: -1, coordinator: -1, sinceHeartbeatMs: undefined, error: undefined };
    const { reason } = this.#cluster.problems;
    return {
      status: this.#lifecycle.isClosed ? 'closed' : 'idle',
      assignedPartitions,
      sincePollMs: 0,
      reason,
      ...notAMember,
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

  /** Returns the topic's partitions with their leaders. Throws `UnknownTopicOrPartitionError` or `TimeoutError`. */
  async partitionsFor(topic: string): Promise<readonly PartitionInfo[]> {
    checkTopic('partitionsFor', topic);
    return (await this.#cluster.metadata.topic(topic, this.#apiDeadline())).partitions;
  }

  /**
   * Ends a waiting poll and all loops over this consumer. With `enable.auto.commit`, the offsets of processed records
   * are committed. Without it, a loop may first finish and commit its current records, for up to 5 s. Then the
   * rebalance listener is called, and the consumer leaves the group and closes its connections. The records of the last
   * poll do not count as processed, because an error may be the reason for closing: call `commitSync()` first if they
   * are.
   */
  async close(options: ConsumerCloseOptions = {}): Promise<void> {
    checkOptions('close', options);
    return this.#lifecycle.close(options.timeoutMs);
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
