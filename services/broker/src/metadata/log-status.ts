import { emptyLogEnd, type LogEnd } from './log-ends.ts';
import { type BrokerImage, isAlive, type MetadataImage, type PartitionImage, topicById } from './metadata-image.ts';
import { noLeader } from './partition-state.ts';
import { type BrokerRegistration, replicaKey } from './znode-codecs.ts';

/**
 * The one answer to whether a log is usable, for its own broker and for the cluster.
 * - `uncertain`: the log is damaged after its recovery point, so all acknowledged records may precede the damage.
 * - `lost`: synced records are corrupt or missing, or the whole log is missing.
 * - `offline`: its data directory has failed, so nothing is known about the log.
 */
export const logStatuses = ['intact', 'uncertain', 'lost', 'offline'] as const;
export type LogStatus = (typeof logStatuses)[number];

export function logStatusOf(
  damage: { readonly beyondRecoveryPoint?: boolean; readonly isOffline?: boolean } | undefined,
): LogStatus {
  if (damage === undefined) return 'intact';
  if (damage.isOffline) return 'offline';
  return damage.beyondRecoveryPoint ? 'uncertain' : 'lost';
}

export interface ReportedStatus {
  readonly status: LogStatus;
  /** The end of the intact part of a damaged log. */
  readonly intactEnd: LogEnd | undefined;
}

const intact: ReportedStatus = { status: 'intact', intactEnd: undefined };

/** What a broker's registration says about one of its logs. A broker that is not registered reports no damage. */
export function reportedLog(
  broker: BrokerRegistration | undefined,
  topicId: string,
  partition: number,
): ReportedStatus {
  const damage = broker?.damaged.size ? broker.damaged.get(replicaKey(topicId, partition)) : undefined;
  return damage === undefined ? intact : { status: logStatusOf(damage), intactEnd: damage };
}

/** The end of a log, including a damaged part. Undefined if the broker does not report its log end offsets. */
export function reportedEnd({ logEnds }: BrokerRegistration, topicId: string, partition: number): LogEnd | undefined {
  return logEnds && (logEnds.get(topicId)?.get(partition) ?? emptyLogEnd);
}

/** Whether the log may have grown since its end was reported, which it can do only while there is a leader. */
export function isEndOutdated({ epoch, logEndsZxid = 0 }: BrokerImage, { state, stateZxid }: PartitionImage): boolean {
  return state?.leader !== noLeader || Math.max(epoch, logEndsZxid) < stateZxid;
}

/** Whether the broker is about to report the end of this log again, provided that the partition has no leader. */
export function isEndDue(broker: BrokerImage | undefined, partition: PartitionImage): boolean {
  return broker?.logEnds !== undefined && isEndOutdated(broker, partition);
}

/** The number of live ISR members with an intact log, without the given broker. */
export function otherCopiesCount(
  image: MetadataImage,
  { topicId, partition }: { readonly topicId: string; readonly partition: number },
  brokerId: number,
): number {
  const { isr = [] } = topicById(image, topicId)?.partitions[partition]?.state ?? {};
  const isIntact = (id: number): boolean => reportedLog(image.brokers.get(id), topicId, partition).status === 'intact';
  return isr.filter((member) => member.brokerId !== brokerId && isAlive(image, member) && isIntact(member.brokerId))
    .length;
}
