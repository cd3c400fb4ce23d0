import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { TransactionOfWrite } from '../../state-topics/transactional-writes.ts';
import type { WriteOutcome } from '../../state-topics/write-queue.ts';
import { ClassicGroup } from '../classic/classic-group.ts';
import type { Claim } from '../classic/group-types.ts';
import type { GroupRecord } from '../records/group-record.ts';
import type { OffsetCommitValue } from '../records/offset-commit-value.ts';
import { encodeKey } from '../records/record-key.ts';
import { isOfShareGroup } from '../records/share-group-records.ts';
import type { GroupCoordinator } from './group-coordinator.ts';
import type { GroupShard } from './group-shard.ts';
import type { Refused } from './shard-lookup.ts';

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface OffsetToCommit extends TopicPartition {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** The topic in which the offset was read, if the client has named it. */
  readonly topicId?: string | undefined;
}

/** The retention time that the commit specifies. If undefined, the broker's setting applies. */
export type OwnRetentionMs = number | undefined;

const unknownOffset = -1;

/**
 * Commits offsets if the group accepts the claim (G4). The result has an error code for each partition, and arrives
 * when the offsets are replicated (G3). A partition that cannot be committed does not affect the others.
 */
export async function commitOffsets(
  coordinator: GroupCoordinator,
  groupId: string,
  claim: Claim,
  offsets: readonly OffsetToCommit[],
  retentionMs?: OwnRetentionMs,
): Promise<readonly KafkaErrorName[]> {
  const all = (error: KafkaErrorName): readonly KafkaErrorName[] => offsets.map(() => error);
  const found = coordinator.shardFor(groupId);
  if (!found.ok) return all(found.error);
  const error = checkCommit(found.shard, groupId, claim, offsets, coordinator.clock.monotonicMs());
  if (error !== undefined) return all(error);
  const { errors, records } = recordsOf(coordinator, groupId, offsets, retentionMs);
  if (records.length === 0) return errors.map((error) => error ?? 'NONE');
  // If the log refuses these tombstones, it also refuses the commit.
  void coordinator.removal.removeNow(found.shard, groupId);
  const code = commitCodeOf[await writeTo(found.shard, records)];
  return errors.map((error) => error ?? code);
}

/**
 * Commits offsets that take effect with the transaction. If the client supplies its membership, the membership must be
 * current, so that a replaced consumer cannot move the offsets of its successor (KIP-447, row 49). Older clients supply
 * no membership.
 */
export async function commitOffsetsInTransaction(
  coordinator: GroupCoordinator,
  { groupId, claim }: { readonly groupId: string; readonly claim: Claim },
  offsets: readonly OffsetToCommit[],
  transaction: TransactionOfWrite,
): Promise<readonly KafkaErrorName[]> {
  const all = (error: KafkaErrorName): readonly KafkaErrorName[] => offsets.map(() => error);
  const found = await coordinator.loadedShardFor(groupId);
  if (!found.ok) return all(found.error);
  const { shard } = found;
  const removal = coordinator.removal.removeNow(shard, groupId);
  if (removal !== undefined && (await removal) !== 'committed') return all('COORDINATOR_NOT_AVAILABLE');
  const refusal = (): KafkaErrorName | undefined => checkCommitInTransaction(shard, groupId, claim, offsets);
  const refused = refusal();
  if (refused !== undefined) return all(refused);
  const { errors, records } = recordsOf(coordinator, groupId, offsets);
  if (records.length === 0) return errors.map((error) => error ?? 'NONE');
  // The transaction coordinator can take seconds to respond. By then the next owner may have fetched the offsets.
  const join: TransactionOfWrite['join'] = async (partition) => (await transaction.join(partition)) ?? refusal();
  const outcome = await shard.writeInTransaction(records, { ...transaction, join });
  const code = outcome in commitCodeOf ? commitCodeOf[outcome as WriteOutcome] : (outcome as KafkaErrorName);
  return errors.map((error) => error ?? code);
}

function checkCommitInTransaction(
  shard: GroupShard,
  groupId: string,
  claim: Claim,
  offsets: readonly TopicPartition[],
): KafkaErrorName | undefined {
  if (!shard.isActive) return 'NOT_COORDINATOR';
  if (shard.isShareGroup(groupId)) return 'GROUP_ID_NOT_FOUND';
  const isMember = claim.generation >= 0 || claim.memberId !== '' || claim.instanceId !== '';
  if (!isMember) return undefined;
  const group = shard.find(groupId);
  return group === undefined ? 'GROUP_ID_NOT_FOUND' : group.checkClaim(claim, offsets);
}

function recordsOf(
  coordinator: GroupCoordinator,
  group: string,
  offsets: readonly OffsetToCommit[],
  retentionMs?: OwnRetentionMs,
): { readonly errors: readonly (KafkaErrorName | undefined)[]; readonly records: readonly GroupRecord[] } {
  const errors = offsets.map((offset) => offsetError(coordinator, offset));
  const commitTimestampMs = coordinator.clock.wallMs();
  const expiry = retentionMs === undefined ? {} : { expireTimestampMs: commitTimestampMs + retentionMs };
  const records = offsets
    .filter((_, i) => errors[i] === undefined)
    .map(({ topic, partition, offset, leaderEpoch, metadata }): GroupRecord => {
      const value = { offset, leaderEpoch, metadata, commitTimestampMs, ...expiry };
      return { kind: 'offset', group, topic, partition, value };
    });
  return { errors, records };
}

function checkCommit(
  shard: GroupShard,
  groupId: string,
  claim: Claim,
  offsets: readonly TopicPartition[],
  nowMs: number,
): KafkaErrorName | undefined {
  if (shard.isShareGroup(groupId)) return 'GROUP_ID_NOT_FOUND';
  const streams = shard.streamsGroups.get(groupId);
  if (streams !== undefined) return streams.checkCommit(claim, offsets);
  const serverAssigned = shard.serverAssignedGroups.get(groupId);
  if (serverAssigned !== undefined) return serverAssigned.checkCommit(claim, offsets);
  const group = shard.groupOf(groupId);
  const error = group.checkCommit(claim, nowMs);
  shard.forgetIfBlank(group);
  return error;
}

/**
 * The lowest offset that can be committed. KafkaJS's `resetOffsets` commits -2 for the earliest offset and -1 for the
 * latest, as ListOffsets does, and Kafka stores them unchanged. Clients treat a negative offset as no offset.
 */
const earliestOffset = -2;

function offsetError({ settings, publisher }: GroupCoordinator, asked: OffsetToCommit): KafkaErrorName | undefined {
  const topic = publisher.image.topics.get(asked.topic);
  if (topic?.partitions[asked.partition] === undefined) return 'UNKNOWN_TOPIC_OR_PARTITION';
  if (asked.topicId && asked.topicId !== topic.id) return 'UNKNOWN_TOPIC_ID';
  if (Buffer.byteLength(asked.metadata) > settings.offsetMetadataBytesMax) return 'OFFSET_METADATA_TOO_LARGE';
  return asked.offset < earliestOffset || !Number.isSafeInteger(asked.offset) ? 'INVALID_REQUEST' : undefined;
}

const commitCodeOf: { readonly [Outcome in WriteOutcome]: KafkaErrorName } = {
  committed: 'NONE',
  'not-available': 'COORDINATOR_NOT_AVAILABLE',
  'not-coordinator': 'NOT_COORDINATOR',
  'too-large': 'INVALID_COMMIT_OFFSET_SIZE',
};

export function writeTo(shard: GroupShard, records: readonly GroupRecord[]): Promise<WriteOutcome> {
  return new Promise((resolve) => shard.write(records, resolve));
}

export interface FetchedOffsets {
  readonly ok: true;
  readonly offsets: readonly FetchedOffset[];
  /** Whether an open transaction may change this offset. */
  readonly isUndecided: (offset: TopicPartition) => boolean;
}

export interface FetchedOffset extends TopicPartition, OffsetCommitValue {}

export const noOffset: OffsetCommitValue = {
  offset: unknownOffset,
  leaderEpoch: -1,
  metadata: '',
  commitTimestampMs: -1,
};

/**
 * Returns the replicated offsets of the group. If `partitions` is undefined, returns all committed offsets. If `claim`
 * is undefined, membership is not checked. A partition without an offset yields -1 rather than an error, because new
 * consumers fetch offsets before their first commit.
 */
export function fetchOffsets(
  coordinator: GroupCoordinator,
  groupId: string,
  claim: Claim | undefined,
  partitions: readonly TopicPartition[] | undefined,
): FetchedOffsets | Refused<KafkaErrorName> {
  const found = coordinator.shardFor(groupId);
  if (!found.ok) return found;
  const { committed } = found.shard;
  if (claim !== undefined) {
    const group = found.shard.find(groupId);
    const error = group === undefined ? 'UNKNOWN_MEMBER_ID' : group.checkClaim(claim);
    if (error !== undefined) return { ok: false, error };
  }
  const isUndecided = ({ topic, partition }: TopicPartition): boolean => {
    return committed.undecided.hasPartition(groupId, topic, partition);
  };
  if (partitions === undefined) {
    const all = [...committed.allOffsetsOf(groupId)];
    const offsets = all.map(({ topic, partition, value }) => ({ topic, partition, ...value }));
    return { ok: true, offsets, isUndecided };
  }
  const offsets = partitions.map(({ topic, partition }) => {
    return { topic, partition, ...(committed.offset(groupId, topic, partition) ?? noOffset) };
  });
  return { ok: true, offsets, isUndecided };
}

/** Offsets of topics that a member subscribes to are kept. */
export async function deleteOffsets(
  coordinator: GroupCoordinator,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<{ readonly ok: true; readonly errors: readonly KafkaErrorName[] } | Refused<KafkaErrorName>> {
  const found = coordinator.shardFor(groupId);
  if (!found.ok) return found;
  const { shard } = found;
  const group = shard.find(groupId);
  if (group === undefined && !shard.committed.has(groupId)) return { ok: false, error: 'GROUP_ID_NOT_FOUND' };
  const subscribed = group === undefined ? new Set<string>() : group.subscribedTopics;
  // The metadata cannot be read, so any offset may be in use.
  if (subscribed === undefined) return { ok: false, error: 'NON_EMPTY_GROUP' };
  const { topics } = coordinator.publisher.image;
  const isStored = (one: TopicPartition): boolean =>
    shard.committed.offset(groupId, one.topic, one.partition) !== undefined;
  const errors = partitions.map((one): KafkaErrorName | undefined => {
    if (!isStored(one) && topics.get(one.topic)?.partitions[one.partition] === undefined)
      return 'UNKNOWN_TOPIC_OR_PARTITION';
    return subscribed.has(one.topic) ? 'GROUP_SUBSCRIBED_TO_TOPIC' : undefined;
  });
  const records = partitions
    .filter((one, i) => errors[i] === undefined && isStored(one))
    .map(({ topic, partition }): GroupRecord => ({ kind: 'offset', group: groupId, topic, partition, value: null }));
  const code = records.length === 0 ? 'NONE' : commitCodeOf[await writeTo(shard, records)];
  return { ok: true, errors: errors.map((error) => error ?? code) };
}

/** Writes tombstones for all records of an empty group, including those that are not replicated yet. */
export async function deleteGroup(coordinator: GroupCoordinator, groupId: string): Promise<KafkaErrorName> {
  const found = coordinator.shardFor(groupId);
  if (!found.ok) return found.error;
  const { shard } = found;
  if (shard.isShareGroup(groupId)) return coordinator.shareGroups.delete(groupId);
  const group = shard.find(groupId);
  const isBusy = group instanceof ClassicGroup && group.state !== 'Empty';
  if (isBusy || (group?.membersCount ?? 0) > 0) return 'NON_EMPTY_GROUP';
  const records = tombstonesOf(shard, groupId);
  if (records.length === 0 && group === undefined) return 'GROUP_ID_NOT_FOUND';
  shard.endGroup(groupId);
  // A group that has only issued member ids has no records.
  return records.length === 0 ? 'NONE' : commitCodeOf[await writeTo(shard, records)];
}

function tombstonesOf(shard: GroupShard, groupId: string): readonly GroupRecord[] {
  const records = new Map<string, GroupRecord>();
  const add = (record: GroupRecord): void => {
    records.set(Buffer.from(encodeKey(record)).toString('latin1'), { ...record, value: null });
  };
  for (const { topic, partition, value } of shard.committed.allOffsetsOf(groupId)) {
    add({ kind: 'offset', group: groupId, topic, partition, value });
  }
  for (const record of shard.committed.tombstonesOf(groupId)) add(record);
  for (const record of shard.committed.undecided.of(groupId)) add(record);
  for (const record of shard.pendingRecords()) if (record.group === groupId && !isOfShareGroup(record)) add(record);
  return [...records.values()];
}
