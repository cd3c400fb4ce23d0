import type { Consumer, TopicPartition } from '@naru/client';
import { partitionKey } from '../api/partition-key.ts';
import type { TopicOffset } from '../api/record.ts';
import type { WaitingPartition } from './task.ts';

/** Compares what a sink has received with the consumer's progress, which records what is finished. */
export class SinkProgress {
  /** The end of the last `put` of each partition. */
  readonly ends = new Map<string, TopicOffset>();
  readonly #consumer: Consumer;
  /** How far the sinks that have failed since the last advance had received each partition. */
  readonly #failedEnds = new Map<string, bigint>();
  /** The last result of `waiting`. */
  #places = new Set<string>();

  constructor(consumer: Consumer) {
    this.#consumer = consumer;
  }

  /** Whether the sink has accepted records that no `flush` has confirmed. */
  get hasUnconfirmed(): boolean {
    for (const end of this.ends.values())
      if ((this.#consumer.progressOf(end)?.toCommit?.offset ?? -1n) < end.offset) return true;
    return false;
  }

  /** Whether any polled record is unfinished. */
  get hasUnfinished(): boolean {
    return this.finished().some((one) => one.offset < this.#consumer.progressOf(one)!.next.offset);
  }

  /** Returns whether the sink that has failed has accepted records that none of its failed predecessors had. */
  noteFailure(): boolean {
    const further = [...this.ends].filter(([key, end]) => end.offset > (this.#failedEnds.get(key) ?? -1n));
    for (const [key, end] of further) this.#failedEnds.set(key, end.offset);
    return further.length > 0;
  }

  forgetFailures(): void {
    this.#failedEnds.clear();
  }

  /** Returns how far the assigned partitions are finished. Those without a position do not delay the others. */
  finished(selects: (partition: TopicPartition) => boolean = () => true): TopicOffset[] {
    return this.#consumer.assignment().flatMap((one) => {
      const mark = selects(one) ? this.#consumer.progressOf(one)?.toCommit : undefined;
      return mark === undefined ? [] : { ...one, offset: mark.offset };
    });
  }

  /** Returns the first record that precedes a delivered one, which shows that its topic was replaced. */
  firstRewound(records: readonly TopicOffset[]): TopicOffset | undefined {
    return records.find((record, index) => {
      const previous = index > 0 ? records[index - 1] : undefined;
      if (previous?.partition === record.partition && previous.topic === record.topic) return false;
      return record.offset < (this.ends.get(partitionKey(record))?.offset ?? 0n);
    });
  }

  /**
   * Returns the partitions that the sink holds, and those whose records the consumer does not return. Only a poll that
   * has come up empty tells the latter from partitions that wait for their turn.
   */
  waiting(wasIdle: boolean): WaitingPartition[] {
    const waiting = this.finished().flatMap((one) => {
      const place = `${one.topic}-${one.partition} at offset ${one.offset}`;
      const isHeld = one.offset < (this.ends.get(partitionKey(one))?.offset ?? 0n);
      const isUnread = one.offset < this.#consumer.currentEnds(one).highWatermark;
      return isHeld || (isUnread && (wasIdle || this.#places.has(place))) ? { place, isHeld } : [];
    });
    this.#places = new Set(waiting.map(({ place }) => place));
    return waiting;
  }
}
