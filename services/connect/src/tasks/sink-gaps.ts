import type { Consumer, TopicPartition } from '@naru/client';
import { partitionKey } from '../api/partition-key.ts';
import type { TopicOffset } from '../api/record.ts';
import type { Outcome } from './sink-claims.ts';
import type { SinkRepairs } from './sink-repairs.ts';

/**
 * Notices the records that a copy never receives. The consumer also passes offsets that compaction or a transaction has
 * left without a record, so a gap is a loss only if the log now starts within it.
 */
export class SinkGaps {
  readonly #consumer: Consumer;
  readonly #repairs: SinkRepairs;
  readonly #startsAtBeginning: boolean;
  /** The next offset that the copy needs of each partition. It is null if `auto.offset.reset` chooses a later start. */
  readonly #needed = new Map<string, bigint | null>();

  constructor(consumer: Consumer, repairs: SinkRepairs, startsAtBeginning: boolean) {
    this.#consumer = consumer;
    this.#repairs = repairs;
    this.#startsAtBeginning = startsAtBeginning;
  }

  /** Returns the positions that follow a gap. */
  async among<T extends TopicOffset>(positions: readonly T[]): Promise<T[]> {
    await this.#load(positions);
    return positions.filter((one) => one.offset > (this.#needed.get(partitionKey(one)) ?? 0n));
  }

  /** Moves positions to the start of their gaps. A claim stores its offset, which must not hide a loss. */
  async before<T extends TopicOffset>(positions: readonly T[]): Promise<T[]> {
    const later = new Set(await this.among(positions));
    return positions.map((one) =>
      later.has(one) ? { ...one, offset: this.#needed.get(partitionKey(one)) ?? one.offset } : one,
    );
  }

  async onClaimed(outcomes: readonly Outcome[]): Promise<void> {
    for (const one of outcomes) {
      const start = this.#repairs.of(one)?.start[one.partition] ?? 0;
      if (this.#needed.get(partitionKey(one)) === null && one.offset > start)
        await this.#repairs.warn(one.topic, {
          id: 'late-start',
          message: `the copy lacks the earlier records of ${one.topic}, which auto.offset.reset has skipped`,
        });
    }
    this.reach(outcomes);
  }

  /** Warns of the losses before these positions. It must precede the write that passes them. */
  async check(positions: readonly TopicOffset[]): Promise<void> {
    const later = await this.among(positions);
    for (const { topic } of later.length > 0 ? await this.among(await this.#consumer.beginningOffsets(later)) : [])
      await this.#repairs.warnOfExpired(topic);
  }

  reach(offsets: readonly TopicOffset[]): void {
    for (const next of offsets) this.#needed.set(partitionKey(next), next.offset);
  }

  forget(partition: TopicPartition): void {
    this.#needed.delete(partitionKey(partition));
  }

  async #load(partitions: readonly TopicPartition[]): Promise<void> {
    const unknown = partitions.filter((one) => !this.#needed.has(partitionKey(one)));
    for (const one of unknown.length > 0 ? await this.#consumer.committed(unknown) : [])
      this.#needed.set(partitionKey(one), one.offset ?? (this.#startsAtBeginning ? 0n : null));
  }
}
