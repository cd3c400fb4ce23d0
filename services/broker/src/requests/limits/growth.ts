import type { broker, groups } from '@naru/rpc';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { partitionsPerTopicMax } from '../../controller/core/topic-replicas.ts';
import { groupBytes, offsetBytes } from '../../groups/coordinator/footprint.ts';
import type { GroupShard } from '../../groups/coordinator/group-shard.ts';
import { bytesOf, itemBytes } from '../../memory/sizes.ts';
import type { Caller } from '../../security/caller.ts';
import type { RequestDependencies } from '../request-dependencies.ts';

/** Charges the state that a request would create to the budget of memory, or refuses the request. */
export type Admission<Request> = (deps: RequestDependencies, request: Request, caller: Caller) => Refusal | undefined;

/** Every client retries this error at the same coordinator. */
function whileLoading(reason: string | undefined): Refusal | undefined {
  return reason === undefined ? undefined : refuse('COORDINATOR_LOAD_IN_PROGRESS', reason);
}

function whileThrottled(reason: string | undefined): Refusal | undefined {
  return reason === undefined ? undefined : refuse('THROTTLING_QUOTA_EXCEEDED', reason);
}

export const admitTransactionalId: Admission<{ readonly transactionalId: string }> = (deps, request, caller) => {
  const { transactionalId: resource } = request;
  if (resource === '') return undefined;
  const found = deps.transactions.coordinator.describe(resource);
  if (!('error' in found) || found.error !== 'TRANSACTIONAL_ID_NOT_FOUND') return undefined;
  const bytes = { 'transactional-ids': itemBytes.transactionalId + resource.length };
  return whileLoading(deps.memory.admit(caller, { resource, bytes }));
};

/** Offsets that replace others of their size cost nothing, and are never refused. */
export const admitOffsets: Admission<groups.OffsetCommitRequest> = (deps, { groupId, offsets }, caller) => {
  const found = deps.groups.coordinator.shardFor(groupId);
  if (!found.ok) return undefined;
  let bytes = newGroupBytes(found.shard, groupId);
  for (const offset of offsets) {
    const added =
      offsetBytes(offset) - offsetBytes(found.shard.committed.offset(groupId, offset.topic, offset.partition));
    // The metadata of Kafka Streams, for example, changes its length slightly.
    if (added >= itemBytes.offset) bytes += added;
  }
  const { partition } = found.shard;
  return whileLoading(deps.memory.admit(caller, { resource: groupId, partition, bytes: { groups: bytes } }));
};

export const admitShareOffsets: Admission<{ readonly groupId: string; readonly offsets: readonly unknown[] }> = (
  deps,
  { groupId, offsets },
  caller,
) => {
  const found = deps.groups.coordinator.shardFor(groupId);
  if (!found.ok || found.shard.shareGroups.has(groupId)) return undefined;
  const bytes = { groups: groupBytes(groupId) + offsets.length * itemBytes.assignment };
  return whileLoading(deps.memory.admit(caller, { resource: groupId, bytes }));
};

/** A classic member is stored only at the end of its rebalance, and is counted separately until then. */
export const admitJoin: Admission<groups.JoinGroupRequest> = (deps, request, caller) => {
  const found = deps.groups.coordinator.shardFor(request.groupId);
  if (!found.ok || request.memberId !== '') return undefined;
  const refusal = admitMember(deps, { ...request, memberEpoch: 0 }, caller);
  if (refusal === undefined) found.shard.committed.footprint.joining(request.groupId, memberBytes(request));
  return refusal;
};

interface Heartbeat {
  readonly groupId: string;
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly subscribedTopics?: readonly string[] | undefined;
  /** The same field in Kafka's protocol. */
  readonly subscribedTopicNames?: readonly string[] | null;
}

/** An existing member is refused only a larger subscription. */
export const admitMember: Admission<Heartbeat> = (deps, request, caller) => {
  const { groupId, memberEpoch, subscribedTopics = request.subscribedTopicNames } = request;
  const found = memberEpoch === 0 || subscribedTopics?.length ? deps.groups.coordinator.shardFor(groupId) : undefined;
  if (!found?.ok) return undefined;
  if (memberEpoch !== 0) {
    const { serverAssignedGroups, shareGroups } = found.shard;
    const known =
      serverAssignedGroups.get(groupId)?.state.members.get(request.memberId)?.metadata ??
      shareGroups.get(groupId)?.state.members.get(request.memberId);
    // The group stores a subscription without its repeated names.
    const members =
      known && memberEpoch > 0 ? bytesOf([...new Set(subscribedTopics)]) - bytesOf(known.subscribedTopicNames) : 0;
    return whileLoading(deps.memory.admit(caller, { resource: groupId, bytes: { members } }));
  }
  const bytes = { groups: newGroupBytes(found.shard, groupId), members: memberBytes(request) };
  for (const topic of (bytes.groups > 0 && subscribedTopics) || []) {
    bytes.members += (deps.admin.publisher.image.topics.get(topic)?.partitions.length ?? 0) * itemBytes.assignment;
  }
  return whileLoading(deps.memory.admit(caller, { resource: groupId, bytes }));
};

function memberBytes(request: object): number {
  return itemBytes.member + bytesOf(request);
}

function newGroupBytes(shard: GroupShard, groupId: string): number {
  const exists = shard.find(groupId) !== undefined || shard.shareGroups.has(groupId) || shard.committed.has(groupId);
  return exists ? 0 : groupBytes(groupId);
}

export const admitTopics: Admission<broker.CreateTopicsRequest> = (deps, request, caller) => {
  const { publisher, creationLimits } = deps.admin;
  const missing = request.topics.filter(({ name }) => !publisher.image.topics.has(name));
  const topics = missing.map(({ name, numPartitions, assignments, replicationFactor }) => ({
    name,
    count: assignments.length || (numPartitions > 0 ? numPartitions : (creationLimits?.defaultPartitions ?? 1)),
    replicationFactor,
  }));
  return admitPartitions(deps, { ...request, topics }, caller);
};

interface NewPartitions {
  /** `count` includes the partitions that the topic already has. */
  readonly topics: readonly { readonly name: string; readonly count: number; readonly replicationFactor?: number }[];
  readonly validateOnly: boolean;
}

const usualReplicationFactor = 3;

/** Assumes that the replicas are spread evenly, and that other brokers have about as much room as this one. */
export const admitPartitions: Admission<NewPartitions> = ({ admin, memory }, { topics, validateOnly }, caller) => {
  const { image } = admin.publisher;
  let [total, bytes] = [0, 0];
  for (const { name, count, replicationFactor = -1 } of topics) {
    const existing = image.topics.get(name)?.partitions ?? [];
    const added = count > partitionsPerTopicMax ? 0 : Math.max(0, count - existing.length);
    const factor = existing[0]?.replicas.length ?? (replicationFactor > 0 ? replicationFactor : usualReplicationFactor);
    const hostedShare = Math.min(1, factor / image.brokers.size);
    total += added;
    bytes += added * (itemBytes.partition + hostedShare * (itemBytes.replica + itemBytes.segment));
  }
  // A request that can never succeed receives its own error from the handler.
  if (validateOnly || total > (admin.creationLimits?.partitionsMax ?? total)) return undefined;
  return whileThrottled(memory.admit(caller, { resource: topics[0]?.name ?? '', bytes: { partitions: bytes } }));
};

/** For the ACLs, users, quotas or settings that `addedBy` finds in a request. */
export function admitSettings<Request>(addedBy: (request: Request) => readonly unknown[]): Admission<Request> {
  return ({ memory }, request, caller) => {
    const settings = addedBy(request).reduce((sum: number, item) => sum + itemBytes.setting + bytesOf(item), 0);
    return whileThrottled(memory.admit(caller, { resource: '', bytes: { settings } }));
  };
}
