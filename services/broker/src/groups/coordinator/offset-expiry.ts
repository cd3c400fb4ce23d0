import type { ClassicGroup } from '../classic/classic-group.ts';
import type { GroupRecord } from '../records/group-record.ts';
import type { CommittedState } from './committed-state.ts';
import type { OffsetRecord } from './pending-transactional-offsets.ts';

export interface ExpiryInput {
  readonly committed: CommittedState;
  readonly groupId: string;
  /** Undefined for a group that has offsets only. */
  readonly group: Pick<ClassicGroup, 'subscribedTopics' | 'membersCount'> | undefined;
  /** The group's offsets that have not taken effect yet. A tombstone after them would undo their commit. */
  readonly pending?: readonly OffsetRecord[] | undefined;
  readonly nowWallMs: number;
  /** `offsets.retention.minutes`. */
  readonly retentionMs: number;
  /** Only offsets with an expiry time of their own expire. */
  readonly keepsOffsets?: boolean;
}

/**
 * Returns tombstones for expired records (KIP-211, KIP-496):
 * - offsets of a group that has been empty for the retention time;
 * - offsets of a group with members, for topics that no member subscribes to;
 * - offsets with an expiry time of their own, at that time;
 * - the group itself, when it is empty and has no offsets left.
 *
 * Nothing expires while the subscriptions of a group are unknown.
 */
export function expired(input: ExpiryInput): readonly GroupRecord[] {
  const { committed, groupId: group, group: machine, pending = [], nowWallMs, retentionMs } = input;
  const subscribed = machine === undefined ? new Set<string>() : machine.subscribedTopics;
  if (subscribed === undefined) return [];
  const isEmpty = machine === undefined || machine.membersCount === 0;
  const emptySinceMs = isEmpty ? (committed.classicGroups.get(group)?.stateTimestampMs ?? -1) : -1;
  const offsetsMs = input.keepsOffsets ? Number.POSITIVE_INFINITY : retentionMs;
  const records: GroupRecord[] = [];
  let isSomethingLeft = false;
  for (const { topic, partition, value } of committed.allOffsetsOf(group)) {
    const expiresAtMs = value.expireTimestampMs ?? Math.max(value.commitTimestampMs, emptySinceMs) + offsetsMs;
    const isOver = !subscribed.has(topic) && expiresAtMs <= nowWallMs;
    if (isOver && !pending.some((next) => next.topic === topic && next.partition === partition)) {
      records.push({ kind: 'offset', group, topic, partition, value: null });
    } else {
      isSomethingLeft = true;
    }
  }
  const isGroupOver = isEmpty && !isSomethingLeft && emptySinceMs + retentionMs <= nowWallMs;
  if (isGroupOver) records.push(...committed.tombstonesOf(group));
  return records;
}
