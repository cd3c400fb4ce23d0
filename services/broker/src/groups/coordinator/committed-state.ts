import { itemBytes } from '../../memory/sizes.ts';
import type { Marker, Origin } from '../../state-topics/transactional-writes.ts';
import { LossTable } from '../losses/loss-table.ts';
import type { GroupMetadataValue } from '../records/group-metadata-value.ts';
import type { GroupRecord } from '../records/group-record.ts';
import type { OffsetCommitValue } from '../records/offset-commit-value.ts';
import { isOfShareGroup } from '../records/share-group-records.ts';
import { isOfStreamsGroup } from '../records/streams-group-records.ts';
import { ServerAssignedGroupState } from '../server-assigned/group-state.ts';
import { ShareGroupState } from '../share/group-state.ts';
import { StreamsGroupState } from '../streams/group-state.ts';
import { Footprint, offsetBytes } from './footprint.ts';
import { PendingTransactionalOffsets } from './pending-transactional-offsets.ts';

export interface CommittedOffset {
  readonly topic: string;
  readonly partition: number;
  readonly value: OffsetCommitValue;
}

/** Committed offsets of one group, by topic, then partition. */
export type GroupOffsets = ReadonlyMap<string, ReadonlyMap<number, OffsetCommitValue>>;

const noOffsets: GroupOffsets = new Map();
const ofNoTransaction: Origin = { offset: Number.POSITIVE_INFINITY, producerId: undefined };

/**
 * The groups and offsets in the log of one `__consumer_offsets` partition, up to some offset. Only `apply` changes
 * them, when a new leader loads the log and when the leader's own writes are replicated (G8).
 */
export class CommittedState {
  readonly #classicGroups = new Map<string, GroupMetadataValue>();
  readonly #serverAssignedGroups = new Map<string, ServerAssignedGroupState>();
  readonly #streamsGroups = new Map<string, StreamsGroupState>();
  readonly #shareGroups = new Map<string, ShareGroupState>();
  readonly #offsets = new Map<string, Map<string, Map<number, OffsetCommitValue>>>();
  readonly #membersChangedMs = new WeakMap<object, number>();
  readonly #wallMs: () => number;
  /** Offsets of open transactions. */
  readonly undecided = new PendingTransactionalOffsets();
  readonly losses = new LossTable();
  /** Called before a record takes effect. */
  onApplying: ((record: GroupRecord, isOfTransaction: boolean) => void) | undefined;
  readonly footprint = new Footprint();
  /** Called after a record has taken effect. */
  onApplied: ((record: GroupRecord) => void) | undefined;

  constructor(wallMs = (): number => 0) {
    this.#wallMs = wallMs;
  }

  /** Classic groups. */
  get classicGroups(): ReadonlyMap<string, GroupMetadataValue> {
    return this.#classicGroups;
  }

  /** Server-assigned groups. */
  get serverAssignedGroups(): ReadonlyMap<string, ServerAssignedGroupState> {
    return this.#serverAssignedGroups;
  }

  get streamsGroups(): ReadonlyMap<string, StreamsGroupState> {
    return this.#streamsGroups;
  }

  /** Share groups have no committed offsets, and the other queries of this class leave them out. */
  get shareGroups(): ReadonlyMap<string, ShareGroupState> {
    return this.#shareGroups;
  }

  get groupIds(): readonly string[] {
    return [...this.#classicGroups.keys(), ...this.#serverAssignedGroups.keys(), ...this.#streamsGroups.keys()];
  }

  /** Ids of the groups that have committed offsets. */
  get groupsWithOffsets(): Iterable<string> {
    return this.#offsets.keys();
  }

  has(group: string): boolean {
    if (this.#classicGroups.has(group) || this.#serverAssignedGroups.has(group)) return true;
    return this.#streamsGroups.has(group) || this.#offsets.has(group) || this.undecided.has(group);
  }

  offset(group: string, topic: string, partition: number): OffsetCommitValue | undefined {
    return this.#offsets.get(group)?.get(topic)?.get(partition);
  }

  offsetsOf(group: string): GroupOffsets {
    return this.#offsets.get(group) ?? noOffsets;
  }

  *allOffsetsOf(group: string): Iterable<CommittedOffset> {
    for (const [topic, partitions] of this.offsetsOf(group)) {
      for (const [partition, value] of partitions) yield { topic, partition, value };
    }
  }

  /** When the latest epoch of a group has begun. In a group without members, that is when the last one has left. */
  membersChangedMs(state: ShareGroupState | ServerAssignedGroupState | StreamsGroupState): number {
    return this.#membersChangedMs.get(state) ?? -1;
  }

  /** Tombstones for all records of a group except its offsets. */
  tombstonesOf(group: string): readonly GroupRecord[] {
    if (this.#classicGroups.has(group)) return [{ kind: 'group', group, value: null }];
    const records = (this.#serverAssignedGroups.get(group) ?? this.#streamsGroups.get(group))?.records(group) ?? [];
    return records.map((record) => ({ ...record, value: null }));
  }

  /** Applies the offsets of a committed transaction, and drops those of an aborted one. */
  applyMarker({ producerId, outcome }: Marker): void {
    for (const { record, offset } of this.undecided.take(producerId)) {
      if (outcome === 'commit') this.apply(record, { offset, producerId: undefined }, true);
    }
  }

  apply(
    record: GroupRecord,
    { offset, producerId, timestampMs }: Origin = ofNoTransaction,
    isOfTransaction = false,
  ): void {
    if (record.kind === 'offset') {
      if (producerId !== undefined) {
        this.undecided.add(producerId, record, offset);
        return;
      }
      this.undecided.overwritten(record, offset);
    }
    this.onApplying?.(record, isOfTransaction);
    this.#store(record);
    const state = this.#stateWithEpoch(record);
    if (state !== undefined) this.#membersChangedMs.set(state, timestampMs ?? this.#wallMs());
    this.onApplied?.(record);
  }

  #stateWithEpoch({ kind, group }: GroupRecord): object | undefined {
    if (kind === 'share-group') return this.#shareGroups.get(group);
    if (kind === 'consumer-group') return this.#serverAssignedGroups.get(group);
    return kind === 'streams-group' ? this.#streamsGroups.get(group) : undefined;
  }

  #store(record: GroupRecord): void {
    switch (record.kind) {
      case 'loss':
        this.footprint.groupsBytes += itemBytes.loss * ((record.value ? 1 : 0) - (this.losses.get(record) ? 1 : 0));
        this.losses.apply(record);
        return;
      case 'group':
        this.footprint.countClassic(record.group, this.#classicGroups.get(record.group), -1);
        this.footprint.countClassic(record.group, record.value, 1);
        if (record.value === null) this.#classicGroups.delete(record.group);
        else this.#classicGroups.set(record.group, record.value);
        return;
      case 'offset':
        if (record.value === null) this.#removeOffset(record.group, record.topic, record.partition);
        else this.#setOffset(record.group, record.topic, record.partition, record.value);
        return;
      default:
        this.footprint.countMerged(record);
        if (isOfShareGroup(record)) applyToGroup(this.#shareGroups, ShareGroupState, record);
        else if (isOfStreamsGroup(record)) applyToGroup(this.#streamsGroups, StreamsGroupState, record);
        else applyToGroup(this.#serverAssignedGroups, ServerAssignedGroupState, record);
    }
  }

  #setOffset(group: string, topic: string, partition: number, value: OffsetCommitValue): void {
    const topics = this.#offsets.get(group) ?? new Map<string, Map<number, OffsetCommitValue>>();
    const partitions = topics.get(topic) ?? new Map<number, OffsetCommitValue>();
    if (topics.size === 0) this.footprint.groupsBytes += itemBytes.offsetTable + group.length;
    if (partitions.size === 0) this.footprint.groupsBytes += itemBytes.offsetTable;
    this.footprint.groupsBytes += offsetBytes(value) - offsetBytes(partitions.get(partition));
    this.#offsets.set(group, topics.set(topic, partitions.set(partition, value)));
  }

  #removeOffset(group: string, topic: string, partition: number): void {
    const topics = this.#offsets.get(group);
    const partitions = topics?.get(topic);
    this.footprint.groupsBytes -= offsetBytes(partitions?.get(partition));
    partitions?.delete(partition);
    if (partitions?.size !== 0) return;
    topics?.delete(topic);
    this.footprint.groupsBytes -= itemBytes.offsetTable;
    if (topics?.size !== 0) return;
    this.#offsets.delete(group);
    this.footprint.groupsBytes -= itemBytes.offsetTable + group.length;
  }
}

function applyToGroup<Own extends GroupRecord, State extends { readonly isBlank: boolean; apply(record: Own): void }>(
  groups: Map<string, State>,
  Blank: new () => State,
  record: Own,
): void {
  const state = groups.get(record.group) ?? new Blank();
  state.apply(record);
  if (state.isBlank) groups.delete(record.group);
  else groups.set(record.group, state);
}
