import type { broker } from '@naru/rpc';
import type { Clock } from '@naru/runtime';
import { addressOf } from '../../metadata/endpoint.ts';
import type { BrokerImage, MetadataImage } from '../../metadata/metadata-image.ts';
import { includesMember } from '../../metadata/partition-state.ts';
import type { Partition } from '../../replication/partition.ts';

/** A leader does not select a follower that was last caught up this much longer ago than a replica fetch waits. */
const lagMaxMs = 1_500;
/** Longer than `lagMaxMs`, so that the leader no longer selects a follower when that follower returns its consumers. */
const silenceMaxMs = 2_500;

interface SelectorConfig {
  readonly 'broker.id': number;
  readonly 'replica.selector.class': string;
  readonly 'replica.fetch.wait.max.ms': number;
}

/**
 * Decides from which replica a consumer reads (KIP-392). The leader redirects a consumer to a follower in the
 * consumer's rack, and the follower serves it while it can vouch for its own state. A follower does so regardless of
 * its own `replica.selector.class`, so that the setting can be changed by a rolling restart.
 */
export class ReplicaSelector {
  readonly brokerId: number;
  readonly clock: Clock;
  readonly #isRackAware: boolean;
  readonly #fetchWaitMs: number;
  readonly #metadata: { readonly image: MetadataImage };

  constructor(config: SelectorConfig, metadata: { readonly image: MetadataImage }, clock: Clock) {
    this.brokerId = config['broker.id'];
    this.clock = clock;
    this.#isRackAware = config['replica.selector.class'].endsWith('RackAwareReplicaSelector');
    this.#fetchWaitMs = config['replica.fetch.wait.max.ms'];
    this.#metadata = metadata;
  }

  /** Whether this broker is in the consumer's rack. */
  isNear({ clientRack }: broker.PartitionFetch): boolean {
    return !!clientRack && isInRack(this.#metadata.image.brokers.get(this.brokerId), clientRack);
  }

  /** Runs on the leader, for a valid position. Returns undefined if the leader serves the consumer. */
  selectFollower(partition: Partition, requested: broker.PartitionFetch, listener: string): number | undefined {
    const { clientRack, fetchOffset } = requested;
    if (!this.#isRackAware || !clientRack || this.isNear(requested)) return undefined;
    const caughtUpSinceMs = this.clock.monotonicMs() - this.#fetchWaitMs - lagMaxMs;
    const candidates = (partition.state.leader?.inSync.committed ?? []).filter((member) => {
      const follower = this.#metadata.image.brokers.get(member.brokerId);
      if (follower === undefined || !isInRack(follower, clientRack)) return false;
      if (!this.#isEligible(follower, partition) || addressOf(follower, listener) === undefined) return false;
      return partition.isAvailableAt(member, fetchOffset, caughtUpSinceMs);
    });
    // Several followers in one rack share the partitions.
    return candidates.length === 0 ? undefined : candidates[partition.index % candidates.length]?.brokerId;
  }

  /**
   * Runs on a follower. Membership in the ISR of the current epoch proves that the log matches the leader's log up to
   * the high watermark. The metadata of an isolated broker is stale, so the leader must also have responded recently.
   */
  servesAsFollower(partition: Partition): boolean {
    const self = this.#metadata.image.brokers.get(this.brokerId);
    if (self === undefined || !this.#isEligible(self, partition)) return false;
    return partition.follower.isCurrentSince(this.clock.monotonicMs() - this.#fetchWaitMs - silenceMaxMs);
  }

  #isEligible({ id, epoch, stopping, inMaintenance }: BrokerImage, partition: Partition): boolean {
    if (stopping || inMaintenance) return false;
    const state = this.#metadata.image.topics.get(partition.topic)?.partitions[partition.index]?.state;
    if (state?.leaderEpoch !== partition.leaderEpoch) return false;
    return includesMember(state.isr, { brokerId: id, brokerEpoch: epoch });
  }
}

/** The rack `ZONE` includes the brokers with the rack `ZONE/HOST`. */
function isInRack(candidate: BrokerImage | undefined, clientRack: string): boolean {
  const rack = candidate?.rack ?? '';
  return rack === clientRack || (rack.startsWith(clientRack) && rack[clientRack.length] === '/');
}
