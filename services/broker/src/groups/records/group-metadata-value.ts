import { bytesOf, ProtocolError, Reader } from '@naru/kafka-protocol';
import { FieldReader } from './flexible-fields.ts';

/** A generation of a classic group as stored in `__consumer_offsets` (Kafka's GroupMetadataValue). */
export interface GroupMetadataValue {
  readonly protocolType: string;
  readonly generation: number;
  /** Null in an empty group. */
  readonly protocol: string | null;
  /**
   * Null in an empty group. In a group with members, null marks a reserved generation, which Kafka does not write. The
   * members have joined but have no assignments yet, so the coordinator that loads the record requires them to rejoin.
   */
  readonly leader: string | null;
  /** The time of the last state change, in milliseconds since the epoch, or -1 if unknown. */
  readonly stateTimestampMs: number;
  readonly members: readonly GroupMemberValue[];
}

export interface GroupMemberValue {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  /** The member's metadata for the group's protocol. */
  readonly subscription: Uint8Array;
  readonly assignment: Uint8Array;
}

/** Kafka has written this version since 2.3. Version 4 (flexible) can also be read. */
const versionWritten = 3;
const versionMax = 4;
const flexibleFrom = 4;
/** The smallest member in version 0: two strings and three lengths. */
const memberBytesMin = 9;

export function encodeGroupMetadata(value: GroupMetadataValue): Uint8Array {
  return bytesOf((writer) => {
    writer.int16(versionWritten);
    writer.string(value.protocolType, false);
    writer.int32(value.generation);
    writer.string(value.protocol, false);
    writer.string(value.leader, false);
    writer.int64(value.stateTimestampMs);
    writer.int32(value.members.length);
    for (const member of value.members) {
      writer.string(member.memberId, false);
      writer.string(member.instanceId, false);
      writer.string(member.clientId, false);
      writer.string(member.clientHost, false);
      writer.int32(member.rebalanceTimeoutMs);
      writer.int32(member.sessionTimeoutMs);
      writer.bytes(member.subscription, false);
      writer.bytes(member.assignment, false);
    }
  });
}

/** Throws `ProtocolError`. */
export function decodeGroupMetadata(bytes: Uint8Array): GroupMetadataValue {
  const reader = new Reader(bytes);
  const version = reader.int16();
  if (version < 0 || version > versionMax) throw new ProtocolError('malformed', `group value version ${version}`);
  const fields = new FieldReader(reader, version >= flexibleFrom);
  const protocolType = fields.string('protocol type');
  const generation = reader.int32();
  const protocol = fields.nullableString();
  const leader = fields.nullableString();
  const stateTimestampMs = version >= 2 ? reader.int64() : -1;
  const count = fields.count(memberBytesMin, 'members');
  const members: GroupMemberValue[] = [];
  for (let i = 0; i < count; i++) members.push(decodeMember(reader, fields, version));
  fields.skipTags();
  reader.finish();
  return { protocolType, generation, protocol, leader, stateTimestampMs, members };
}

function decodeMember(reader: Reader, fields: FieldReader, version: number): GroupMemberValue {
  const memberId = fields.string('member id');
  const instanceId = version >= 3 ? fields.nullableString() : null;
  const clientId = fields.string('client id');
  const clientHost = fields.string('client host');
  const rebalanceTimeoutMs = version >= 1 ? reader.int32() : -1;
  const sessionTimeoutMs = reader.int32();
  const member = {
    memberId,
    instanceId,
    clientId,
    clientHost,
    // Version 0 clients used one value for both timeouts.
    rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
    sessionTimeoutMs,
    subscription: fields.bytes('subscription'),
    assignment: fields.bytes('assignment'),
  };
  fields.skipTags();
  return member;
}
