import { type Decoded, type Fields, ProtocolError, schema } from '@naru/kafka-protocol';
import type { ShareKey } from './record-key.ts';
import { type ValueCodec, valueCodec } from './value-codec.ts';

const { array, bool, int8, int32, int64, string, structs } = schema;

const slotsCount = 64;
/** Twice the number of unfinished records at which a leader stops acquiring. */
const rangesMax = 20_000;
const rangeStateMax = 3;

/** The first two values are Kafka's (KIP-932). `share_state.proto` describes the fields of the others. */
const codecs = {
  'share-group': valueCodec({
    epoch: int32(),
    /** Hash of the subscribed topics and their partition counts at the start of the epoch. */
    metadataHash: int64(),
  }),
  'share-member': valueCodec({
    rackId: string({ nullable: '0+' }),
    clientId: string(),
    clientHost: string(),
    subscribedTopicNames: array(string()),
    /** Set for members that use gRPC. Kafka skips the tag. */
    takesAllPartitions: bool({ tag: 10_000, default: false }),
  }),
  'share-head': valueCodec({
    stateEpoch: int64(),
    leaderEpoch: int32(),
    sequence: int64(),
    /** The partition count of the topic when the group began to consume it. */
    initialPartitions: int32(),
    nextOffset: int64(),
    lastBatchEpoch: int32(),
    dead: int64(),
  }),
  'share-slot': valueCodec({
    ranges: structs({
      firstOffset: int64(),
      lastOffset: int64(),
      deliveryCount: int32(),
      state: int8(),
      dueMs: int64(),
    }),
  }),
} as const;

type ShareKind = ShareKey['kind'];

export type ShareValue<Kind extends ShareKind> = Decoded<(typeof codecs)[Kind]['fields']>;
export type StoredRange = ShareValue<'share-slot'>['ranges'][number];

/** A record of a share group. A null value is a tombstone. */
export type ShareGroupRecord = {
  [Kind in ShareKind]: Extract<ShareKey, { readonly kind: Kind }> & { readonly value: ShareValue<Kind> | null };
}[ShareKind];

/** Whether a record or a key belongs to a share group. */
export function isOfShareGroup<Keyed extends { readonly kind: string }>(
  keyed: Keyed,
): keyed is Extract<Keyed, { readonly kind: ShareKind }> {
  return Object.hasOwn(codecs, keyed.kind);
}

export function awaitsDeadLetter({ state }: StoredRange): boolean {
  return state >= 2;
}

export function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/** Writes and the decoder apply the same limits, so that every stored record can be loaded. */
export function isWithinLimits(record: ShareGroupRecord): boolean {
  if (record.kind === 'share-head' && record.value !== null) {
    const { stateEpoch, sequence, nextOffset, dead } = record.value;
    return isCount(stateEpoch) && isCount(sequence) && isCount(nextOffset) && isCount(dead);
  }
  if (record.kind !== 'share-slot') return true;
  const ranges = record.value?.ranges ?? [];
  return isCount(record.slot) && record.slot < slotsCount && ranges.length <= rangesMax && ranges.every(isRange);
}

function isRange({ firstOffset, lastOffset, deliveryCount, state, dueMs }: StoredRange): boolean {
  const hasOffsets = isCount(firstOffset) && isCount(lastOffset) && firstOffset <= lastOffset;
  return hasOffsets && isCount(deliveryCount) && isCount(dueMs) && isCount(state) && state <= rangeStateMax;
}

export function encodeShareValue({ kind, value }: ShareGroupRecord): Uint8Array | null {
  return value && (codecs[kind] as ValueCodec<Fields>).encode(value);
}

/** Throws `ProtocolError`. */
export function decodeShareRecord(key: ShareKey, value: Uint8Array | null): ShareGroupRecord {
  const record = { ...key, value: value && codecs[key.kind].decode(value) } as ShareGroupRecord;
  if (!isWithinLimits(record)) throw new ProtocolError('malformed', `a field of a ${key.kind} record is out of range`);
  return record;
}
