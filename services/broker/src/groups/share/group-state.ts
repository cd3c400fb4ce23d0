import { type DeadJobPage, deadJobPage } from '../records/dead-job-page.ts';
import type { ShareGroupRecord, ShareValue, StoredRange } from '../records/share-group-records.ts';

/** The stored progress of a group in one partition. */
export interface StoredPartition {
  readonly topicId: string;
  readonly partition: number;
  /** Without a head, the slots are the remains of an interrupted deletion. */
  head: ShareValue<'share-head'> | null;
  readonly slots: Map<number, readonly StoredRange[]>;
  /** Includes pages of earlier state epochs, which `deadJobPagesOf` omits. */
  readonly pages: Map<number, StoredPage>;
}

interface StoredPage extends DeadJobPage {
  readonly index: number;
  readonly stateEpoch: number;
}

export function deadJobPagesOf({ head, pages }: StoredPartition): StoredPage[] {
  return [...pages.values()].filter(({ stateEpoch }) => stateEpoch === head?.stateEpoch);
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
      const stored: StoredPartition = partitions.get(partition) ?? {
        topicId,
        partition,
        head: null,
        slots: new Map(),
        pages: new Map(),
      };
      if (record.kind === 'share-head') stored.head = record.value;
      else if (record.kind === 'share-slot') put(stored.slots, record.slot, record.value?.ranges ?? null);
      else {
        const { page: index, value } = record;
        put(stored.pages, index, value && { ...deadJobPage(value.jobs), index, stateEpoch: value.stateEpoch });
      }
      put(partitions, partition, stored.head === null && stored.slots.size + stored.pages.size === 0 ? null : stored);
      put(this.topics, topicId, partitions.size === 0 ? null : partitions);
    }
  }

  records(group: string): readonly ShareGroupRecord[] {
    const records = this.partitions.flatMap((stored) => recordsOf(group, stored));
    for (const [member, value] of this.members) records.push({ kind: 'share-member', group, member, value });
    if (this.metadata !== null) records.push({ kind: 'share-group', group, value: this.metadata });
    return records;
  }

  /** Deletes the pages of dead jobs that belong to earlier state epochs. */
  outdatedPageTombstones(group: string): readonly ShareGroupRecord[] {
    return this.partitions.flatMap(({ topicId, partition, head, pages }) =>
      [...pages.values()]
        .filter(({ stateEpoch }) => stateEpoch !== head?.stateEpoch)
        .map(({ index }) => ({ kind: 'share-dead-jobs', group, topicId, partition, page: index, value: null })),
    );
  }

  topicTombstones(group: string, topicId: string): readonly ShareGroupRecord[] {
    return [...(this.topics.get(topicId)?.values() ?? [])].flatMap((stored) => recordsOf(group, stored).map(tombstone));
  }
}

/**
 * The head comes first because a deletion can span batches. A head that outlived its slots would declare their records
 * finished.
 */
function recordsOf(group: string, { topicId, partition, head, slots, pages }: StoredPartition): ShareGroupRecord[] {
  const key = { group, topicId, partition };
  const records: ShareGroupRecord[] = head === null ? [] : [{ kind: 'share-head', ...key, value: head }];
  for (const [slot, ranges] of slots) records.push({ kind: 'share-slot', ...key, slot, value: { ranges } });
  for (const [page, { stateEpoch, bytes }] of pages) {
    records.push({ kind: 'share-dead-jobs', ...key, page, value: { stateEpoch, jobs: bytes } });
  }
  return records;
}

export function tombstone(record: ShareGroupRecord): ShareGroupRecord {
  return { ...record, value: null };
}

function put<Key, Value>(map: Map<Key, Value>, key: Key, value: Value | null): void {
  if (value === null) map.delete(key);
  else map.set(key, value);
}
