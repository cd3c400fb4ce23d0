import { cannotFollow, isFailedOrRecovering } from './impairments.ts';
import { reportedLog } from './log-status.ts';
import { isAlive, type MetadataImage } from './metadata-image.ts';
import { healthOf, isImpairedLeader } from './replica-health.ts';
import { type ReplicaSet, replicaSetAside } from './set-aside.ts';
import { currentReports, slowBrokers } from './slow-brokers.ts';
import { concerns } from './slow-reports.ts';
import { replicaKey } from './znode-codecs.ts';

/** What can speak against a replica, the most serious first. */
const reasons = ['offline', 'stopping', 'silent', 'damaged', 'impaired', 'slow', 'maintenance'] as const;

export type Reason = (typeof reasons)[number];

/** How good a choice a replica is. Whether its log is complete is a separate question, which each election proves. */
export interface Standing {
  /** Of the replicas that may lead, one with the lowest rank is elected. A preferred election needs rank 0. */
  readonly rank: number;
  /**
   * - `excluded`: the leader does not add it to the ISR, because the controller would remove it again.
   * - `recalled`: it is slow but needed, so the high watermark waits for it to join.
   */
  readonly place: 'normal' | 'excluded' | 'recalled';
  readonly reason: Reason | undefined;
}

/** All brokers derive the same standing from the same image. Only `place` depends on `min.insync.replicas`. */
export function standingOf(image: MetadataImage, set: ReplicaSet, brokerId: number): Standing {
  const broker = image.brokers.get(brokerId);
  const key = replicaKey(set.topicId, set.partition);
  const health = healthOf(image, set);
  const stage = slowBrokers(image.brokers, key).get(brokerId)?.stage;
  const cannotLead = health !== undefined && isImpairedLeader(health, brokerId);
  const isCutOff = cannotFollow(health?.impairmentsOf(brokerId), set.leader, isFailedOrRecovering);
  const is: Record<Reason, boolean> = {
    offline: broker === undefined,
    stopping: broker?.stopping === true,
    damaged: reportedLog(broker, set.topicId, set.partition).status !== 'intact',
    silent: stage === 'silent',
    impaired: cannotLead || isCutOff,
    slow: stage !== undefined,
    maintenance: broker?.inMaintenance === true,
  };
  const reason = reasons.find((each) => is[each]);

  // Maintenance recalls a slow replica, so writes wait for that replica whichever of the two leads.
  let rank = (is.slow ? 1 : 0) + (is.maintenance ? 2 : 0);
  if (is.silent || cannotLead) rank = 4;
  if (is.stopping) rank = 5;

  if (is.offline || is.stopping || is.damaged) return { rank, place: 'excluded', reason };
  // Below the minimum, any replica that has caught up is better than none.
  if (set.isr.length < set.minIsr) return { rank, place: 'normal', reason };
  if (isCutOff || (is.slow && staysAside(image, set, brokerId))) return { rank, place: 'excluded', reason };
  // One report suffices, because the other reporter may be the replica that has just failed.
  const worst = currentReports(image.brokers).find((each) => each.brokerId === brokerId && concerns(each, key));
  return { rank, place: worst === undefined || worst.stage === 'silent' ? 'normal' : 'recalled', reason };
}

const faultTexts: Partial<Record<Reason, string>> = {
  damaged: 'has a damaged or offline log',
  silent: 'is silent, or its disk hangs',
  impaired: 'has a failed disk or link',
  slow: 'is slow',
};

/** The faults of the replicas on these running brokers, for the operator. `naru doctor` reads these texts. */
export function faultsOf(image: MetadataImage, set: ReplicaSet, brokerIds: readonly number[]): string[] {
  return brokerIds.flatMap((id) => {
    const { reason } = standingOf(image, set, id);
    return reason && faultTexts[reason] ? [`broker ${id} ${faultTexts[reason]}`] : [];
  });
}

/** A replica that has left the ISR for another reason joins it once, so that the controller records it (R12). */
function staysAside(image: MetadataImage, set: ReplicaSet, brokerId: number): boolean {
  const isRecorded = set.aside?.some((member) => member.brokerId === brokerId && isAlive(image, member));
  return isRecorded === true && replicaSetAside(image, set) === brokerId;
}
