import { bytesOf, ProtocolError, Reader } from '@naru/kafka-protocol';

/**
 * Keys of `__consumer_offsets`: an int16 version that determines the kind of the value, then the group and the other
 * parts of the key (as Kafka's keys of the same names). Unknown versions are kept as `unknown`.
 */
export type RecordKey =
  | { readonly kind: 'offset'; readonly group: string; readonly topic: string; readonly partition: number }
  | { readonly kind: GroupKind; readonly group: string }
  | { readonly kind: MemberKind; readonly group: string; readonly member: string }
  | { readonly kind: StreamsGroupKind; readonly group: string }
  | { readonly kind: StreamsMemberKind; readonly group: string; readonly member: string }
  | ShareKey
  | LossKey
  | { readonly kind: 'unknown'; readonly version: number };

/** The records of a share group (KIP-932), of its members, and of its progress in one partition. */
export type ShareKey =
  | { readonly kind: 'share-group'; readonly group: string }
  | { readonly kind: 'share-member'; readonly group: string; readonly member: string }
  | ({ readonly kind: 'share-head' } & OfSharePartition)
  | ({ readonly kind: 'share-slot'; readonly slot: number } & OfSharePartition)
  | ({ readonly kind: 'share-dead-jobs'; readonly page: number } & OfSharePartition);

/** What a group of any type has lost in one partition. */
export type LossKey = { readonly kind: 'loss' } & OfSharePartition;

interface OfSharePartition {
  readonly group: string;
  readonly topicId: string;
  readonly partition: number;
}

/** The records of a classic group, of a server-assigned group (KIP-848), and of the epoch of its target assignment. */
export type GroupKind = 'group' | 'consumer-group' | 'target-epoch';
/** The records of a member of a server-assigned group: its metadata, target assignment and current assignment. */
export type MemberKind = 'consumer-member' | 'target-assignment' | 'current-assignment';
/** The corresponding records of a streams group (KIP-1071), and its topology. */
export type StreamsGroupKind = 'streams-group' | 'streams-target-epoch' | 'streams-topology';
export type StreamsMemberKind = 'streams-member' | 'streams-target' | 'streams-current';

/** The versions that are written. Offsets can have version 0 or 1. */
const versions = {
  offset: 1,
  group: 2,
  'consumer-group': 3,
  'consumer-member': 5,
  'target-epoch': 6,
  'target-assignment': 7,
  'current-assignment': 8,
  'share-member': 10,
  'share-group': 11,
  'streams-group': 17,
  'streams-member': 19,
  'streams-target-epoch': 20,
  'streams-target': 21,
  'streams-current': 22,
  'streams-topology': 23,
  // Kafka numbers its keys consecutively, and its tools skip the versions that they do not know.
  'share-head': 20_000,
  'share-slot': 20_001,
  'share-dead-jobs': 20_002,
  loss: 20_010,
} as const;

const groupKinds = new Map<number, GroupKind | StreamsGroupKind | 'share-group'>([
  [versions['share-group'], 'share-group'],
  [versions.group, 'group'],
  [versions['consumer-group'], 'consumer-group'],
  [versions['target-epoch'], 'target-epoch'],
  [versions['streams-group'], 'streams-group'],
  [versions['streams-target-epoch'], 'streams-target-epoch'],
  [versions['streams-topology'], 'streams-topology'],
]);
const memberKinds = new Map<number, MemberKind | StreamsMemberKind | 'share-member'>([
  [versions['share-member'], 'share-member'],
  [versions['consumer-member'], 'consumer-member'],
  [versions['target-assignment'], 'target-assignment'],
  [versions['current-assignment'], 'current-assignment'],
  [versions['streams-member'], 'streams-member'],
  [versions['streams-target'], 'streams-target'],
  [versions['streams-current'], 'streams-current'],
]);

export function encodeKey(key: Exclude<RecordKey, { kind: 'unknown' }>): Uint8Array {
  return bytesOf((writer) => {
    writer.int16(versions[key.kind]);
    writer.string(key.group, false);
    if (key.kind === 'offset') {
      writer.string(key.topic, false);
      writer.int32(key.partition);
    } else if ('topicId' in key) {
      writer.uuid(key.topicId);
      writer.int32(key.partition);
      if (key.kind === 'share-slot') writer.int8(key.slot);
      if (key.kind === 'share-dead-jobs') writer.int16(key.page);
    } else if ('member' in key) {
      writer.string(key.member, false);
    }
  });
}

/** Throws `ProtocolError`. */
export function decodeKey(bytes: Uint8Array): RecordKey {
  const reader = new Reader(bytes);
  const version = reader.int16();
  if (version < 0) throw new ProtocolError('malformed', `key version ${version}`);
  const key = decodeFields(version, reader);
  if (key.kind !== 'unknown') reader.finish();
  return key;
}

function decodeFields(version: number, reader: Reader): RecordKey {
  if (version <= versions.offset) {
    const group = required(reader, 'group');
    const key = { kind: 'offset', group, topic: required(reader, 'topic'), partition: reader.int32() } as const;
    if (key.partition < 0) throw new ProtocolError('malformed', `partition ${key.partition}`);
    return key;
  }
  if (
    version === versions.loss ||
    version === versions['share-head'] ||
    version === versions['share-slot'] ||
    version === versions['share-dead-jobs']
  ) {
    const key = { group: required(reader, 'group'), topicId: reader.uuid(), partition: reader.int32() };
    if (key.partition < 0) throw new ProtocolError('malformed', `partition ${key.partition}`);
    if (version === versions.loss) return { kind: 'loss', ...key };
    if (version === versions['share-head']) return { kind: 'share-head', ...key };
    if (version === versions['share-dead-jobs']) return { kind: 'share-dead-jobs', ...key, page: reader.int16() };
    return { kind: 'share-slot', ...key, slot: reader.int8() };
  }
  const groupKind = groupKinds.get(version);
  if (groupKind !== undefined) return { kind: groupKind, group: required(reader, 'group') };
  const memberKind = memberKinds.get(version);
  if (memberKind === undefined) return { kind: 'unknown', version };
  return { kind: memberKind, group: required(reader, 'group'), member: required(reader, 'member') };
}

function required(reader: Reader, field: string): string {
  const value = reader.string(reader.int16());
  if (value === null) throw new ProtocolError('malformed', `${field} is null`);
  return value;
}
