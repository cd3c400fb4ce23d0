import type { Steps } from '@naru/runtime';
import { bytesOf, itemBytes } from '../../memory/sizes.ts';
import type { ClassicGroup } from '../classic/classic-group.ts';
import type { GroupMetadataValue } from '../records/group-metadata-value.ts';
import type { GroupRecord } from '../records/group-record.ts';

export function groupBytes(groupId: string): number {
  return itemBytes.group + groupId.length;
}

export function offsetBytes(offset: { readonly metadata: string } | null | undefined): number {
  return offset ? itemBytes.offset + offset.metadata.length : 0;
}

/** Estimates the memory of the groups of one shard as their records take effect. */
export class Footprint {
  groupsBytes = 0;
  membersBytes = 0;
  /** The sizes of the records that a group merges into its state, by their keys. */
  readonly #merged = new Map<string, number>();
  /** The members of each classic group that have joined since it was last stored. */
  readonly #joining = new Map<string, number>();

  /** `sign` is -1 for a value that is replaced or deleted. */
  countClassic(groupId: string, value: GroupMetadataValue | null | undefined, sign: 1 | -1): void {
    if (!value) return;
    this.groupsBytes += sign * groupBytes(groupId);
    for (const member of value.members) this.membersBytes += sign * (itemBytes.member + bytesOf(member));
  }

  countMerged(record: GroupRecord): void {
    const { value, ...fields } = record;
    const key = Object.entries(fields).sort().join();
    let bytes = value === null ? 0 : 2 * (bytesOf(key) + bytesOf(value));
    if (value !== null && record.kind.endsWith('-group')) bytes += itemBytes.assigningGroup;
    if (value !== null && record.kind === 'share-head') bytes += itemBytes.assignment;
    if (record.kind === 'target-assignment') {
      for (const { partitions } of record.value?.topicPartitions ?? [])
        bytes += partitions.length * itemBytes.assignment;
    }
    this['member' in record ? 'membersBytes' : 'groupsBytes'] += bytes - (this.#merged.get(key) ?? 0);
    if (value === null) this.#merged.delete(key);
    else this.#merged.set(key, bytes);
  }

  joining(groupId: string, bytes: number): void {
    this.#joining.set(groupId, (this.#joining.get(groupId) ?? 0) + bytes);
    this.membersBytes += bytes;
  }

  /** Stops counting the joining members that have been stored or have left. */
  *settleJoins(groups: ReadonlyMap<string, ClassicGroup>): Steps {
    for (const [groupId, bytes] of this.#joining) {
      const group = groups.get(groupId);
      if (group === undefined || !group.hasJoiningMembers) {
        this.#joining.delete(groupId);
        this.membersBytes -= bytes;
      }
      yield;
    }
  }
}
