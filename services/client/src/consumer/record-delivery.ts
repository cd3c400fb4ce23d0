import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerConfig } from '../config.ts';
import type { AssignedPartitions, UnprocessedRecord } from './assigned-partitions.ts';
import { BufferedRecords } from './buffered-records.ts';
import { checkPollTimeout } from './checked-arguments.ts';
import type { ConsumerLifecycle } from './consumer-lifecycle.ts';
import type { BatchesOptions, ConsumerParts, PollOptions } from './consumer-options.ts';
import type { ConsumerRecord, PolledBatch } from './consumer-record.ts';
import { type DecodingPollOptions, withinLimits } from './decode-limits.ts';
import { DeliveryGate } from './delivery-gate.ts';
import type { Fetcher } from './fetcher.ts';
import type { OffsetToCommit } from './groups/committed-offset.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import { HandlerRuns } from './handler-runs.ts';
import { LoopProgress } from './loop-progress.ts';
import type { PartitionState } from './partition-state.ts';
import { iterationPollMs, PollLoop } from './poll-loop.ts';
import { RecordIterator } from './record-iterator.ts';

export interface DeliveryParts<K, V> extends Pick<ConsumerParts<K, V>, 'deadLetterTo'> {
  readonly cluster: Cluster;
  readonly config: ConsumerConfig;
  readonly lifecycle: ConsumerLifecycle;
  readonly partitions: AssignedPartitions<K, V>;
  readonly fetcher: Fetcher<K, V>;
  readonly group: () => ConsumerGroup | undefined;
}

/**
 * Delivers fetched records to the application through polls, iterations or handlers, and tracks which of the delivered
 * records have been processed.
 */
export class RecordDelivery<K, V> {
  readonly polling: PollLoop<K, V>;
  readonly runs: HandlerRuns<K, V>;
  readonly progress = new LoopProgress();
  readonly #lifecycle: ConsumerLifecycle;
  readonly #partitions: AssignedPartitions<K, V>;
  readonly #gate: DeliveryGate<K, V>;
  readonly #maxPollRecords: number;
  #iterator: RecordIterator<K, V> | undefined;

  constructor({ cluster, config, lifecycle, partitions, fetcher, group, deadLetterTo }: DeliveryParts<K, V>) {
    this.#lifecycle = lifecycle;
    this.#partitions = partitions;
    this.#maxPollRecords = config['max.poll.records'];
    const isClosed = (): boolean => lifecycle.isClosed;
    const gate = new DeliveryGate<K, V>({
      find: (topic, partition) => partitions.find(topic, partition),
      isLeaving: (partition) => group()?.isLeaving(partition) ?? false,
      isClosed,
      checkSession: () => group()?.checkSession(),
    });
    this.#gate = gate;
    const onDecoded = (): void => this.polling.wakeSoon();
    const buffered = new BufferedRecords({ readable: partitions.activity.readable, gate, onDecoded });
    const name = { clientId: config['client.id'], groupId: config['group.id'] };
    const checkOpen = (): void => lifecycle.checkOpen();
    this.polling = new PollLoop({ cluster, name, partitions, buffered, fetcher, group, checkOpen });
    const { polling, progress } = this;
    const parts = { cluster, config, partitions, polling, gate, group, progress, isClosed, deadLetterTo };
    this.runs = new HandlerRuns(parts);
  }

  async poll(timeoutMs: number, options: DecodingPollOptions): Promise<ConsumerRecord<K, V>[]> {
    checkPollTimeout(timeoutMs);
    this.endIteration();
    const request = { timeoutMs, max: this.#maxPollRecords, signal: options.signal };
    if (options.decodeLimits === undefined) return this.polling.poll(request);
    return withinLimits(options.decodeLimits, (budget) => this.polling.poll({ ...request, budget }));
  }

  records({ signal }: PollOptions): AsyncIterableIterator<ConsumerRecord<K, V>> {
    this.#lifecycle.checkOpen();
    this.endIteration();
    const max = this.#maxPollRecords;
    const iterator = new RecordIterator<K, V>({
      poll: (request) => this.polling.poll({ ...request, timeoutMs: iterationPollMs, max, signal }),
      gate: this.#gate,
      signal,
      beforeRecord: () => this.polling.beforeRecord(),
      isClosed: () => this.#lifecycle.isClosed,
      progress: this.progress,
    });
    // While another poll is waiting, this iteration can only fail, and must not displace the one that is running.
    if (!this.polling.isPolling) this.#iterator = iterator;
    return iterator;
  }

  async *batches(
    options: BatchesOptions,
    commitSync: (offsets: readonly OffsetToCommit[]) => Promise<void>,
  ): AsyncGenerator<PolledBatch<K, V>, void, undefined> {
    const max = options.maxRecords ?? this.#maxPollRecords;
    const skipping = (): PartitionState<K, V> | undefined =>
      options.includeEmpty ? this.#gate.skipping(this.#partitions.values())[0] : undefined;
    const isEnough = (): boolean => skipping() !== undefined;
    const request = { timeoutMs: iterationPollMs, max, signal: options.signal, partitionsMax: 1, isEnough };
    for (let isContinued = false; ; ) {
      this.endIteration();
      let batch: PolledBatch<K, V> | undefined;
      let isCurrent = (): boolean => true;
      const onRecords = (records: ConsumerRecord<K, V>[]): void => {
        const state = this.#partitions.get(records[0] as ConsumerRecord<K, V>);
        const { generation } = state;
        batch = batchOf(state, records, commitSync);
        isCurrent = () => state.generation === generation;
      };
      try {
        await this.polling.poll({ ...request, isContinued, onRecords });
      } catch (error) {
        if (this.#lifecycle.isClosed) return;
        throw error;
      }
      const skipped = batch === undefined ? skipping() : undefined;
      if (skipped !== undefined) batch = batchOf(skipped, [], commitSync);
      isContinued = true;
      if (batch === undefined || !isCurrent()) continue;
      if (!this.#gate.admits(batch)) {
        this.#gate.putBack(batch.records);
        continue;
      }
      isContinued = false;
      if (options.includeEmpty) this.#partitions.get(batch).onTaken(Number(batch.nextOffset().offset));
      this.progress.isWorking = true;
      try {
        yield batch;
      } finally {
        this.progress.finish();
      }
    }
  }

  /** Called before the application reads in another way, which continues with the iteration's next record. */
  endIteration(): void {
    if (this.polling.isPolling) return;
    this.#iterator?.end();
    this.#iterator = undefined;
  }

  /** Ends the waiting poll, because the consumer is closing. */
  stop(): void {
    this.polling.wake();
    this.markProcessed();
  }

  /** Brings the processed offsets up to date. Iterations and runs also make progress between two polls. */
  markProcessed(): void {
    const iterator = this.#iterator;
    if (iterator === undefined && !this.runs.isActive) return;
    // It is unknown whether the loop body has finished the last record.
    this.#partitions.markAllProcessed(
      (topic, partition) => iterator?.firstUnprocessed(topic, partition) ?? this.firstUnprocessed(topic, partition),
    );
  }

  /** Discards the records of a partition that were polled but not yet delivered, because its position has changed. */
  dropUndelivered(topic: string, partition: number): void {
    this.#iterator?.drop(topic, partition);
    this.runs.drop(topic, partition);
  }

  onCommitted(offsets: readonly OffsetToCommit[]): void {
    this.#iterator?.onCommitted(offsets);
  }

  /** Returns the first record that was taken from the partition's buffer but has not been processed. */
  firstUnprocessed(topic: string, partition: number): UnprocessedRecord | undefined {
    const open = this.#iterator?.firstUndelivered(topic, partition) ?? this.runs.firstUnprocessed(topic, partition);
    if (open === undefined) return undefined;
    // With `orderBy: 'key'`, a record that was put back can precede a record whose handler is running.
    const putBack = this.#partitions.find(topic, partition)?.decoded[0];
    return putBack !== undefined && putBack.offset < open.offset ? putBack : open;
  }
}

function batchOf<K, V>(
  state: PartitionState<K, V>,
  records: readonly ConsumerRecord<K, V>[],
  commitSync: (offsets: readonly OffsetToCommit[]) => Promise<void>,
): PolledBatch<K, V> {
  const { topic, partition, position, positionEpoch, former } = state;
  const nextOffset = (): ReturnType<PolledBatch['nextOffset']> => {
    const isRewound = state.isAssigned && state.former === former && state.hasPosition && state.position < position;
    if (isRewound) return { topic, partition, offset: BigInt(state.position), leaderEpoch: state.positionEpoch };
    return { topic, partition, offset: BigInt(position), leaderEpoch: positionEpoch };
  };
  const highWatermark = BigInt(state.highWatermark);
  return { topic, partition, records, highWatermark, nextOffset, commit: () => commitSync([nextOffset()]) };
}
