import type { TopicPartition } from '../topic-partition.ts';
import type { ConsumerRecord } from './consumer-record.ts';
import type { PartitionState } from './partition-state.ts';

export interface DeliveryGateParts<K, V> {
  readonly find: (topic: string, partition: number) => PartitionState<K, V> | undefined;
  /** Whether the partition is being revoked, is lost, or belongs to a topic that is no longer subscribed to. */
  readonly isLeaving: (partition: TopicPartition) => boolean;
  readonly isClosed: () => boolean;
  /** Detects an expired session. After a handler has blocked the event loop, the next one would precede the timers. */
  readonly checkSession: () => void;
}

/**
 * Decides whether the records of a partition may reach the application. Every way to read passes this gate immediately
 * before the application receives a record. A loop or a run that finds the gate closed puts its queued records of that
 * partition back, so that they are neither lost nor committed.
 */
export class DeliveryGate<K, V> {
  readonly #parts: DeliveryGateParts<K, V>;
  /** Consecutive records usually belong to one partition, and a lookup would allocate a key for each of them. */
  #last: PartitionState<K, V> | undefined;

  constructor(parts: DeliveryGateParts<K, V>) {
    this.#parts = parts;
  }

  /** Whether the consumer keeps the partition. Otherwise, its records and errors are left to its next owner. */
  isOwned(state: PartitionState<K, V>): boolean {
    return !this.#parts.isClosed() && !this.#parts.isLeaving(state);
  }

  isOpen(state: PartitionState<K, V>): boolean {
    return !state.isPaused && this.isOwned(state);
  }

  admits({ topic, partition }: TopicPartition): boolean {
    this.#parts.checkSession();
    const last = this.#last;
    const isSame = last?.partition === partition && last.topic === topic && last.isAssigned;
    if (!isSame) this.#last = this.#parts.find(topic, partition);
    return this.#last !== undefined && this.isOpen(this.#last);
  }

  /** Returns the partitions that are open and have moved over offsets without records for the application. */
  skipping(states: Iterable<PartitionState<K, V>>): PartitionState<K, V>[] {
    return [...states].filter((state) => state.hasSkipped && this.isOpen(state));
  }

  /** Returns records to the buffers of their partitions. */
  putBack(records: readonly ConsumerRecord<K, V>[]): void {
    for (let from = 0, to = 0; from < records.length; from = to) {
      const { topic, partition } = records[from] as ConsumerRecord<K, V>;
      while (records[to]?.partition === partition && records[to]?.topic === topic) to++;
      this.#parts.find(topic, partition)?.putBack(records.slice(from, to));
    }
  }
}
