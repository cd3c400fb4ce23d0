import { bytesOf, ProtocolError, Reader } from '@naru/kafka-protocol';
import { FieldReader } from './flexible-fields.ts';

/** A committed offset as stored in `__consumer_offsets` (Kafka's OffsetCommitValue). */
export interface OffsetCommitValue {
  /** The next offset to read. */
  readonly offset: number;
  /** The leader epoch of the last processed record, or -1 if unknown (KIP-320). */
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** Milliseconds since the epoch. */
  readonly commitTimestampMs: number;
  /** Set only if the client specified a retention time, which old versions of OffsetCommit allow. */
  readonly expireTimestampMs?: number;
}

/** Kafka has written this version since 2.1. Version 4 (flexible, with a topic id) can also be read. */
const versionWritten = 3;
/**
 * The version with an expiry time instead of a leader epoch. Clients that specify a retention time predate leader
 * epochs.
 */
const expiringVersion = 1;
const versionMax = 4;
const flexibleFrom = 4;

export function encodeOffsetCommit(value: OffsetCommitValue): Uint8Array {
  return bytesOf((writer) => {
    const { expireTimestampMs } = value;
    writer.int16(expireTimestampMs === undefined ? versionWritten : expiringVersion);
    writer.int64(value.offset);
    if (expireTimestampMs === undefined) writer.int32(value.leaderEpoch);
    writer.string(value.metadata, false);
    writer.int64(value.commitTimestampMs);
    if (expireTimestampMs !== undefined) writer.int64(expireTimestampMs);
  });
}

/** Versions 0 to 2 have no leader epoch, and only version 1 has an expiry time. Throws `ProtocolError`. */
export function decodeOffsetCommit(bytes: Uint8Array): OffsetCommitValue {
  const reader = new Reader(bytes);
  const version = reader.int16();
  if (version < 0 || version > versionMax) throw new ProtocolError('malformed', `offset value version ${version}`);
  const fields = new FieldReader(reader, version >= flexibleFrom);
  const offset = reader.int64();
  const leaderEpoch = version >= 3 ? reader.int32() : -1;
  const metadata = fields.string('metadata');
  const commitTimestampMs = reader.int64();
  const expireTimestampMs = version === expiringVersion ? reader.int64() : undefined;
  fields.skipTags();
  reader.finish();
  const value = { offset, leaderEpoch, metadata, commitTimestampMs };
  return expireTimestampMs === undefined ? value : { ...value, expireTimestampMs };
}
