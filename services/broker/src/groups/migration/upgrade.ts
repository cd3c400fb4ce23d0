import { type Assignment, consumerProtocolType, decodeAssignment, ProtocolError } from '@naru/kafka-protocol';
import type { ClassicGroup } from '../classic/classic-group.ts';
import { type Member, metadataFor } from '../classic/member.ts';
import type { ConsumerGroupRecord } from '../records/group-record.ts';
import { metadataOf, subscriptionOf } from '../server-assigned/classic-members.ts';
import {
  type CurrentAssignment,
  currentRecord,
  memberRecord,
  memberStates,
  targetRecord,
} from '../server-assigned/group-state.ts';
import type { ServerAssignedGroupSettings } from '../server-assigned/group-types.ts';
import { difference, noPartitions, type PartitionSet, partitionsById } from '../server-assigned/partition-set.ts';
import { outdatedHash } from '../server-assigned/target-assignment.ts';
import type { TopicCatalog } from '../server-assigned/topic-catalog.ts';

export type Upgrade =
  | { readonly ok: true; readonly records: readonly ConsumerGroupRecord[] }
  /**
   * GROUP_ID_NOT_FOUND means that the group cannot be upgraded, as in Kafka. COORDINATOR_LOAD_IN_PROGRESS means that
   * the group is rebalancing and the client should retry.
   */
  | {
      readonly ok: false;
      readonly error: 'GROUP_ID_NOT_FOUND' | 'COORDINATOR_LOAD_IN_PROGRESS';
      readonly reason: string;
    };

/** One member with the partitions that it may hold. */
interface Holder {
  readonly member: Readonly<Member>;
  readonly metadata: ReturnType<typeof metadataOf>;
  readonly assigned: PartitionSet;
  /**
   * The partitions that the member reported as owned when it joined this generation, and the generation in which it
   * received them.
   */
  readonly claimed: PartitionSet;
  readonly claimedGeneration: number;
}

/**
 * Converts a non-empty classic group to a server-assigned group (KIP-848). The generation becomes the epoch of the
 * group, of its target assignment and of every member, so that commits and heartbeats of this generation remain valid.
 * The caller writes these records in one batch with the classic group's tombstone and the new member's changes, so that
 * a coordinator failure leaves exactly one type of group.
 *
 * Only a stable group can be upgraded, because only then is it known which partitions its members may hold. These are
 * their assigned partitions, and the partitions that a cooperative member carried into this generation and is about to
 * revoke (G1):
 * 1. Member a holds p and joins generation 5, which does not assign p to it (KIP-429: generation 6 assigns p to another
 *    member).
 * 2. The group is upgraded before member a has learned of this.
 * 3. If p were treated as free, the new member would read it concurrently with member a.
 */
export function upgrade(group: ClassicGroup, settings: ServerAssignedGroupSettings, catalog: TopicCatalog): Upgrade {
  const notAllowed = reasonNotAllowed(group, settings);
  if (notAllowed !== undefined) return { ok: false, error: 'GROUP_ID_NOT_FOUND', reason: notAllowed };
  if (group.state !== 'Stable') {
    const reason = `group ${group.id} is rebalancing; it changes its protocol when it is stable`;
    return { ok: false, error: 'COORDINATOR_LOAD_IN_PROGRESS', reason };
  }
  const holders: Holder[] = [];
  for (const member of group.members) {
    const holder = holderOf(member, group.protocol ?? '', catalog);
    if (typeof holder === 'string') {
      return { ok: false, error: 'GROUP_ID_NOT_FOUND', reason: `group ${group.id} cannot be upgraded: ${holder}` };
    }
    holders.push(holder);
  }
  const assigned = holders.flatMap((holder) => [...holder.assigned]);
  if (new Set(assigned).size < assigned.length) {
    const reason = `group ${group.id} cannot be upgraded: its assignor assigns partitions to several members`;
    return { ok: false, error: 'GROUP_ID_NOT_FOUND', reason };
  }
  return { ok: true, records: recordsOf(group, holders, new Set(assigned)) };
}

function reasonNotAllowed(
  group: ClassicGroup,
  { migrationPolicy, membersMax }: ServerAssignedGroupSettings,
): string | undefined {
  const isAllowed = migrationPolicy === 'bidirectional' || migrationPolicy === 'upgrade';
  if (!isAllowed) return `group ${group.id} has members with group.protocol=classic, and online upgrade is disabled`;
  if (group.protocolType !== consumerProtocolType) {
    return `group ${group.id} has members of protocol type ${group.protocolType}, not ${consumerProtocolType}`;
  }
  if (group.membersCount <= membersMax) return undefined;
  return `group ${group.id} has ${group.membersCount} members, more than group.consumer.max.size`;
}

/** A string result is the reason why the group cannot be upgraded. */
function holderOf(member: Readonly<Member>, protocol: string, catalog: TopicCatalog): Holder | string {
  const subscription = subscriptionOf(metadataFor(member, protocol));
  const assignment = assignmentOf(member.assignment);
  if (subscription === undefined || assignment === undefined) {
    return `the metadata of member ${member.id} is not in Kafka's consumer protocol format`;
  }
  if ((assignment.userData?.length ?? 0) > 0)
    return `its assignor ${protocol} sends members user data with their partitions`;
  return {
    member,
    metadata: metadataOf(member, subscription),
    assigned: partitionsById(assignment.partitions, catalog),
    claimed: partitionsById(subscription.ownedPartitions, catalog),
    claimedGeneration: subscription.generationId,
  };
}

function assignmentOf(bytes: Uint8Array): Assignment | undefined {
  try {
    return decodeAssignment(bytes);
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

function recordsOf(
  group: ClassicGroup,
  holders: readonly Holder[],
  assigned: Set<string>,
): readonly ConsumerGroupRecord[] {
  const { id, generation: epoch } = group;
  const held = assigned;
  const pending = new Map<Holder, PartitionSet>();
  // If two members claim a partition, the member with the later generation owns it. The other member lost it without
  // noticing.
  for (const holder of holders.toSorted((a, b) => b.claimedGeneration - a.claimedGeneration)) {
    const kept = difference(holder.claimed, held);
    for (const partition of kept) held.add(partition);
    pending.set(holder, kept);
  }
  const records = holders.flatMap((holder): ConsumerGroupRecord[] => {
    const pendingRevocation = pending.get(holder) ?? noPartitions;
    const current: CurrentAssignment = {
      epoch,
      previousEpoch: epoch,
      state: pendingRevocation.size > 0 ? memberStates.unrevoked : memberStates.stable,
      assigned: holder.assigned,
      pendingRevocation,
      heldSince: new Map(),
    };
    const { member, metadata } = holder;
    return [
      memberRecord(id, { id: member.id, metadata }),
      targetRecord(id, member.id, holder.assigned),
      currentRecord(id, member.id, current),
    ];
  });
  return [
    ...records,
    { kind: 'target-epoch', group: id, value: { assignmentEpoch: epoch } },
    { kind: 'consumer-group', group: id, value: { epoch, metadataHash: outdatedHash } },
  ];
}
