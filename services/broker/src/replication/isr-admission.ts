import { brokersWithout } from '../metadata/features.ts';
import { cannotFollow, impairmentsOfReplica, isFailedOrRecovering } from '../metadata/impairments.ts';
import { isAlive, type MetadataImage } from '../metadata/metadata-image.ts';
import type { Member } from '../metadata/partition-state.ts';
import { type ReplicaSet, replicaSetAside } from '../metadata/set-aside.ts';
import { currentReports } from '../metadata/slow-brokers.ts';
import { concerns } from '../metadata/slow-reports.ts';
import { replicaKey } from '../metadata/znode-codecs.ts';

/** How a leader treats the impaired and slow followers of a partition. */
export interface Admission {
  /** They do not join the ISR, because the controller would remove them again. */
  readonly excluded: readonly number[];
  /** They are slow but needed, so the high watermark waits for them to join. */
  readonly recalled: readonly number[];
}

export const unrestricted: Admission = { excluded: [], recalled: [] };

export function admissionOf(
  image: MetadataImage,
  leaderId: number,
  set: ReplicaSet,
  aside: readonly Member[] = [],
): Admission {
  // Below the minimum, any replica that has caught up is better than none.
  if (set.isr.length < set.minIsr) return unrestricted;
  const key = replicaKey(set.topicId, set.partition);
  const slowId = replicaSetAside(image, set);
  // A replica that has left the ISR for another reason joins it once, so that the controller records it (R12).
  const isRecorded = aside.some((member) => member.brokerId === slowId && isAlive(image, member));
  const asideId = isRecorded || brokersWithout(image.brokers, 'slow_brokers', 2).length > 0 ? slowId : undefined;
  const isImpaired = (id: number): boolean =>
    cannotFollow(impairmentsOfReplica(image.brokers.get(id)?.impairments, key), leaderId, isFailedOrRecovering);
  const isSlow = (id: number): boolean => {
    const worst = currentReports(image.brokers).find((each) => each.brokerId === id && concerns(each, key));
    return worst !== undefined && worst.stage !== 'silent';
  };
  const excluded = set.replicas.filter((id) => id === asideId || isImpaired(id));
  return { excluded, recalled: set.replicas.filter((id) => !excluded.includes(id) && isSlow(id)) };
}
