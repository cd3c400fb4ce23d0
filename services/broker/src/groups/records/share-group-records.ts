import { type Decoded, type Fields, ProtocolError, schema } from '@naru/kafka-protocol';
import { decodeDeadJobs } from './dead-job-page.ts';
import type { ShareKey } from './record-key.ts';
import { type ValueCodec, valueCodec } from './value-codec.ts';

const { array, bool, bytes, int8, int32, int64, string, structs } = schema;

const slotsCount = 64;
/** Twice the number of unfinished records at which a leader stops acquiring. */
const rangesMax = 20_000;
const rangeStateMax = 3;
const bitmapBytesMax = 32;
/** Over twice the number of half-full pages that the dead jobs of a leader can occupy. */
const deadJobPagesMax = 4_096;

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
    // Release 0.4.0 skips the tags.
    discarded: int64({ tag: 0, default: 0 }),
    evicted: int64({ tag: 1, default: 0 }),
    lost: int64({ tag: 2, default: 0 }),
    deadLetterTopic: string({ tag: 3, default: '' }),
    isOrdered: bool({ tag: 4, default: false }),
  }),
  'share-slot': valueCodec({
    ranges: structs({
      firstOffset: int64(),
      lastOffset: int64(),
      deliveryCount: int32(),
      state: int8(),
      dueMs: int64(),
      failureCount: int32({ tag: 0, default: -1 }),
      unfinished: bytes({ tag: 1, nullable: '0+', default: null }),
    }),
  }),
  'share-dead-jobs': valueCodec({
    /** Release 0.4.0 skips these records, so its resets and deletions leave pages of earlier epochs behind. */
    stateEpoch: int64(),
    jobs: bytes(),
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

export function awaitsDeadLetter({ state }: Pick<StoredRange, 'state'>): boolean {
  return state >= 2;
}

export function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/** Writes and the decoder apply the same limits, so that every stored record can be loaded. */
export function isWithinLimits(record: ShareGroupRecord): boolean {
  if (record.kind === 'share-head' && record.value !== null) {
    const { stateEpoch, sequence, nextOffset, dead, discarded, evicted, lost } = record.value;
    return [stateEpoch, sequence, nextOffset, dead, discarded, evicted, lost].every(isCount);
  }
  if (record.kind === 'share-dead-jobs') {
    return isCount(record.page) && record.page < deadJobPagesMax && (record.value === null || isPage(record.value));
  }
  if (record.kind !== 'share-slot') return true;
  const ranges = record.value?.ranges ?? [];
  return isCount(record.slot) && record.slot < slotsCount && ranges.length <= rangesMax && ranges.every(isRange);
}

function isPage({ stateEpoch, jobs }: ShareValue<'share-dead-jobs'>): boolean {
  try {
    return isCount(stateEpoch) && decodeDeadJobs(jobs).length > 0;
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    return false;
  }
}

function isRange(range: StoredRange): boolean {
  const { firstOffset, lastOffset, deliveryCount, failureCount, state, dueMs, unfinished } = range;
  const bitmapBytes = Math.floor(lastOffset / 8) - Math.floor(firstOffset / 8) + 1;
  if (unfinished && (unfinished.length !== bitmapBytes || bitmapBytes > bitmapBytesMax)) return false;
  const hasOffsets = isCount(firstOffset) && isCount(lastOffset) && firstOffset <= lastOffset;
  const hasCounts = isCount(deliveryCount) && failureCount >= -1;
  return hasOffsets && hasCounts && isCount(dueMs) && isCount(state) && state <= rangeStateMax;
}

export function encodeShareValue({ kind, value }: ShareGroupRecord): Uint8Array | null {
  return value && (codecs[kind] as ValueCodec<Fields>).encode(value);
}

/** Throws `ProtocolError`. */
export function decodeShareRecord(key: ShareKey, value: Uint8Array | null): ShareGroupRecord {
  const record = { ...key, value: value && codecs[key.kind].decode(value) } as ShareGroupRecord;
  if (!isWithinLimits(record)) throw new ProtocolError('malformed', `a field of a ${key.kind} record is out of range`);
  // The record outlives the buffer of the log.
  for (const range of record.kind === 'share-slot' ? (record.value?.ranges ?? []) : []) {
    if (range.unfinished) Object.assign(range, { unfinished: new Uint8Array(range.unfinished) });
  }
  return record;
}
