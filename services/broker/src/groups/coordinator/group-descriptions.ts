import { consumerProtocolType } from '@naru/kafka-protocol';
import type { GroupState } from '../classic/group-types.ts';
import { type Member, metadataFor, noBytes } from '../classic/member.ts';
import type { ServerAssignedGroup } from '../server-assigned/server-assigned-group.ts';
import type { StreamsStateName } from '../streams/group-types.ts';
import type { GroupCoordinator } from './group-coordinator.ts';
import type { GroupShard } from './group-shard.ts';
import type { CoordinatorError, Refused } from './shard-lookup.ts';

export interface GroupListing {
  readonly groupId: string;
  readonly protocolType: string;
  readonly state: GroupState | StreamsStateName;
  /** Kafka's names of the group types. */
  readonly type: 'Classic' | 'Consumer' | 'Share' | 'Streams';
}

export interface GroupDescription extends GroupListing {
  readonly generation: number;
  /** Empty unless the group is stable. */
  readonly protocol: string;
  readonly members: readonly MemberDescription[];
}

export interface MemberDescription {
  readonly memberId: string;
  readonly instanceId: string;
  readonly clientId: string;
  readonly clientHost: string;
  /** Both empty unless the group is stable. */
  readonly metadata: Uint8Array;
  readonly assignment: Uint8Array;
  readonly report?: string | undefined;
}

/** The groups of the shards, including those that have only offsets. The caller may yield between them. */
export function* listGroups(shards: readonly GroupShard[]): Iterable<GroupListing> {
  for (const shard of shards) {
    // A group that changes its type meanwhile must be listed exactly once.
    const ids = new Set([...shard.groups.map(({ id }) => id), ...shard.committed.groupsWithOffsets]);
    for (const groupId of ids) yield listing(shard, groupId);
    for (const [groupId, { name }] of shard.shareGroups)
      yield { groupId, protocolType: 'share', state: name, type: 'Share' };
  }
}

function listing(shard: GroupShard, groupId: string): GroupListing {
  const streams = shard.streamsGroups.get(groupId);
  if (streams !== undefined) return { groupId, protocolType: 'streams', state: streams.name, type: 'Streams' };
  const serverAssigned = shard.serverAssignedGroups.get(groupId);
  if (serverAssigned !== undefined) {
    return { groupId, protocolType: consumerProtocolType, state: serverAssigned.name, type: 'Consumer' };
  }
  const group = shard.classicGroups.get(groupId);
  return { groupId, protocolType: group?.protocolType ?? '', state: group?.state ?? 'Empty', type: 'Classic' };
}

/** `group` is undefined if no classic group has this id. */
export function describeGroup(
  coordinator: GroupCoordinator,
  groupId: string,
): { readonly ok: true; readonly group: GroupDescription | undefined } | Refused<CoordinatorError> {
  const found = coordinator.shardFor(groupId);
  if (!found.ok) return found;
  const { shard } = found;
  const group = shard.classicGroups.get(groupId);
  const isKnown = group !== undefined || shard.committed.has(groupId);
  if (!isKnown || shard.find(groupId) !== group) return { ok: true, group: undefined };
  const protocol = group?.state === 'Stable' ? (group.protocol ?? '') : '';
  const members = [...(group?.members ?? [])].map((member) => describeMember(member, protocol));
  const generation = group?.generation ?? 0;
  return { ok: true, group: { ...listing(shard, groupId), generation, protocol, members } };
}

/** `protocol` is empty if the group is not stable. */
function describeMember(member: Readonly<Member>, protocol: string): MemberDescription {
  return {
    memberId: member.id,
    report: member.report,
    instanceId: member.instanceId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    metadata: protocol === '' ? noBytes : metadataFor(member, protocol),
    assignment: protocol === '' ? noBytes : member.assignment,
  };
}

/** `group` is undefined if no server-assigned group has this id. */
export function describeServerAssignedGroup(
  coordinator: GroupCoordinator,
  groupId: string,
): { readonly ok: true; readonly group: ServerAssignedGroup | undefined } | Refused<CoordinatorError> {
  const found = coordinator.shardFor(groupId);
  return found.ok ? { ok: true, group: found.shard.serverAssignedGroups.get(groupId) } : found;
}
