import { decodeRecord, type GroupRecord } from '@naru/broker/group-record';
import { consumerProtocolType, decodeAssignment, decodeSubscription, ProtocolError } from '@naru/kafka-protocol';
import { groupBy } from '@naru/runtime';

/** A record of `__consumer_offsets` with the field names of Kafka's schemas, as Kafka's tools print it. */
export interface GroupRecordText {
  readonly kind: GroupRecord['kind'];
  /** `type` is the version of the key, which identifies the kind of record. */
  readonly key: { readonly type: number; readonly data: object };
  /** Null for a tombstone. */
  readonly value: { readonly version: number; readonly data: object } | null;
}

/**
 * Returns undefined for an unknown kind of record. With `decodeMembers`, the subscriptions and assignments of a classic
 * group are decoded; otherwise they are base64. Throws `ProtocolError` for bytes that are not a record of this topic.
 */
export function groupRecordText(
  key: Uint8Array,
  value: Uint8Array | null,
  { decodeMembers }: { readonly decodeMembers: boolean },
): GroupRecordText | undefined {
  const record = decodeRecord(key, value);
  if (record === undefined) return undefined;
  const data = dataOfValue(record, decodeMembers);
  return {
    kind: record.kind,
    key: { type: int16(key), data: dataOfKey(record) },
    value: value === null || data === null ? null : { version: int16(value), data },
  };
}

function int16(bytes: Uint8Array): number {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).readInt16BE(0);
}

function dataOfKey(record: GroupRecord): object {
  switch (record.kind) {
    case 'offset':
      return { group: record.group, topic: record.topic, partition: record.partition };
    case 'group':
      return { group: record.group };
    case 'loss':
    case 'share-head':
      return { groupId: record.group, topicId: record.topicId, partition: record.partition };
    case 'share-slot':
      return { groupId: record.group, topicId: record.topicId, partition: record.partition, slot: record.slot };
    case 'share-dead-jobs':
      return { groupId: record.group, topicId: record.topicId, partition: record.partition, page: record.page };
    default:
      return 'member' in record ? { groupId: record.group, memberId: record.member } : { groupId: record.group };
  }
}

/** Tagged fields with their default value are left out, as in Kafka. */
function dataOfValue(record: GroupRecord, decodeMembers: boolean): object | null {
  if (record.value === null) return null;
  switch (record.kind) {
    case 'offset': {
      const { offset, leaderEpoch, metadata, commitTimestampMs } = record.value;
      return { offset, leaderEpoch, metadata, commitTimestamp: commitTimestampMs };
    }
    case 'group':
      return generationOf(record.value, decodeMembers && record.value.protocolType === consumerProtocolType);
    case 'consumer-group':
      return { epoch: record.value.epoch, metadataHash: record.value.metadataHash || undefined };
    case 'consumer-member': {
      const { classic, ...member } = record.value;
      return { ...member, classicMemberMetadata: classic === null ? undefined : classicOf(classic) };
    }
    case 'current-assignment': {
      const { assignedPartitions: assigned, partitionsPendingRevocation: pending } = record.value;
      return {
        ...record.value,
        assignedPartitions: assigned.map(heldOf),
        partitionsPendingRevocation: pending.map(heldOf),
      };
    }
    case 'share-member':
      return { ...record.value, takesAllPartitions: record.value.takesAllPartitions || undefined };
    case 'share-head': {
      const { discarded, evicted, lost, deadLetterTopic, isOrdered, ...head } = record.value;
      const tagged = Object.entries({ discarded, evicted, lost, deadLetterTopic, isOrdered });
      return { ...head, ...Object.fromEntries(tagged.filter(([, value]) => value)) };
    }
    case 'share-slot':
      return {
        ranges: record.value.ranges.map(({ failureCount, unfinished, ...range }) => ({
          ...range,
          failureCount: failureCount < 0 ? undefined : failureCount,
          unfinished: unfinished ? Buffer.from(unfinished).toString('base64') : undefined,
        })),
      };
    case 'share-dead-jobs':
      return { ...record.value, jobs: Buffer.from(record.value.jobs).toString('base64') };
    case 'streams-group':
      return { ...record.value, stoppedBy: record.value.stoppedBy || undefined };
    default:
      return record.value;
  }
}

type ValueOf<Kind> = NonNullable<Extract<GroupRecord, { readonly kind: Kind }>['value']>;
type Generation = ValueOf<'group'>;

function generationOf(value: Generation, decodeMembers: boolean): object {
  const { protocolType, generation, protocol, leader, stateTimestampMs } = value;
  const members = value.members.map(({ instanceId, rebalanceTimeoutMs, sessionTimeoutMs, ...member }) => ({
    memberId: member.memberId,
    groupInstanceId: instanceId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    rebalanceTimeout: rebalanceTimeoutMs,
    sessionTimeout: sessionTimeoutMs,
    subscription: decodeMembers ? decoded(member.subscription, subscriptionOf) : base64(member.subscription),
    assignment: decodeMembers ? decoded(member.assignment, assignmentOf) : base64(member.assignment),
  }));
  return { protocolType, generation, protocol, leader, currentStateTimestamp: stateTimestampMs, members };
}

function heldOf(held: ValueOf<'current-assignment'>['assignedPartitions'][number]): object {
  return { ...held, assignmentEpochs: held.assignmentEpochs ?? undefined };
}

function classicOf({ sessionTimeoutMs, protocols }: NonNullable<ValueOf<'consumer-member'>['classic']>): object {
  return {
    sessionTimeoutMs,
    supportedProtocols: protocols.map(({ name, metadata }) => ({ name, metadata: base64(metadata) })),
  };
}

/** Brokers do not validate subscriptions and assignments. Bytes that cannot be decoded are shown as base64. */
function decoded(bytes: Uint8Array, decode: (bytes: Uint8Array) => object): object | string {
  if (bytes.length === 0) return '';
  try {
    return decode(bytes);
  } catch (error) {
    if (error instanceof ProtocolError) return base64(bytes);
    throw error;
  }
}

function subscriptionOf(bytes: Uint8Array): object {
  const { topics, userData, ownedPartitions, generationId, rackId } = decodeSubscription(bytes);
  return { topics, userData: base64(userData), ownedPartitions: byTopic(ownedPartitions), generationId, rackId };
}

function assignmentOf(bytes: Uint8Array): object {
  const { partitions, userData } = decodeAssignment(bytes);
  return { assignedPartitions: byTopic(partitions), userData: base64(userData) };
}

function byTopic(list: readonly { readonly topic: string; readonly partition: number }[]): readonly object[] {
  return Array.from(
    groupBy(list, ({ topic }) => topic),
    ([topic, ofTopic]) => ({ topic, partitions: ofTopic.map(({ partition }) => partition) }),
  );
}

function base64<Bytes extends Uint8Array | null>(bytes: Bytes): Bytes extends null ? null : string;
function base64(bytes: Uint8Array | null): string | null {
  return bytes === null ? null : Buffer.from(bytes).toString('base64');
}
