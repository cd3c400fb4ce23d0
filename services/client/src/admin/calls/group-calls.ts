import { groupMethods } from '@naru/rpc';
import type { TopicPartition } from '../../topic-partition.ts';
import type { AdminCallOptions } from '../admin-options.ts';
import { partsOf } from '../admin-parts.ts';
import { checkGroup } from '../admin-usage.ts';
import { applies, reads } from '../declared-call.ts';
import { type GroupLoss, requestLosses } from '../group-losses.ts';
import type {
  GroupDescription,
  GroupListing,
  GroupOffset,
  GroupOffsetChange,
  GroupOffsetOutcome,
  GroupOutcome,
  MemberOutcome,
  MemberToRemove,
  StreamsGroupDescription,
} from '../group-results.ts';
import type { Outcomes, OutcomesWithErrors } from '../outcomes.ts';

/** The calls of `Admin` for groups and their committed offsets. */
export abstract class GroupCalls {
  /** Lists the groups of all brokers, sorted by id. `states` and `types` filter the list. */
  listGroups(
    options: AdminCallOptions & {
      readonly states?: readonly string[] | undefined;
      readonly types?: readonly string[] | undefined;
    } = {},
  ): Promise<GroupListing[]> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.run(reads('listGroups', 'states', 'types'), options, (limit) => groupAdmin.list(options, limit));
  }

  /** Describes groups in the order of the ids. A group that does not exist has an `error`. */
  describeGroups(groupIds: readonly string[], options: AdminCallOptions = {}): OutcomesWithErrors<GroupDescription> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.each(reads('describeGroups'), options, (limit) => groupAdmin.describe(groupIds, limit));
  }

  /**
   * Describes streams groups with their topologies and tasks, in the order of the ids. An id that is not a streams
   * group has an `error`.
   */
  describeStreamsGroups(
    groupIds: readonly string[],
    options: AdminCallOptions = {},
  ): OutcomesWithErrors<StreamsGroupDescription> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.each(reads('describeStreamsGroups'), options, (limit) => groupAdmin.describeStreams(groupIds, limit));
  }

  /**
   * Returns a group's committed offsets for `partitions`, in that order. Without `partitions`, returns all committed
   * offsets.
   */
  listGroupOffsets(
    groupId: string,
    options: AdminCallOptions & { readonly partitions?: readonly TopicPartition[] | undefined } = {},
  ): Promise<GroupOffset[]> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.run(reads('listGroupOffsets', 'partitions'), options, (limit) =>
      groupAdmin.listOffsets(groupId, options, limit),
    );
  }

  /**
   * Commits offsets for a group, and creates the group if it does not exist. Fails while the group has members, because
   * the members would continue from their own positions.
   */
  alterGroupOffsets(
    groupId: string,
    offsets: readonly GroupOffsetChange[],
    options: AdminCallOptions = {},
  ): Outcomes<GroupOffsetOutcome> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.each(applies('alterGroupOffsets'), options, (limit) =>
      groupAdmin.alterOffsets(groupId, offsets, limit),
    );
  }

  /**
   * Deletes committed offsets of topics that no member of the group is subscribed to. It also succeeds for a partition
   * that has no offset or does not exist, as after the deletion of its topic.
   */
  deleteGroupOffsets(
    groupId: string,
    partitions: readonly TopicPartition[],
    options: AdminCallOptions = {},
  ): Outcomes<GroupOffsetOutcome> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.each(applies('deleteGroupOffsets'), options, (limit) =>
      groupAdmin.deleteOffsets(groupId, partitions, limit),
    );
  }

  /** Returns the partitions in which a group of any type has lost records or discarded jobs. It needs gRPC. */
  listGroupLosses(groupId: string, options: AdminCallOptions = {}): Promise<GroupLoss[]> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.run(reads('listGroupLosses'), options, async (limit) => {
      checkGroup("listGroupLosses('billing')", groupId);
      return requestLosses(groupAdmin, groupMethods.listGroupLosses, groupId, limit);
    });
  }

  /** Acknowledges the losses of a group, which ends their conditions and alerts. Returns the cleared losses. */
  clearGroupLosses(groupId: string, options: AdminCallOptions = {}): Promise<GroupLoss[]> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.run(applies('clearGroupLosses'), options, async (limit) => {
      checkGroup("clearGroupLosses('billing')", groupId);
      return requestLosses(groupAdmin, groupMethods.clearGroupLosses, groupId, limit);
    });
  }

  /** Deletes groups that have no members, and their committed offsets. */
  deleteGroups(groupIds: readonly string[], options: AdminCallOptions = {}): Outcomes<GroupOutcome> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.each(applies('deleteGroups'), options, (limit) => groupAdmin.delete(groupIds, limit));
  }

  /**
   * Removes members from a group, such as static members that will not return. Without `members`, removes all members.
   */
  removeMembersFromConsumerGroup(
    groupId: string,
    members?: readonly MemberToRemove[],
    options: AdminCallOptions = {},
  ): Outcomes<MemberOutcome> {
    const { calls, groupAdmin } = partsOf(this);
    return calls.each(applies('removeMembersFromConsumerGroup'), options, (limit) =>
      groupAdmin.removeMembers(groupId, members, options, limit),
    );
  }

  // ---- The names of Java's Admin

  /** Lists consumer groups, including groups that have only committed offsets. */
  async listConsumerGroups(options: Parameters<GroupCalls['listGroups']>[0] = {}): Promise<GroupListing[]> {
    const groups = await this.listGroups(options);
    return groups.filter(({ protocolType }) => protocolType === 'consumer' || protocolType === '');
  }

  /** An alias of `describeGroups`, as in Java's Admin. */
  describeConsumerGroups(
    groupIds: readonly string[],
    options?: AdminCallOptions,
  ): OutcomesWithErrors<GroupDescription> {
    return this.describeGroups(groupIds, options);
  }

  /** An alias of `listGroupOffsets`, as in Java's Admin. */
  listConsumerGroupOffsets(
    groupId: string,
    options?: Parameters<GroupCalls['listGroupOffsets']>[1],
  ): Promise<GroupOffset[]> {
    return this.listGroupOffsets(groupId, options);
  }

  /** An alias of `alterGroupOffsets`, as in Java's Admin. */
  alterConsumerGroupOffsets(
    groupId: string,
    offsets: readonly GroupOffsetChange[],
    options?: AdminCallOptions,
  ): OutcomesWithErrors<GroupOffsetOutcome> {
    return this.alterGroupOffsets(groupId, offsets, options);
  }

  /** An alias of `deleteGroupOffsets`, as in Java's Admin. */
  deleteConsumerGroupOffsets(
    groupId: string,
    partitions: readonly TopicPartition[],
    options?: AdminCallOptions,
  ): Outcomes<GroupOffsetOutcome> {
    return this.deleteGroupOffsets(groupId, partitions, options);
  }

  /** An alias of `deleteGroups`, as in Java's Admin. */
  deleteConsumerGroups(groupIds: readonly string[], options?: AdminCallOptions): Outcomes<GroupOutcome> {
    return this.deleteGroups(groupIds, options);
  }
}
