// What the requests to a group coordinator add to its memory.
import type { groups, shares } from '@naru/rpc';
import { groupBytes, offsetBytes, storedBytes } from '../../groups/coordinator/footprint.ts';
import type { GroupShard } from '../../groups/coordinator/group-shard.ts';
import { pendingOffsetBytes } from '../../groups/coordinator/pending-transactional-offsets.ts';
import { bytesOf, itemBytes, sumOf } from '../../memory/sizes.ts';
import type { Caller } from '../../security/caller.ts';
import type { RequestDependencies } from '../request-dependencies.ts';
import { type Admission, whileLoading } from './growth.ts';

/** A request that has reached the wrong broker receives its error from the handler. */
function atCoordinator<Request extends { readonly groupId: string }>(
  admit: (shard: GroupShard, request: Request, caller: Caller, deps: RequestDependencies) => string | undefined,
): Admission<Request> {
  return (deps, request, caller) => {
    const found = deps.groups.coordinator.shardFor(request.groupId);
    return found.ok ? whileLoading(admit(found.shard, request, caller, deps)) : undefined;
  };
}

function newGroupBytes(shard: GroupShard, groupId: string, bytes = groupBytes(groupId)): number {
  return shard.find(groupId) !== undefined || shard.shareGroups.has(groupId) || shard.committed.has(groupId)
    ? 0
    : bytes;
}

/** A commit is charged the difference that it makes, so one that adds nothing is never refused. */
export const admitOffsets = atCoordinator<groups.OffsetCommitRequest & { readonly isOfTransaction?: boolean }>(
  (shard, { groupId, offsets, isOfTransaction }, caller, { memory }) => {
    const bytes = { groups: newGroupBytes(shard, groupId), transactions: 0 };
    // An offset that the request repeats frees its memory only once.
    const shortened = new Set<unknown>();
    for (const offset of offsets) {
      const known = shard.committed.offset(groupId, offset.topic, offset.partition);
      const added = offsetBytes(offset) - offsetBytes(known);
      if (added > 0 || !shortened.has(known)) bytes.groups += added;
      if (added < 0) shortened.add(known);
      if (isOfTransaction) bytes.transactions += pendingOffsetBytes(groupId, offset.topic, offset);
    }
    return memory.admit(caller, { resource: groupId, partition: shard.partition, bytes });
  },
);

export const admitShareOffsets = atCoordinator<shares.AlterShareGroupOffsetsRequest>(
  (shard, { groupId, offsets }, caller, { admin, memory }) => {
    const stored = shard.shareGroups.get(groupId)?.state.topics;
    const { topics } = admin.publisher.image;
    const added = offsets.filter(({ topic, partition }) => !stored?.get(topics.get(topic)?.id ?? '')?.has(partition));
    const groups = newGroupBytes(shard, groupId, itemBytes.assigningGroup) + added.length * itemBytes.shareProgress;
    return memory.admit(caller, { resource: groupId, partition: shard.partition, bytes: { groups } });
  },
);

/** The metadata of a member lists the partitions that it owns, so an ordinary size must not stop a rebalance. */
function protocolsBytes(protocols: unknown): number {
  return Math.max(itemBytes.member, bytesOf(protocols));
}

/** A classic member is stored only at the end of its rebalance. Its first request may only ask for an id. */
export const admitJoin = atCoordinator<groups.JoinGroupRequest>((shard, request, caller) => {
  const { groupId, memberId, groupInstanceId, protocols } = request;
  const known =
    shard.classicGroups.get(groupId)?.memberOf(memberId, groupInstanceId)?.protocols ??
    shard.serverAssignedGroups.get(groupId)?.callerOf(memberId, groupInstanceId).before.metadata.classic;
  const asksForId = memberId === '' && groupInstanceId === '' && !request.admitWithoutMemberId;
  const newBytes = asksForId ? itemBytes.memberId : itemBytes.member + bytesOf(request);
  const members = known ? protocolsBytes(protocols) - protocolsBytes(known) : newBytes;
  return shard.memory.admitUnstored(caller, groupId, { members, groups: newGroupBytes(shard, groupId) });
});

interface Heartbeat {
  readonly groupId: string;
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly subscribedTopics?: readonly string[] | undefined;
  /** The same field in Kafka's protocol. */
  readonly subscribedTopicNames?: readonly string[] | null;
  readonly topology?: object | null | undefined;
}

/** What the fields of a heartbeat add to those of the same name. A heartbeat omits the fields that are unchanged. */
function addedBytes(kept: object, sent: Readonly<Record<string, unknown>>): number {
  return sumOf(Object.entries(kept), ([field, value]) => (sent[field] ? bytesOf(sent[field]) - bytesOf(value) : 0));
}

/** An existing member is refused only if its heartbeat enlarges it. */
export function admitMember(type: 'consumer' | 'share' | 'streams'): Admission<Heartbeat> {
  return atCoordinator((shard, { topology, subscribedTopics, ...request }, caller, { admin }) => {
    const { groupId, memberId, memberEpoch } = request;
    const [share, streams] = [shard.shareGroups.get(groupId), shard.streamsGroups.get(groupId)];
    const known =
      (shard.serverAssignedGroups.get(groupId) ?? streams)?.state.members.get(memberId)?.metadata ??
      share?.state.members.get(memberId);
    if (memberEpoch < 0 || (memberEpoch > 0 && known === undefined)) return undefined;
    // The group stores a subscription without its repeated names.
    const names = [...new Set(subscribedTopics ?? request.subscribedTopicNames)];
    const sent = { clientId: caller.clientId, ...request, subscribedTopicNames: names.length > 0 && names };
    const bytes = {
      groups: storedBytes(addedBytes({ topology: streams?.state.topology }, { topology })),
      members: known ? storedBytes(addedBytes(known, sent)) : itemBytes.member + storedBytes(bytesOf(sent)),
    };
    if (type === 'share') bytes.members += names.filter((one) => !share?.isSubscribedTo(one)).length * itemBytes.topic;
    if (known !== undefined) return shard.memory.admit(caller, groupId, bytes);
    bytes.groups += newGroupBytes(shard, groupId, itemBytes.assigningGroup);
    const count = sumOf(names, (name) => {
      const topic = admin.publisher.image.topics.get(name);
      return topic === undefined || share?.isSubscribedTo(name) || share?.state.topics.has(topic.id)
        ? 0
        : topic.partitions.length;
    });
    if (type === 'share') bytes.groups += count * itemBytes.shareProgress;
    return shard.memory.admit(caller, groupId, bytes, type === 'share' ? 0 : count * itemBytes.assignment);
  });
}

interface Hints {
  readonly memberId: string;
  readonly report?: string | undefined;
  readonly taskOffsets?: unknown;
}

/** A member works without its report and its task offsets, so the heartbeat is served even if they are refused. */
export function withAdmittedHints<Sent extends Hints>(
  { groups }: RequestDependencies,
  groupId: string,
  sent: Sent,
  caller: Caller,
): Sent {
  const { memberId, report, taskOffsets } = sent;
  const found = report || taskOffsets ? groups.coordinator.shardFor(groupId) : undefined;
  if (!found?.ok || found.shard.serverAssignedGroups.has(groupId)) return sent;
  const { classicGroups, streamsGroups, memory } = found.shard;
  const streams = streamsGroups.get(groupId);
  const kept = {
    report: streams?.reportOf(memberId) ?? classicGroups.get(groupId)?.memberOf(memberId)?.report,
    taskOffsets: streams?.taskOffsetsOf(memberId),
  };
  const reason = memory.admitUnstored(caller, groupId, { members: addedBytes(kept, { report, taskOffsets }) });
  return reason === undefined ? sent : { ...sent, ...kept };
}
