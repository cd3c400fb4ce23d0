import type { Steps } from '@naru/runtime';
import type { GroupCoordinator } from '../groups/coordinator/group-coordinator.ts';
import type { GroupShard } from '../groups/coordinator/group-shard.ts';
import type { MemoryBudget } from '../memory/budget.ts';
import { bytesOf, itemBytes, sumOf, textBytes, topicSettingsBytes } from '../memory/sizes.ts';
import { emptyImage, type MetadataImage, type TopicImage } from '../metadata/metadata-image.ts';
import { SharedMap } from '../metadata/shared-map.ts';
import type { ScheduleCoordinator } from '../schedules/schedule-coordinator.ts';
import type { ShareLeader } from '../shares/share-leader.ts';
import type { TransactionCoordinator } from '../transactions/coordinator/transaction-coordinator.ts';

export interface CountedParts {
  readonly brokerId: number;
  readonly image: () => MetadataImage;
  readonly logs: { readonly count: number; readonly logs: Iterable<{ readonly sizeBytes: number }> };
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly shares: ShareLeader;
  readonly schedules: ScheduleCoordinator;
}

interface LedState {
  readonly partition: { readonly topic: string; readonly index: number };
  readonly bytes: number;
}

const logBytes = itemBytes.replica + itemBytes.segment;

/** Charges the collections of a broker to its budget of memory. `LogMemory` counts producers and segments. */
export class MemoryCensus {
  readonly #budget: MemoryBudget;
  readonly #parts: CountedParts;
  #counted = emptyImage;
  #partitionsCount = 0;
  #replicasCount = 0;
  #settingsBytes = 0;
  /** There can be thousands of partitions with idle queues, so their sums are kept until something changes. */
  #ofShares = { version: -1, zxid: emptyImage.zxid, bytes: new Map<number, number>() };

  constructor(budget: MemoryBudget, parts: CountedParts) {
    const { logs, groups, transactions, shares, schedules } = parts;
    this.#budget = budget;
    this.#parts = parts;
    budget.count('transactional-ids', () =>
      sumOf(transactions.allShards, ({ transactions: { bytes, openBytes } }) => bytes - openBytes),
    );
    const openBytes = (): number => sumOf(transactions.allShards, (shard) => shard.transactions.openBytes);
    const unopenedBytes = (): number => Math.max(0, this.#replicasCount - logs.count) * logBytes;
    budget.promisedBytes = () => openBytes() + shares.promisedBytes + unopenedBytes();
    budget.unwrittenBytes = () => sumOf(logs.logs, ({ sizeBytes }) => (sizeBytes === 0 ? itemBytes.firstRecords : 0));
    budget.backupBytes = () => this.#partitionsCount * itemBytes.backedUpPartition;
    budget.count('transactions', openBytes);
    budget.count('transactions', () => sumOf(groups.allShards, ({ committed }) => committed.undecided.bytes));
    budget.count('groups', () => sumOf(groups.allShards, ({ committed }) => committed.footprint.groupsBytes));
    budget.count('members', () => sumOf(groups.allShards, membersBytes));
    budget.count('share-partitions', () => shares.bytes);
    budget.count('scheduled-records', () => sumOf(schedules.shards.all, ({ bytes }) => bytes));
    budget.count('partitions', () => this.#partitionsCount * itemBytes.partition + this.#replicasCount * logBytes);
    budget.count('settings', () => this.#settingsBytes);
  }

  /** Counts the metadata that has changed. */
  *countMetadata(): Steps {
    const [before, after] = [this.#counted, this.#parts.image()];
    let [partitionsCount, replicasCount, settingsBytes] = [0, 0, 0];
    for (const name of SharedMap.differences(before.topics, after.topics)) {
      const [previous, next] = [before.topics.get(name), after.topics.get(name)];
      partitionsCount += (next?.partitions.length ?? 0) - (previous?.partitions.length ?? 0);
      replicasCount += this.#replicasOf(next) - this.#replicasOf(previous);
      settingsBytes += topicSettingsBytes(next?.config) - topicSettingsBytes(previous?.config);
      yield;
    }
    for (const key of SharedMap.differences(before.acls, after.acls)) {
      settingsBytes += aclsBytes(after, key) - aclsBytes(before, key);
      yield;
    }
    for (const part of ['users', 'clientQuotas', 'resourceConfigs', 'brokerConfigs'] as const)
      settingsBytes +=
        (yield* bytesOnlyIn(after[part], before[part])) - (yield* bytesOnlyIn(before[part], after[part]));
    this.#counted = after;
    this.#partitionsCount += partitionsCount;
    this.#replicasCount += replicasCount;
    this.#settingsBytes += settingsBytes;
    // A broker opens its logs before it has the metadata, so the measurement has already charged them as `other`.
    if (before === emptyImage) this.#budget.reconcile();
  }

  #replicasOf(topic: TopicImage | undefined): number {
    return sumOf(topic?.partitions ?? [], ({ replicas }) => Number(replicas.includes(this.#parts.brokerId)));
  }

  /** Counts what does not report its own changes. */
  *countRest(): Steps {
    for (const shard of this.#parts.groups.shards) yield* shard.memory.recount();
  }

  /**
   * The state that each other broker would take over if this one failed. Nothing is reserved for a second failure,
   * because every restart would otherwise cause refusals.
   */
  failoverBytes(): ReadonlyMap<number, number> {
    const { groups, transactions, shares, schedules, image } = this.#parts;
    const ofGroups = groups.shards.map((shard) => ({
      partition: shard.partition,
      bytes: shard.committed.footprint.groupsBytes + shard.committed.undecided.bytes + membersBytes(shard),
    }));
    const ofIds = transactions.shards.map(({ partition, transactions: { bytes } }) => ({ partition, bytes }));
    if (this.#ofShares.version !== shares.bytesVersion || this.#ofShares.zxid !== image().zxid) {
      const all = Array.from(shares.bytesByPartition, ([partition, bytes]) => ({ partition, bytes }));
      this.#ofShares = { version: shares.bytesVersion, zxid: image().zxid, bytes: this.#bySuccessor(all) };
    }
    return this.#bySuccessor([...ofGroups, ...ofIds, ...schedules.shards.active], new Map(this.#ofShares.bytes));
  }

  #bySuccessor(states: readonly LedState[], sums = new Map<number, number>()): Map<number, number> {
    const { image, brokerId } = this.#parts;
    for (const { partition, bytes } of states) {
      const { replicas = [], state } = image().topics.get(partition.topic)?.partitions[partition.index] ?? {};
      const successor = replicas.find((id) => id !== brokerId);
      if (successor === undefined || state?.isr.length !== replicas.length) continue;
      sums.set(successor, (sums.get(successor) ?? 0) + bytes);
    }
    return sums;
  }
}

function aclsBytes({ acls }: MetadataImage, key: string): number {
  const entries = acls.get(key)?.entries;
  if (entries === undefined) return 0;
  const ofEntries = sumOf(entries, ({ principal, host }) => itemBytes.acl + textBytes(principal) + host.length);
  return itemBytes.aclResource + 2 * textBytes(key) + ofEntries;
}

function membersBytes({ committed, memory }: GroupShard): number {
  return committed.footprint.membersBytes + memory.unstoredBytes;
}

/** The size of the entries that `other` does not share. */
function* bytesOnlyIn(one: ReadonlyMap<string, object>, other: ReadonlyMap<string, object>): Steps<number> {
  let [bytes, count] = [0, 0];
  for (const [key, value] of one === other ? [] : one) {
    if (other.get(key) !== value) bytes += itemBytes.setting + bytesOf(key) + bytesOf(value);
    if (++count % 64 === 0) yield;
  }
  return bytes;
}
