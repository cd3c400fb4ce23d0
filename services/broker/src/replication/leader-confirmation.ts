import { topicById } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { MetadataSync } from './metadata-sync.ts';
import type { Partition } from './partition.ts';

/**
 * Keeps a leader that was replaced, and does not know it yet, from answering with an old state (row 65). It cannot
 * acknowledge a write, because its followers have left. But a read needs no follower:
 *
 * 1. Broker 1 is cut off, and broker 2 is elected and commits more records.
 * 2. A client with old metadata asks broker 1 for the end of a changelog, or for the offsets of its group.
 * 3. It restores too little, or processes records again, and commits the result at broker 2.
 *
 * A successor comes from the ISR or the ELR, and knows of its election before it leads. So a leader that knows all that
 * those brokers knew, and no later epoch, had no successor at work when it asked. An unclean election is not covered.
 */
export class LeaderConfirmation {
  readonly #sync: MetadataSync;
  readonly #publisher: MetadataPublisher;

  constructor(sync: MetadataSync, publisher: MetadataPublisher) {
    this.#sync = sync;
    this.#publisher = publisher;
  }

  /** Whether this broker could be replaced as a leader without being notified, for an unlimited time. */
  get mayMissElections(): boolean {
    return !this.#sync.isConnected;
  }

  /** Resolves with true if no other broker had led the partition in a later epoch at the call. */
  async confirm(partition: Partition): Promise<boolean> {
    const { leader, leaderEpoch } = partition.state;
    if (leader === undefined) return false;
    const electable = [...leader.inSync.maximal, ...leader.inSync.eligible].map(({ brokerId }) => brokerId);
    const others = electable.filter((brokerId) => brokerId !== leader.leadership.self.brokerId);
    if (others.length > 0 && !(await this.#sync.catchUpWith(others))) return false;
    // The role of the replica follows the metadata a little later.
    const state = topicById(this.#publisher.image, partition.topicId)?.partitions[partition.index]?.state;
    return state?.leaderEpoch === leaderEpoch;
  }
}
