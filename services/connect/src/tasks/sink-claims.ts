import { CommitFailedError, type Consumer, RebalanceInProgressError, type TopicPartition } from '@naru/client';
import { randomUuid } from '@naru/runtime';
import { RetriableError } from '../api/errors.ts';
import type { Claim, Grant, KeyedTask } from '../api/keyed-sink.ts';
import { partitionKey } from '../api/partition-key.ts';
import type { TopicOffset } from '../api/record.ts';
import type { TaskScope } from './task.ts';

/** Commits offsets to prove that the group still counts on this member. Otherwise, the next poll revokes them. */
export async function confirmMembership(
  consumer: Consumer,
  offsets: readonly TopicOffset[],
  options?: { readonly timeoutMs: number },
): Promise<void> {
  await consumer.commitSync(offsets, options).catch((cause) => {
    if (!(cause instanceof CommitFailedError || cause instanceof RebalanceInProgressError)) throw cause;
    throw new RetriableError('the group has not confirmed that this task still has its partitions', { cause });
  });
}

/** An unbroken series of commits. It is stored in their metadata, which any other writer of offsets replaces. */
interface Lineage {
  readonly id: string;
  /** The repair at whose start the sink began to read, or 0. Such a copy has no rows from before that repair. */
  readonly firstRepairId: number;
}

export interface Outcome extends TopicOffset {
  /** Undefined if the target stores no offsets. */
  readonly grant: Grant | undefined;
  /** The last repair that the copy has applied or did not need. */
  readonly repairId: number;
}

/**
 * Makes a task the owner of partitions in its target. After a crash, the target's offset is ahead of the group's and
 * counts. After an operator has reset the group's offset, it is ahead too, but must not count. Lineages tell the two
 * cases apart.
 */
export class SinkClaims {
  readonly #scope: TaskScope;
  readonly #consumer: Consumer;
  readonly #lineages = new Map<string, Lineage>();

  constructor(scope: TaskScope, consumer: Consumer) {
    this.#scope = scope;
    this.#consumer = consumer;
  }

  /** Returns where each partition continues. */
  async claim(task: KeyedTask, positions: readonly Omit<Claim, 'lineage'>[]): Promise<Outcome[]> {
    const committed = await this.#consumer.committed(positions);
    const claims = positions.map((position, i): Claim & { readonly isNew: boolean } => {
      const { offset, metadata } = committed[i]!;
      const [, id, repairId, at] = /^connect:([\w-]+):(\d+):(\d+)$/.exec(metadata) ?? [];
      // A task starts before the committed offset only if the topic was truncated.
      const isTruncated = position.offset < (offset ?? 0n) && !this.#lineages.has(partitionKey(position));
      const isNew = id === undefined || at !== String(offset) || isTruncated;
      const repair = isNew && !offset ? position.repair : undefined;
      const lineage = isNew
        ? { id: this.#newId(), firstRepairId: repair?.id ?? 0 }
        : { id, firstRepairId: Number(repairId) };
      this.#lineages.set(partitionKey(position), lineage);
      return { ...position, lineage: lineage.id, isNew };
    });
    // A task that was replaced must not void the stored offsets with a lineage of its own.
    const begun = claims.filter(({ isNew }) => isNew);
    if (begun.length > 0) await confirmMembership(this.#consumer, this.stamp(begun));
    const grants = await task.claim?.(claims);
    const outcomes = claims.map((claim, i): Outcome => {
      const [key, grant] = [partitionKey(claim), grants?.[i]];
      const { firstRepairId } = this.#lineages.get(key)!;
      // An offset that the target has stored earlier is outdated by writes that do not advance it.
      if (grant === undefined) this.#lineages.set(key, { id: this.#newId(), firstRepairId });
      const { topic, partition, repair } = claim;
      const next = grant?.offset ?? claim.offset;
      const start = repair?.id === firstRepairId ? BigInt(repair.start[partition] ?? 0) : 0n;
      return {
        topic,
        partition,
        offset: next < start ? start : next,
        grant,
        repairId: grant?.repairId ?? firstRepairId,
      };
    });
    // A successor can only come after this commit, so its claim replaces the one above.
    await confirmMembership(this.#consumer, this.stamp(outcomes));
    return outcomes;
  }

  /** Confirms the membership within a write. A deleted topic has no successor, and no retry can commit its offsets. */
  async confirm(offsets: readonly TopicOffset[]): Promise<void> {
    const timeoutMs = this.#scope.environment.settings['offset.flush.timeout.ms'];
    await confirmMembership(this.#consumer, offsets, { timeoutMs }).catch(async (error) => {
      const deleted = error.cause instanceof CommitFailedError ? error.cause.topic : undefined;
      const others = offsets.filter(({ topic }) => topic !== deleted);
      if (others.length === offsets.length) throw error;
      if (others.length > 0) await this.confirm(others);
    });
  }

  /** Adds the lineages to the offsets of a commit. */
  stamp(offsets: readonly TopicOffset[]): (TopicOffset & { readonly metadata: string })[] {
    return offsets.map(({ topic, partition, offset }) => {
      const lineage = this.#lineages.get(partitionKey({ topic, partition }));
      return {
        topic,
        partition,
        offset,
        metadata: lineage ? `connect:${lineage.id}:${lineage.firstRepairId}:${offset}` : '',
      };
    });
  }

  forget(partition: TopicPartition): void {
    this.#lineages.delete(partitionKey(partition));
  }

  #newId(): string {
    return randomUuid(this.#scope.environment.runtime.random);
  }
}
