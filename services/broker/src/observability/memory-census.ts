import type { Steps } from '@naru/runtime';
import type { GroupCoordinator } from '../groups/coordinator/group-coordinator.ts';
import type { MemoryBudget } from '../memory/budget.ts';
import { bytesOf, itemBytes } from '../memory/sizes.ts';
import { emptyImage, type MetadataImage, type TopicImage } from '../metadata/metadata-image.ts';
import { SharedMap } from '../metadata/shared-map.ts';
import type { ScheduleCoordinator } from '../schedules/schedule-coordinator.ts';
import type { ShareLeader } from '../shares/share-leader.ts';
import type { TransactionCoordinator } from '../transactions/coordinator/transaction-coordinator.ts';

export interface CountedParts {
  readonly brokerId: number;
  readonly image: () => MetadataImage;
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly shares: ShareLeader;
  readonly schedules: ScheduleCoordinator;
}

/** Charges the collections of a broker to its budget of memory. `LogMemory` counts producers and segments. */
export class MemoryCensus {
  readonly #budget: MemoryBudget;
  readonly #parts: CountedParts;
  #counted = emptyImage;
  #topicsBytes = 0;
  #aclsBytes = 0;

  constructor(budget: MemoryBudget, parts: CountedParts) {
    const { groups, transactions, shares, schedules } = parts;
    this.#budget = budget;
    this.#parts = parts;
    budget.count('transactional-ids', () => sum(transactions.allShards, (shard) => shard.transactions.bytes));
    budget.count('groups', () => sum(groups.allShards, ({ committed }) => committed.footprint.groupsBytes));
    budget.count('members', () => sum(groups.allShards, ({ committed }) => committed.footprint.membersBytes));
    budget.count('members', () => shares.partitionsCount * itemBytes.sharePartition);
    budget.count('scheduled-records', () => sum(schedules.shards.all, ({ bytes }) => bytes));
    budget.count('partitions', () => this.#topicsBytes);
    budget.count('settings', () => {
      const { users, clientQuotas, resourceConfigs } = this.#counted;
      return this.#aclsBytes + (users.size + clientQuotas.size + resourceConfigs.size) * itemBytes.setting;
    });
  }

  /** Counts the topics and ACLs that have changed. */
  *countMetadata(): Steps {
    const [before, after] = [this.#counted, this.#parts.image()];
    let [topicsBytes, aclsBytes] = [0, 0];
    for (const name of SharedMap.differences(before.topics, after.topics)) {
      topicsBytes += this.#bytesOfTopic(after.topics.get(name)) - this.#bytesOfTopic(before.topics.get(name));
      yield;
    }
    for (const key of SharedMap.differences(before.acls, after.acls)) {
      // The index of the authorizer is about as large as the metadata.
      aclsBytes += 2 * (bytesOf(after.acls.get(key)) - bytesOf(before.acls.get(key)));
      yield;
    }
    this.#counted = after;
    this.#topicsBytes += topicsBytes;
    this.#aclsBytes += aclsBytes;
    // A broker opens its logs before it has the metadata, so the measurement has already charged them as `other`.
    if (before === emptyImage) this.#budget.reconcile();
  }

  #bytesOfTopic(topic: TopicImage | undefined): number {
    const { partition, replica, segment } = itemBytes;
    const { brokerId } = this.#parts;
    return sum(
      topic?.partitions ?? [],
      ({ replicas }) => partition + (replicas.includes(brokerId) ? replica + segment : 0),
    );
  }

  /** Counts what does not report its own changes. */
  *countRest(): Steps {
    for (const shard of this.#parts.groups.shards) yield* shard.committed.footprint.settleJoins(shard.classicGroups);
  }

  /**
   * The state that each other broker would take over if this one failed. Nothing is reserved for a second failure,
   * because every restart would otherwise cause refusals.
   */
  failoverBytes(): ReadonlyMap<number, number> {
    const { groups, transactions, schedules, image, brokerId } = this.#parts;
    const ofGroups = groups.shards.map(({ partition, committed: { footprint } }) => ({
      partition,
      bytes: footprint.groupsBytes + footprint.membersBytes,
    }));
    const ofIds = transactions.shards.map(({ partition, transactions: { bytes } }) => ({ partition, bytes }));
    const bySuccessor = new Map<number, number>();
    for (const { partition, bytes } of [...ofGroups, ...ofIds, ...schedules.shards.active]) {
      const { replicas = [], state } = image().topics.get(partition.topic)?.partitions[partition.index] ?? {};
      const successor = replicas.find((id) => id !== brokerId);
      if (successor === undefined || state?.isr.length !== replicas.length) continue;
      bySuccessor.set(successor, (bySuccessor.get(successor) ?? 0) + bytes);
    }
    return bySuccessor;
  }
}

function sum<Item>(items: Iterable<Item>, bytesOfItem: (item: Item) => number): number {
  let bytes = 0;
  for (const item of items) bytes += bytesOfItem(item);
  return bytes;
}
