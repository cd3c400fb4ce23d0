import type { Logger } from '@naru/observability';
import type { Clock, Steps } from '@naru/runtime';
import type { MemoryBudget } from '../../memory/budget.ts';
import { itemBytes, sumOf } from '../../memory/sizes.ts';
import { groupBytes, offsetBytes } from './footprint.ts';
import type { GroupShard } from './group-shard.ts';

interface IdleGroupsOptions {
  readonly memory: Pick<MemoryBudget, 'limitBytes'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface RemovedGroup {
  readonly group: string;
  readonly topics: readonly string[];
  /** The wall-clock time of its last member or commit. */
  readonly usedMs: number;
  /** Monotonic. */
  readonly removedMs: number;
}

/** Long idle groups may take this share of the memory, up to a size that loads quickly. */
const memoryShare = 0.1;
const idleBytesMax = 128 * 1_048_576;
const reportedMs = 24 * 3_600_000;
const reportedMax = 200;

/** Bounds the groups that throwaway ids leave behind while offsets do not expire. The longest idle ones go first. */
export class IdleGroups {
  readonly #options: IdleGroupsOptions;
  /** The groups beyond the limit, with the time of their last use. */
  #surplus = new Map<string, number>();
  #removed: RemovedGroup[] = [];

  constructor(options: IdleGroupsOptions) {
    this.#options = options;
  }

  /** The latest removals of the last 24 hours, the newest first. */
  get removed(): readonly RemovedGroup[] {
    const sinceMs = this.#options.clock.monotonicMs() - reportedMs;
    return this.#removed.filter(({ removedMs }) => removedMs > sinceMs);
  }

  /** Only groups that were last used before `idleBeforeMs` count. Within the limit, no group is examined. */
  async findSurplus(shards: readonly GroupShard[], idleBeforeMs: () => number): Promise<void> {
    let roomBytes = Math.min(idleBytesMax, memoryShare * this.#options.memory.limitBytes);
    this.#surplus = new Map();
    if (sumOf(shards, ({ committed }) => committed.footprint.groupsBytes) <= roomBytes) return;
    const beforeMs = idleBeforeMs();
    const idle: { group: string; usedMs: number; bytes: number }[] = [];
    function* walk(shard: GroupShard): Steps {
      for (const group of shard.committed.groupsWithOffsets) {
        const usedMs = usedMsOf(shard, group);
        if (usedMs < beforeMs) idle.push({ group, usedMs, bytes: bytesOfGroup(shard, group) });
        yield;
      }
    }
    for (const shard of shards) await shard.work(walk(shard));
    for (const { group, usedMs, bytes } of idle.sort((a, b) => b.usedMs - a.usedMs)) {
      roomBytes -= bytes;
      if (roomBytes < 0) this.#surplus.set(group, usedMs);
    }
  }

  /** Whether the caller must remove the group now, which is then reported. A group that was used meanwhile stays. */
  takeSurplus(shard: GroupShard, group: string): boolean {
    const usedMs = this.#surplus.get(group);
    if (usedMs === undefined) return false;
    this.#surplus.delete(group);
    if (usedMs !== usedMsOf(shard, group)) return false;
    const { clock, logger } = this.#options;
    const topics = [...shard.committed.offsetsOf(group).keys()];
    const offsets = Array.from(
      shard.committed.allOffsetsOf(group),
      ({ topic, partition, value }) => `${topic},${partition},${value.offset}`,
    );
    logger.warn({ groupId: group, usedMs, offsets }, 'removing an idle group, because too many groups are idle');
    this.#removed = [{ group, topics, usedMs, removedMs: clock.monotonicMs() }, ...this.#removed].slice(0, reportedMax);
    return true;
  }
}

/** The time of the last member or commit. Infinite while the group has members. */
function usedMsOf(shard: GroupShard, group: string): number {
  const { committed } = shard;
  const machine = shard.find(group);
  if (machine !== undefined && (machine.membersCount > 0 || machine.subscribedTopics === undefined))
    return Number.POSITIVE_INFINITY;
  const state = committed.serverAssignedGroups.get(group) ?? committed.streamsGroups.get(group);
  let usedMs = state ? committed.membersChangedMs(state) : (committed.classicGroups.get(group)?.stateTimestampMs ?? -1);
  for (const { value } of committed.allOffsetsOf(group))
    usedMs = Math.max(usedMs, value.commitTimestampMs, value.expireTimestampMs ?? -1);
  return usedMs;
}

function bytesOfGroup({ committed }: GroupShard, group: string): number {
  let bytes = itemBytes.offsetTable + group.length;
  if (committed.classicGroups.has(group)) bytes += groupBytes(group);
  else if (committed.serverAssignedGroups.has(group) || committed.streamsGroups.has(group))
    bytes += itemBytes.assigningGroup;
  for (const partitions of committed.offsetsOf(group).values())
    bytes += itemBytes.offsetTable + sumOf(partitions.values(), offsetBytes);
  return bytes;
}
