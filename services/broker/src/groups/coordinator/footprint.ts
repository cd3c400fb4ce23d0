import { bytesOf, itemBytes, sumOf, textBytes } from '../../memory/sizes.ts';
import type { GroupMetadataValue } from '../records/group-metadata-value.ts';
import type { GroupRecord } from '../records/group-record.ts';

export function groupBytes(groupId: string): number {
  return itemBytes.group + groupId.length;
}

export function offsetBytes(offset: { readonly metadata: string } | null | undefined): number {
  return offset ? itemBytes.offset + textBytes(offset.metadata) : 0;
}

/** A group has its state twice, as appended and as replicated. Both share most of a record's value. */
export function storedBytes(valueBytes: number): number {
  return Math.trunc(1.25 * valueBytes);
}

export function assignmentBytes(record: GroupRecord): number {
  const sizeOf = (lists: readonly { readonly partitions: readonly number[] }[] = []): number =>
    sumOf(lists, ({ partitions }) => partitions.length * itemBytes.assignment);
  if (record.kind === 'target-assignment') return sizeOf(record.value?.topicPartitions);
  if (record.kind === 'streams-target') return sizeOf(record.value?.activeTasks) + sizeOf(record.value?.standbyTasks);
  return record.kind === 'group' ? sumOf(record.value?.members ?? [], ({ assignment }) => assignment.length) : 0;
}

/** Estimates the memory of the groups of one shard as their records take effect. */
export class Footprint {
  groupsBytes = 0;
  membersBytes = 0;
  /** The sizes of the records that a group merges into its state, by their keys. */
  readonly #merged = new Map<string, number>();

  /** `sign` is -1 for a value that is replaced or deleted. */
  countClassic(groupId: string, value: GroupMetadataValue | null | undefined, sign: 1 | -1): void {
    if (!value) return;
    this.groupsBytes += sign * groupBytes(groupId);
    for (const member of value.members) this.membersBytes += sign * (itemBytes.member + bytesOf(member));
  }

  countMerged(record: GroupRecord): void {
    const { value, ...fields } = record;
    const key = Object.entries(fields).sort().join();
    let bytes = value === null ? 0 : storedBytes(bytesOf(key) + bytesOf(value)) + assignmentBytes(record);
    if (value !== null && record.kind.endsWith('-group')) bytes += itemBytes.assigningGroup;
    if (value !== null && record.kind === 'share-head') bytes = itemBytes.shareProgress + bytesOf(key);
    if (record.kind === 'share-member') bytes += (record.value?.subscribedTopicNames.length ?? 0) * itemBytes.topic;
    this['member' in record ? 'membersBytes' : 'groupsBytes'] += bytes - (this.#merged.get(key) ?? 0);
    if (value === null) this.#merged.delete(key);
    else this.#merged.set(key, bytes);
  }
}
