import type { ConsumerRecord, TopicPartition } from '@naru/client';
import { partitionKey } from '../api/partition-key.ts';
import type { TopicOffset } from '../api/record.ts';
import { FinalError } from './task.ts';

/** Returns the offset after the last record of each partition. */
export function endsOf(records: readonly TopicOffset[]): TopicOffset[] {
  const lasts = records.filter(
    ({ topic, partition }, i) => records[i + 1]?.partition !== partition || records[i + 1]?.topic !== topic,
  );
  const ends = new Map(lasts.map((last) => [partitionKey(last), last]));
  return Array.from(ends.values(), ({ topic, partition, offset }) => ({ topic, partition, offset: offset + 1n }));
}

/** A record of the sink stands for everything that its partition has delivered. */
function isOffset(entry: unknown): boolean {
  const { topic, partition, offset, origin } = Object(entry);
  return typeof topic === 'string' && partition >= 0 && (offset >= 0 || origin !== undefined);
}

/** Tracks how far a sink has received each partition, until that offset is committed. */
export class SinkOffsets {
  readonly #delivered = new Map<string, TopicOffset>();
  readonly #committed = new Map<string, bigint>();
  readonly #received = new Map<string, bigint>();

  /** Returns the first record that precedes a delivered one, which happens if its topic was created again. */
  firstRewound(records: readonly ConsumerRecord[]): ConsumerRecord | undefined {
    return records.find((record, index) => {
      const previous = index === 0 ? undefined : records[index - 1];
      if (previous?.partition === record.partition && previous.topic === record.topic) return false;
      return record.offset < (this.#received.get(partitionKey(record)) ?? 0n);
    });
  }

  /** The ends of the partitions that have delivered records which are not committed. */
  get uncommitted(): TopicOffset[] {
    return [...this.#delivered.values()];
  }

  /** Marks the records before these offsets as delivered. */
  advance(ends: readonly TopicOffset[]): void {
    for (const end of ends) {
      this.set(end);
      this.#received.set(partitionKey(end), end.offset);
    }
  }

  set(next: TopicOffset): void {
    this.#delivered.set(partitionKey(next), next);
  }

  /** Returns the offsets to commit. Those that a sink has `flushed` count only as far as it has received records. */
  toCommit(flushed: unknown): TopicOffset[] {
    // Each restart would write the same records again.
    if (flushed !== undefined && !(Array.isArray(flushed) && flushed.every(isOffset)))
      throw new FinalError('flush must return nothing, or an array of { topic, partition, offset }; correct the sink');
    return ((flushed as TopicOffset[] | undefined) ?? this.uncommitted).flatMap((wanted) => {
      const delivered = this.#delivered.get(partitionKey(wanted));
      if (delivered === undefined) return [];
      const offset = wanted.offset < delivered.offset ? BigInt(wanted.offset) : delivered.offset;
      return offset === this.#committed.get(partitionKey(wanted)) ? [] : [{ ...delivered, offset }];
    });
  }

  onCommitted(offsets: readonly TopicOffset[]): void {
    for (const committed of offsets) {
      const key = partitionKey(committed);
      this.#committed.set(key, committed.offset);
      if (this.#delivered.get(key)?.offset === committed.offset) this.#delivered.delete(key);
    }
  }

  forget(partitions: readonly TopicPartition[]): void {
    for (const key of partitions.map(partitionKey)) {
      this.#delivered.delete(key);
      this.#committed.delete(key);
      this.#received.delete(key);
    }
  }
}
