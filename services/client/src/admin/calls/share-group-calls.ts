import type { TopicPartition } from '../../topic-partition.ts';
import type { AdminCallOptions } from '../admin-options.ts';
import { partsOf } from '../admin-parts.ts';
import type { BlockedKeyList, ListBlockedKeysOptions } from '../blocked-key-results.ts';
import type { DeadJob, DeadJobSelection, ListDeadJobsOptions, RetriedJobs } from '../dead-job-results.ts';
import { applies, reads } from '../declared-call.ts';
import type {
  GroupOffsetOutcome,
  GroupOutcome,
  ShareGroupDescription,
  ShareGroupOffset,
  ShareTopicOutcome,
} from '../group-results.ts';
import type { Outcomes, OutcomesWithErrors } from '../outcomes.ts';

/** The calls of `Admin` for share groups. `listGroups({ types: ['Share'] })` lists these groups. */
export abstract class ShareGroupCalls {
  /** Describes share groups in the order of the ids. An id that is not a share group has an `error`. */
  describeShareGroups(
    groupIds: readonly string[],
    options: AdminCallOptions = {},
  ): OutcomesWithErrors<ShareGroupDescription> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.each(reads('describeShareGroups'), options, (limit) => groupAdmin.describeShares(groupIds, limit));
  }

  /** Returns a share group's progress in `partitions`, in that order, or else in all partitions that it has read. */
  listShareGroupOffsets(
    groupId: string,
    options: AdminCallOptions & { readonly partitions?: readonly TopicPartition[] | undefined } = {},
  ): Outcomes<ShareGroupOffset> {
    const { calls, shareOffsetAdmin } = partsOf(this);
    return calls.each(reads('listShareGroupOffsets', 'partitions'), options, (limit) =>
      shareOffsetAdmin.list(groupId, options, limit),
    );
  }

  /**
   * Sets the start offsets of a share group without members, and creates the group if it does not exist. All records
   * from these offsets onwards are delivered again, including those that were accepted.
   */
  alterShareGroupOffsets(
    groupId: string,
    offsets: readonly (TopicPartition & { readonly offset: bigint })[],
    options: AdminCallOptions = {},
  ): Outcomes<GroupOffsetOutcome> {
    const { calls, shareOffsetAdmin } = partsOf(this);
    return calls.each(applies('alterShareGroupOffsets'), options, (limit) =>
      shareOffsetAdmin.alter(groupId, offsets, limit),
    );
  }

  /** Deletes the progress in these topics of a share group without members. */
  deleteShareGroupOffsets(
    groupId: string,
    topics: readonly string[],
    options: AdminCallOptions = {},
  ): Outcomes<ShareTopicOutcome> {
    const { calls, shareOffsetAdmin } = partsOf(this);
    return calls.each(applies('deleteShareGroupOffsets'), options, (limit) =>
      shareOffsetAdmin.delete(groupId, topics, limit),
    );
  }

  /** Lists up to `limit` dead jobs of a share group, ordered by topic, partition and offset. Needs Naru's protocol. */
  listDeadJobs(groupId: string, options: ListDeadJobsOptions = {}): Promise<DeadJob[]> {
    const { calls, deadJobAdmin } = partsOf(this);
    return calls.run(reads('listDeadJobs'), options, (limit) => deadJobAdmin.list(groupId, options, limit));
  }

  /**
   * Returns the selected dead jobs, or all of them, to the queue of this group only. The group may have members. After
   * an error, each job is either in the queue or still dead, so the call can be repeated. Needs Naru's protocol.
   */
  retryDeadJobs(groupId: string, selection: DeadJobSelection = {}): Outcomes<RetriedJobs> {
    const { calls, deadJobAdmin } = partsOf(this);
    return calls.each(applies('retryDeadJobs'), selection, (limit) => deadJobAdmin.retry(groupId, selection, limit));
  }

  /**
   * Lists the keys that hold up the most jobs of an ordered share group, each with the job that blocks it. A partition
   * whose leader is not available is reported in `gaps`, and does not fail the call. Needs Naru's protocol.
   */
  listBlockedKeys(groupId: string, options: ListBlockedKeysOptions = {}): Promise<BlockedKeyList> {
    const { calls, blockedKeyAdmin } = partsOf(this);
    return calls.run(reads('listBlockedKeys'), options, (limit) => blockedKeyAdmin.list(groupId, options, limit));
  }

  /** An alias of `deleteGroups`, as in Java's Admin. */
  deleteShareGroups(groupIds: readonly string[], options: AdminCallOptions = {}): Outcomes<GroupOutcome> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.each(applies('deleteShareGroups'), options, (limit) => groupAdmin.delete(groupIds, limit));
  }
}
