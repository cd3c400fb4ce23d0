import { topicById } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { MetadataSync } from './metadata-sync.ts';
import type { Partition } from './partition.ts';

/**
 * Prevents a leader that has been replaced, but does not know this yet, from serving stale state (row 65). Such a
 * leader cannot acknowledge a write, because its followers have left, but a read needs no follower:
 *
 * 1. Broker 1 is partitioned from the cluster. Broker 2 is elected and commits more records.
 * 2. A client with stale metadata asks broker 1 for the end offset of a changelog, or for the offsets of its group.
 * 3. The client restores too little or reprocesses records, and commits the result to broker 2.
 *
 * A successor comes from the ISR or the ELR, and learns of its election before it leads. So if the leader's metadata is
 * at least as recent as the metadata of those brokers and shows no later epoch, no successor was active when the
 * confirmation began. Unclean elections are not covered.
 */
export class LeaderConfirmation {
  readonly #sync: MetadataSync;
  readonly #publisher: MetadataPublisher;
  readonly #isCutOff: () => boolean;

  constructor(sync: MetadataSync, publisher: MetadataPublisher, isCutOff = (): boolean => false) {
    this.#isCutOff = isCutOff;
    this.#sync = sync;
    this.#publisher = publisher;
  }

  /** Whether this broker could be replaced as a leader without being notified, for an unlimited time. */
  get mayMissElections(): boolean {
    // Other brokers replace a silent leader before its session shows the fault.
    return !this.#sync.isConnected || this.#isCutOff();
  }

  /** Resolves with true if no other broker had led the partition in a later epoch at the time of the call. */
  async confirm(partition: Partition): Promise<boolean> {
    const { leader, leaderEpoch } = partition.state;
    if (leader === undefined) return false;
    const others: number[] = [];
    for (const members of [leader.inSync.maximal, leader.inSync.eligible])
      for (const { brokerId } of members) if (brokerId !== leader.leadership.self.brokerId) others.push(brokerId);
    if (others.length > 0 && !(await this.#sync.catchUpWith(others))) return false;
    // The role of the replica follows the metadata a little later.
    const state = topicById(this.#publisher.image, partition.topicId)?.partitions[partition.index]?.state;
    return state?.leaderEpoch === leaderEpoch;
  }
}
