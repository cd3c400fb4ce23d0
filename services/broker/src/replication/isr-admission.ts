import { cannotFollow, impairmentsOfReplica, isFailedOrRecovering } from '../metadata/impairments.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import { type ReplicaSet, replicaSetAside } from '../metadata/set-aside.ts';
import { slowBrokers } from '../metadata/slow-brokers.ts';
import { replicaKey } from '../metadata/znode-codecs.ts';

/** How a leader treats the impaired and slow followers of a partition. */
export interface Admission {
  /** They do not join the ISR, because the controller would remove them again. */
  readonly excluded: readonly number[];
  /** They are slow but needed, so the high watermark waits for them to join. */
  readonly recalled: readonly number[];
}

export const unrestricted: Admission = { excluded: [], recalled: [] };

export function admissionOf(image: MetadataImage, leaderId: number, set: ReplicaSet): Admission {
  // Below the minimum, any replica that has caught up is better than none.
  if (set.isr.length < set.minIsr) return unrestricted;
  const key = replicaKey(set.topicId, set.partition);
  const asideId = replicaSetAside(image, set);
  const isImpaired = (id: number): boolean =>
    cannotFollow(impairmentsOfReplica(image.brokers.get(id)?.impairments, key), leaderId, isFailedOrRecovering);
  const slow = [...slowBrokers(image.brokers, key).values()];
  return {
    excluded: set.replicas.filter((id) => id === asideId || isImpaired(id)),
    recalled: slow
      .filter(({ stage, brokerId }) => stage !== 'silent' && brokerId !== asideId)
      .map((each) => each.brokerId),
  };
}
