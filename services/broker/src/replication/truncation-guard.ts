import type { Logger } from '@naru/observability';
import type { PartitionLog } from '../log/partition-log.ts';
import { brokersWithout } from '../metadata/features.ts';
import { type MetadataImage, type PartitionImage, topicById } from '../metadata/metadata-image.ts';
import { replicaKey, type TruncationRefusals } from '../metadata/znode-codecs.ts';
import type { FollowedLeader } from './core/partition-state-machine.ts';
import { judgeTruncation, type TruncationRequest } from './core/truncation-rule.ts';
import type { LogIdentity, LogStore } from './log-store.ts';

export interface TruncationGuardOptions {
  readonly brokerId: number;
  readonly image: () => MetadataImage;
  readonly store: Pick<LogStore, 'quarantineEnd'>;
  readonly logger: Logger;
  /** Called when `refusals` has changed. */
  readonly onRefusalsChanged: () => void;
}

interface Refusal {
  readonly identity: LogIdentity;
  readonly stateVersion: number;
}

/**
 * Applies `judgeTruncation` to all replicas of this broker, and records their refusals to truncate. A refusal is valid
 * for one version of the partition state. The follower continues to fetch, and the decision is made again for each
 * response.
 */
export class TruncationGuard {
  readonly #options: TruncationGuardOptions;
  readonly #refusals = new Map<string, Refusal>();

  constructor(options: TruncationGuardOptions) {
    this.#options = options;
  }

  /** The refusals to publish in the broker's registration, where the controller reads them. */
  get refusals(): TruncationRefusals {
    return new Map([...this.#refusals].map(([key, { stateVersion }]) => [key, stateVersion]));
  }

  /** The replicas that refuse to follow their leader. */
  get refusing(): readonly LogIdentity[] {
    return [...this.#refusals.values()].map(({ identity }) => identity);
  }

  /** Resolves with true when the log may be truncated now. Throws `StorageError`. */
  async permits(log: PartitionLog, followed: FollowedLeader, request: TruncationRequest): Promise<boolean> {
    const { brokerId, image, store, logger } = this.#options;
    const { state, stateVersion = -1 } = this.#partitionOf(log) ?? {};
    // The metadata already names another leader, and the replica is about to follow that leader.
    if (state?.leaderEpoch !== followed.leaderEpoch) return false;
    const isMember = [...state.isr, ...state.elr].some((member) => member.brokerId === brokerId);
    const verdict = judgeTruncation(request, {
      uncleanEpoch: state.uncleanEpoch ?? -1,
      isUnconfirmed: state.isUnconfirmed === true && isMember,
      mayRefuse: brokersWithout(image().brokers, 'truncation_refusal').length === 0,
    });
    const { topic, topicId, partition } = log;
    const key = replicaKey(topicId, partition);
    const fields = { topic, partition, ...followed, ...request };
    if (verdict === 'refuse') {
      if (this.#refusals.get(key)?.stateVersion === stateVersion) return false;
      logger.warn(fields, 'refused to truncate records that may be committed; the controller will replace the leader');
      this.#refusals.set(key, { identity: { topic, topicId, partition }, stateVersion });
      this.#options.onRefusalsChanged();
      return false;
    }
    if (this.#refusals.delete(key)) this.#options.onRefusalsChanged();
    if (verdict === 'quarantine') {
      const path = await store.quarantineEnd(log, request.to);
      logger.error({ ...fields, path }, 'quarantined records that the leader lacks and that may have been committed');
    }
    return true;
  }

  /** Withdraws the refusals of earlier partition states. */
  metadataChanged(): void {
    const sizeBefore = this.#refusals.size;
    for (const [key, { identity, stateVersion }] of this.#refusals) {
      if (this.#partitionOf(identity)?.stateVersion !== stateVersion) this.#refusals.delete(key);
    }
    if (this.#refusals.size < sizeBefore) this.#options.onRefusalsChanged();
  }

  #partitionOf({ topicId, partition }: LogIdentity): PartitionImage | undefined {
    return topicById(this.#options.image(), topicId)?.partitions[partition];
  }
}
