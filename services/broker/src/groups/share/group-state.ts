import type { ShareGroupRecord, ShareValue, StoredRange } from '../records/share-group-records.ts';

/** The stored progress of a group in one partition. */
export interface StoredPartition {
  readonly topicId: string;
  readonly partition: number;
  /** Without a head, the slots are the remains of an interrupted deletion. */
  head: ShareValue<'share-head'> | null;
  readonly slots: Map<number, readonly StoredRange[]>;
}

/** The contents of a share group's records. Compaction reorders the keys, so any order gives the same state. */
export class ShareGroupState {
  metadata: ShareValue<'share-group'> | null = null;
  readonly members = new Map<string, ShareValue<'share-member'>>();
  /** By topic id, then partition. */
  readonly topics = new Map<string, Map<number, StoredPartition>>();

  get isBlank(): boolean {
    return this.metadata === null && this.members.size === 0 && this.topics.size === 0;
  }

  get partitions(): readonly StoredPartition[] {
    return [...this.topics.values()].flatMap((partitions) => [...partitions.values()]);
  }

  apply(record: ShareGroupRecord): void {
    if (record.kind === 'share-group') this.metadata = record.value;
    else if (record.kind === 'share-member') put(this.members, record.member, record.value);
    else {
      const { topicId, partition } = record;
      const partitions = this.topics.get(topicId) ?? new Map<number, StoredPartition>();
      const stored: StoredPartition = partitions.get(partition) ?? { topicId, partition, head: null, slots: new Map() };
      if (record.kind === 'share-head') stored.head = record.value;
      else put(stored.slots, record.slot, record.value?.ranges ?? null);
      put(partitions, partition, stored.head === null && stored.slots.size === 0 ? null : stored);
      put(this.topics, topicId, partitions.size === 0 ? null : partitions);
    }
  }

  records(group: string): readonly ShareGroupRecord[] {
    const records = this.partitions.flatMap((stored) => recordsOf(group, stored));
    for (const [member, value] of this.members) records.push({ kind: 'share-member', group, member, value });
    if (this.metadata !== null) records.push({ kind: 'share-group', group, value: this.metadata });
    return records;
  }

  topicTombstones(group: string, topicId: string): readonly ShareGroupRecord[] {
    return [...(this.topics.get(topicId)?.values() ?? [])].flatMap((stored) => recordsOf(group, stored).map(tombstone));
  }
}

/**
 * The head comes first because a deletion can span batches. A head that outlived its slots would declare their records
 * finished.
 */
function recordsOf(group: string, { topicId, partition, head, slots }: StoredPartition): ShareGroupRecord[] {
  const key = { group, topicId, partition };
  const records: ShareGroupRecord[] = head === null ? [] : [{ kind: 'share-head', ...key, value: head }];
  for (const [slot, ranges] of slots) records.push({ kind: 'share-slot', ...key, slot, value: { ranges } });
  return records;
}

export function tombstone(record: ShareGroupRecord): ShareGroupRecord {
  return { ...record, value: null };
}

function put<Key, Value>(map: Map<Key, Value>, key: Key, value: Value | null): void {
  if (value === null) map.delete(key);
  else map.set(key, value);
}
