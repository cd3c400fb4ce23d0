import { errorCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { sleep, within } from '@naru/runtime';
import type { Cluster } from '../../cluster/cluster.ts';
import type { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import { type CommittedOffset, type OffsetToCommit, wireOffset } from '../../committed-offset.ts';
import type { ConsumerConfig } from '../../config.ts';
import { channels } from '../../diagnostics/channels.ts';
import {
  CommitFailedError,
  IllegalStateError,
  type KafkaError,
  RebalanceInProgressError,
  RetriableError,
  TimeoutError,
} from '../../errors.ts';
import { errorFromCode } from '../../errors-from-wire.ts';
import { partitionKey, type TopicPartition } from '../../topic-partition.ts';
import type { MemberIdentity } from './group-host.ts';

export interface OffsetCommitsParts {
  readonly link: CoordinatorLink;
  readonly identity: () => MemberIdentity;
  /** An object that identifies an uninterrupted ownership of the partition; undefined when it is not assigned. */
  readonly holding: (partition: TopicPartition) => object | undefined;
  /** Called when a response contains a membership-related error. */
  readonly onGroupError: (code: number, identity: MemberIdentity) => void;
  /** The id of the topic from which an assigned partition is read. */
  readonly topicIdOf: (partition: TopicPartition) => string | undefined;
  readonly isStreamsGroup?: () => boolean;
  readonly signal: AbortSignal;
}

/** The membership and the owned partitions at the time of the call. */
interface CommitContext {
  readonly identity: MemberIdentity;
  readonly holdings: readonly (object | undefined)[];
  /** Throws if the offsets must not be committed any more. */
  readonly check: () => void;
}

/**
 * The maximum number of pending commits. A caller that commits faster than the coordinator responds must receive an
 * error.
 */
const waitingCommitsMax = 10_000;

/**
 * Commits and fetches a group's offsets. Commits are sent sequentially in the order of the calls, so that an earlier
 * commit never overwrites a later commit, even when it is retried. Each commit carries the membership at the time of
 * the call. If the group has rebalanced since then, the commit fails instead of overwriting the offsets of the
 * partition's new owner (row 49).
 */
export class OffsetCommits {
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #parts: OffsetCommitsParts;
  #lastCommit: Promise<void> = Promise.resolve();
  #waitingCount = 0;

  constructor(cluster: Cluster, config: ConsumerConfig, parts: OffsetCommitsParts) {
    this.#cluster = cluster;
    this.#config = config;
    this.#parts = parts;
  }

  /**
   * Retries until `deadlineMs` (monotonic). Throws `CommitFailedError` (the partitions belong to other members),
   * `RebalanceInProgressError` (poll, then commit again), `FencedInstanceIdError`, `TimeoutError`, or the broker's
   * error for a partition. If `ready` rejects, the commit fails with its error.
   */
  async commit(
    offsets: readonly OffsetToCommit[],
    deadlineMs: number,
    check = (): void => {},
    ready?: Promise<void>,
  ): Promise<void> {
    const request = offsets.map((one) => ({ ...wireOffset(one), topicId: this.#parts.topicIdOf(one) }));
    if (request.length === 0) return this.#lastCommit;
    if (this.#waitingCount >= waitingCommitsMax) {
      throw new IllegalStateError(`${waitingCommitsMax} commits are already pending`);
    }
    const context = { identity: this.#parts.identity(), holdings: offsets.map(this.#parts.holding), check };
    const sinceMs = this.#cluster.runtime.clock.wallMs();
    const earlier = this.#lastCommit;
    const turn = this.#waitingCount++ === 0 ? earlier : this.#waitFor(earlier, deadlineMs);
    const done = (ready === undefined ? turn : Promise.all([turn, ready])).then(() =>
      this.#commitUntil(request, context, deadlineMs),
    );
    const onSettled = (error?: unknown): void => {
      this.#waitingCount--;
      if (!channels.commit.hasSubscribers || typeof error === 'symbol') return;
      const { 'client.id': clientId, 'group.id': groupId } = this.#config;
      channels.commit.publish({ clientId, groupId, offsets, sinceMs, error });
    };
    this.#lastCommit = done.then(() => onSettled(), onSettled).then(() => earlier);
    return done;
  }

  /** An earlier commit can have a later deadline. */
  async #waitFor(earlier: Promise<void>, deadlineMs: number): Promise<void> {
    const leftMs = Math.max(0, deadlineMs - this.#cluster.nowMs());
    if (
      await within(
        this.#cluster,
        leftMs,
        earlier.then(() => true),
      )
    )
      return;
    throw new TimeoutError('the offsets were not committed in time: an earlier commit is still pending');
  }

  get isIdle(): boolean {
    return this.#waitingCount === 0;
  }

  /** Resolves when all commits requested so far have completed. */
  settled(): Promise<void> {
    return this.#lastCommit;
  }

  /** Returns the committed offsets in the order of the partitions. Retries until `deadlineMs`. */
  async fetch(partitions: readonly TopicPartition[], deadlineMs: number): Promise<CommittedOffset[]> {
    for (let attempt = 1; ; attempt++) {
      const identity = this.#parts.identity();
      try {
        return await this.#fetchOnce(partitions, identity, deadlineMs);
      } catch (cause) {
        const error = cause as KafkaError;
        const pauseMs = this.#cluster.retryPauseMs(attempt, error);
        if (!error.retriable || this.#cluster.nowMs() + pauseMs >= deadlineMs) throw error;
        await sleep(this.#cluster.runtime.timers, pauseMs, this.#parts.signal);
      }
    }
  }

  async #commitUntil(offsets: groups.CommittedOffset[], context: CommitContext, deadlineMs: number): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      context.check();
      const identity = this.#currentIdentity(context, offsets);
      try {
        return await this.#commitOnce(offsets, identity, deadlineMs);
      } catch (cause) {
        const error = cause as KafkaError;
        const pauseMs = this.#cluster.retryPauseMs(attempt, error);
        if (!error.retriable || error instanceof CommitFailedError) throw error;
        if (this.#cluster.nowMs() + pauseMs >= deadlineMs) {
          throw new TimeoutError(`the offsets were not committed in time: ${error.message}`, { cause: error });
        }
        await sleep(this.#cluster.runtime.timers, pauseMs, this.#parts.signal);
      }
    }
  }

  /**
   * Returns the identity to commit with, or throws if the commit is outdated:
   * - The member was removed since, even if it has joined again. A follower that joins again with an unchanged
   *   subscription gets its former generation; it has restarted at the committed offsets, and this commit would move
   *   them.
   * - The generation has changed. With KIP-848 a member's epoch changes while it keeps its partitions: then the commit
   *   uses the current epoch.
   * - A partition was revoked and assigned again: another member may have processed records meanwhile.
   */
  #currentIdentity(
    { identity: original, holdings }: CommitContext,
    offsets: readonly TopicPartition[],
  ): MemberIdentity {
    const current = this.#parts.identity();
    const isSame = current.memberId === original.memberId && current.life === original.life;
    if (original.memberId !== '' && (current.generation < 0 || !isSame)) throw commitFailed();
    if (current.generation === original.generation) return original;
    const hasEpochs = this.#config['group.protocol'] === 'consumer' || this.#parts.isStreamsGroup?.();
    if (!hasEpochs || original.memberId === '') throw rebalancing();
    const isHeld = offsets.every((offset, index) => {
      const holding = this.#parts.holding(offset);
      return holding !== undefined && holding === holdings[index];
    });
    if (!isHeld) throw commitFailed();
    return current;
  }

  async #commitOnce(offsets: groups.CommittedOffset[], identity: MemberIdentity, deadlineMs: number): Promise<void> {
    const { memberId, groupInstanceId, generation } = identity;
    const groupId = this.#config['group.id'];
    const request = { groupId, generationId: generation, memberId, groupInstanceId, offsets };
    const response = await this.#parts.link.call(groupMethods.offsetCommit, request, this.#callOptions(deadlineMs));
    this.#checkGroup(response, identity);
    for (const { topic, partition, errorCode } of response.offsets) {
      if (errorCode === 0) continue;
      if (errorCode === errorCodes.UNKNOWN_TOPIC_ID) {
        this.#cluster.metadata.requestRefresh();
        const message = `the offset of ${topic}-${partition} was not committed: it was read from a topic that was deleted`;
        throw new CommitFailedError(message, { topic, partition, code: errorCode });
      }
      const error = errorFromCode(errorCode, '', { topic, partition });
      // Retrying does not help when the partition does not exist.
      if (errorCode !== errorCodes.UNKNOWN_TOPIC_OR_PARTITION) throw error;
      throw new CommitFailedError(error.message, { topic, partition, code: errorCode });
    }
  }

  async #fetchOnce(
    partitions: readonly TopicPartition[],
    identity: MemberIdentity,
    deadlineMs: number,
  ): Promise<CommittedOffset[]> {
    const request = {
      groupId: this.#config['group.id'],
      memberId: identity.generation < 0 ? '' : identity.memberId,
      generationId: identity.generation,
      partitions: partitions.map(({ topic, partition }) => ({ topic, partition })),
      allPartitions: false,
      // Stable offsets are required at every isolation level, because the records before an offset in an open
      // transaction have already been processed (KIP-447).
      requireStable: true,
    };
    const response = await this.#parts.link.call(groupMethods.offsetFetch, request, this.#callOptions(deadlineMs));
    this.#checkGroup(response, identity);
    const found = new Map(response.offsets.map((offset) => [partitionKey(offset.topic, offset.partition), offset]));
    return partitions.map(({ topic, partition }) => {
      const offset = found.get(partitionKey(topic, partition));
      if (offset !== undefined && offset.errorCode !== 0)
        throw errorFromCode(offset.errorCode, '', { topic, partition });
      return committedOffset({ topic, partition }, offset);
    });
  }

  #checkGroup(response: { readonly errorCode: number; readonly errorMessage: string }, identity: MemberIdentity): void {
    if (response.errorCode === 0) return;
    this.#parts.onGroupError(response.errorCode, identity);
    switch (response.errorCode) {
      case errorCodes.REBALANCE_IN_PROGRESS:
        throw rebalancing();
      case errorCodes.STALE_MEMBER_EPOCH:
        // A heartbeat response will deliver the new epoch.
        throw new RetriableError("the member's epoch has changed", { code: response.errorCode });
      case errorCodes.ILLEGAL_GENERATION: {
        const { generation, life } = this.#parts.identity();
        throw generation >= 0 && life === identity.life ? rebalancing() : commitFailed(response.errorCode);
      }
      case errorCodes.UNKNOWN_MEMBER_ID:
        throw commitFailed(response.errorCode);
      default:
        throw errorFromCode(response.errorCode, response.errorMessage);
    }
  }

  #callOptions(deadlineMs: number): { timeoutMs: number; signal: AbortSignal } {
    const leftMs = deadlineMs - this.#cluster.nowMs();
    return {
      timeoutMs: Math.max(1, Math.min(leftMs, this.#cluster.config['request.timeout.ms'])),
      signal: this.#parts.signal,
    };
  }
}

function commitFailed(code?: number): KafkaError {
  const message = 'the partitions belong to other members of the group now; the offsets were not committed';
  return new CommitFailedError(message, { code });
}

function rebalancing(): KafkaError {
  return new RebalanceInProgressError(
    'the group is rebalancing; the offsets were not committed: poll, then commit again',
  );
}

function committedOffset(partition: TopicPartition, found: groups.FetchedOffset | undefined): CommittedOffset {
  if (found === undefined || found.offset < 0) {
    return { ...partition, offset: undefined, leaderEpoch: undefined, metadata: '' };
  }
  const leaderEpoch = found.leaderEpoch < 0 ? undefined : found.leaderEpoch;
  return { ...partition, offset: BigInt(found.offset), leaderEpoch, metadata: found.metadata };
}
