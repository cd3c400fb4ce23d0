import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerConfig } from '../config.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type { AssignedPartitions, UnprocessedRecord } from './assigned-partitions.ts';
import { BufferedRecords } from './buffered-records.ts';
import { checkPollTimeout } from './checked-arguments.ts';
import type { ConsumerLifecycle } from './consumer-lifecycle.ts';
import type { BatchesOptions, ConsumerParts, PollOptions } from './consumer-options.ts';
import type { ConsumerBatch, ConsumerRecord } from './consumer-record.ts';
import { type DecodingPollOptions, withinLimits } from './decode-limits.ts';
import type { Fetcher } from './fetcher.ts';
import type { OffsetToCommit } from './groups/committed-offset.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import { HandlerRuns } from './handler-runs.ts';
import { LoopProgress } from './loop-progress.ts';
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
  readonly #group: () => ConsumerGroup | undefined;
  readonly #maxPollRecords: number;
  #iterator: RecordIterator<K, V> | undefined;

  constructor({ cluster, config, lifecycle, partitions, fetcher, group, deadLetterTo }: DeliveryParts<K, V>) {
    this.#lifecycle = lifecycle;
    this.#partitions = partitions;
    this.#group = group;
    this.#maxPollRecords = config['max.poll.records'];
    // The records of a partition that is being revoked are left to its next owner.
    const isRevoking = (state: TopicPartition): boolean => group()?.isRevoking(state) ?? false;
    const buffered = new BufferedRecords(() => [...partitions.values()].filter((state) => !isRevoking(state)));
    const name = { clientId: config['client.id'], groupId: config['group.id'] };
    const checkOpen = (): void => lifecycle.checkOpen();
    this.polling = new PollLoop({ cluster, name, partitions, buffered, fetcher, group, checkOpen });
    const { polling, progress } = this;
    const isClosed = (): boolean => lifecycle.isClosed;
    this.runs = new HandlerRuns({ cluster, config, partitions, polling, group, progress, isClosed, deadLetterTo });
  }

  async poll(timeoutMs: number, options: DecodingPollOptions): Promise<ConsumerRecord<K, V>[]> {
    checkPollTimeout(timeoutMs);
    if (this.#iterator !== undefined) {
      // The application left an iteration before its last record. The delivered records count as processed, and a
      // rebalance may revoke the remaining records.
      const group = this.#group();
      if (group?.needsPoll) await this.polling.serveGroup(group);
      this.#partitions.markProcessed();
      const undelivered = this.#iterator.takeUndelivered();
      this.#iterator = undefined;
      if (undelivered.length > 0) {
        group?.onActive();
        return undelivered;
      }
    }
    const request = { timeoutMs, max: this.#maxPollRecords, signal: options.signal };
    if (options.decodeLimits === undefined) return this.polling.poll(request);
    return withinLimits(options.decodeLimits, (budget) => this.polling.poll({ ...request, budget }));
  }

  records(options: PollOptions): AsyncIterableIterator<ConsumerRecord<K, V>> {
    this.#lifecycle.checkOpen();
    const left = this.#iterator?.takeUndelivered() ?? [];
    const max = this.#maxPollRecords;
    const poll = (): Promise<ConsumerRecord<K, V>[]> =>
      this.polling.poll({ timeoutMs: iterationPollMs, max, signal: options.signal });
    this.#iterator = new RecordIterator(
      {
        poll,
        beforeRecord: () => this.polling.beforeRecord(),
        isClosed: () => this.#lifecycle.isClosed,
        progress: this.progress,
      },
      left,
    );
    return this.#iterator;
  }

  async *batches(
    options: BatchesOptions,
    commitSync: (offsets: readonly OffsetToCommit[]) => Promise<void>,
  ): AsyncGenerator<ConsumerBatch<K, V>, void, undefined> {
    const max = options.maxRecords ?? this.#maxPollRecords;
    const request = { timeoutMs: iterationPollMs, max, signal: options.signal, partitionsMax: 1 };
    for (;;) {
      const records = await this.polling.poll(request).catch((error: unknown) => {
        if (this.#lifecycle.isClosed) return undefined;
        throw error;
      });
      if (records === undefined) return;
      const last = records.at(-1);
      if (last === undefined) continue;
      const { topic, partition, offset, leaderEpoch } = last;
      const highWatermark = this.#partitions.find(topic, partition)?.highWatermark ?? -1;
      const commit = (): Promise<void> => commitSync([{ topic, partition, offset: offset + 1n, leaderEpoch }]);
      this.progress.isWorking = true;
      try {
        yield { topic, partition, records, highWatermark: BigInt(highWatermark), commit };
      } finally {
        this.progress.finish();
      }
    }
  }

  /** Ends the waiting poll, because the consumer is closing. */
  stop(): void {
    this.polling.wake();
    const iterator = this.#iterator;
    // When the application leaves a loop, it is unknown whether the loop body finished the last record.
    if (iterator !== undefined)
      this.#partitions.markProcessed((topic, partition) => iterator.firstUnprocessed(topic, partition));
  }

  /** Discards the records of a partition that an iteration has polled but not yet delivered. */
  dropUndelivered(topic: string, partition: number): void {
    this.#iterator?.drop(topic, partition);
  }

  onCommitted(offsets: readonly OffsetToCommit[]): void {
    this.#iterator?.onCommitted(offsets);
  }

  /** Returns the first record that was taken from the partition's buffer but has not been processed. */
  firstUnprocessed(topic: string, partition: number): UnprocessedRecord | undefined {
    return this.#iterator?.firstUndelivered(topic, partition) ?? this.runs.firstUnprocessed(topic, partition);
  }
}
