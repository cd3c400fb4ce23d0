import { type Decoded, type Fields, schema, streamsFields } from '@naru/kafka-protocol';
import type { RecordKey, StreamsGroupKind, StreamsMemberKind } from './record-key.ts';
import { type ValueCodec, valueCodec } from './value-codec.ts';

const { array, int8, int32, int64, optionalStruct, string, structs } = schema;
const { endpoint, keyValue, taskIds, tasks, topology } = streamsFields;

const heldTasks = structs({
  ...taskIds,
  /** For each partition of active tasks, the member epoch in which it was assigned. */
  assignmentEpochs: array(int32(), { nullable: '0+', tag: 0, default: null }),
});

/** Kafka's record values of streams groups (KIP-1071), by the kind of their key. */
const codecs = {
  'streams-group': valueCodec({
    epoch: int32(),
    /** Hash of the tasks and settings at the start of the epoch. */
    metadataHash: int64(),
    /** The member that requested the shutdown of the application. Kafka keeps this in memory and skips the tag. */
    stoppedBy: string({ tag: 10_000, default: '' }),
  }),
  'streams-topology': valueCodec(topology),
  'streams-target-epoch': valueCodec({ assignmentEpoch: int32() }),
  'streams-member': valueCodec({
    instanceId: string({ nullable: '0+' }),
    rackId: string({ nullable: '0+' }),
    clientId: string(),
    clientHost: string(),
    rebalanceTimeoutMs: int32(),
    topologyEpoch: int32(),
    processId: string(),
    userEndpoint: optionalStruct(endpoint, { nullable: '0+' }),
    clientTags: structs(keyValue),
  }),
  'streams-target': valueCodec(tasks),
  'streams-current': valueCodec({
    memberEpoch: int32(),
    previousMemberEpoch: int32(),
    /** 1 is stable, 2 has tasks to revoke, and 3 waits for other members to revoke tasks. */
    state: int8(),
    activeTasks: heldTasks,
    standbyTasks: heldTasks,
    warmupTasks: heldTasks,
    activeTasksPendingRevocation: heldTasks,
    standbyTasksPendingRevocation: heldTasks,
    warmupTasksPendingRevocation: heldTasks,
  }),
} as const;

type StreamsKind = StreamsGroupKind | StreamsMemberKind;

export type StreamsValue<Kind extends StreamsKind> = Decoded<(typeof codecs)[Kind]['fields']>;

/** A record of a streams group. A null value is a tombstone. */
export type StreamsGroupRecord = {
  [Kind in StreamsKind]: {
    readonly kind: Kind;
    readonly group: string;
    readonly value: StreamsValue<Kind> | null;
  } & (Kind extends StreamsMemberKind ? { readonly member: string } : unknown);
}[StreamsKind];

type OfStreams<Keyed> = Extract<Keyed, { readonly kind: StreamsKind }>;

/** Whether a record or a key belongs to a streams group. */
export function isOfStreamsGroup<Keyed extends { readonly kind: string }>(keyed: Keyed): keyed is OfStreams<Keyed> {
  return Object.hasOwn(codecs, keyed.kind);
}

export function encodeStreamsValue({ kind, value }: StreamsGroupRecord): Uint8Array | null {
  return value && (codecs[kind] as ValueCodec<Fields>).encode(value);
}

/** Throws `ProtocolError`. */
export function decodeStreamsRecord(key: OfStreams<RecordKey>, value: Uint8Array | null): StreamsGroupRecord {
  return { ...key, value: value && codecs[key.kind].decode(value) } as StreamsGroupRecord;
}
