import { hostsOf } from './hosts.ts';
import { impairmentsOfReplica, isReported } from './impairments.ts';
import { reportedLog } from './log-status.ts';
import { isAlive, type MetadataImage, type PartitionImage } from './metadata-image.ts';
import { effectiveMinIsr, type Member, noLeader } from './partition-state.ts';
import { confirmedReports, slowBrokers } from './slow-brokers.ts';
import type { SlowReport } from './slow-reports.ts';
import { replicaKey } from './znode-codecs.ts';

export interface ReplicaSet {
  readonly topicId: string;
  readonly partition: number;
  readonly replicas: readonly number[];
  /** The replicas that a reassignment is adding. */
  readonly adding: readonly number[];
  /** The replicas that a reassignment is removing. */
  readonly removing: readonly number[];
  readonly leader: number;
  readonly isr: readonly Member[];
  readonly aside: readonly Member[] | undefined;
  readonly minIsr: number;
}

export function replicaSetOf(
  topicId: string,
  partition: number,
  image: PartitionImage,
  minInSync?: number,
): ReplicaSet {
  const { replicas, adding, removing } = image;
  const { leader = noLeader, isr = [], aside } = image.state ?? {};
  const minIsr = effectiveMinIsr(minInSync, replicas.length - adding.length);
  return { topicId, partition, replicas, adding, removing, leader, isr, aside, minIsr };
}

/**
 * The one slow or silent replica that a partition does without. The controller removes it from the ISR, and the leader
 * does not add it again. Both use this function, so that neither undoes the change of the other.
 */
export function replicaSetAside(image: MetadataImage, set: ReplicaSet): number | undefined {
  if (confirmedReports(image.brokers).length === 0) return undefined;
  const [worst] = slowReplicas(image, set);
  return worst && obstacleOf(image, set, worst) === undefined ? worst.brokerId : undefined;
}

export function slowReplicas({ brokers }: MetadataImage, { topicId, partition, replicas }: ReplicaSet): SlowReport[] {
  const slow = slowBrokers(brokers, replicaKey(topicId, partition));
  return [...slow.values()].filter(({ brokerId }) => replicas.includes(brokerId));
}

export type Obstacle = 'second-fault' | 'restart' | 'reassignment' | 'copies';

/** Why a partition needs one of its slow replicas. */
export function obstacleOf(image: MetadataImage, set: ReplicaSet, report: SlowReport): Obstacle | undefined {
  const { brokerId, stage } = report;
  const { brokers } = image;
  const [worst, second] = slowReplicas(image, set);
  if (worst?.brokerId !== brokerId || stage === second?.stage) return 'second-fault';
  const others = set.replicas.filter((id) => id !== brokerId);
  const working = others.filter((id) => isWorking(image, set, id, others));
  const copiesMin = Math.max(2, set.minIsr);
  // A replica that is merely slow is recalled as soon as it may be needed. Recalling a silent one would stop writes.
  if (stage !== 'silent') {
    const staying = set.replicas.filter((id) => !set.removing.includes(id));
    const isLeaving = (id: number): boolean => Boolean(brokers.get(id)?.restartsSoon || brokers.get(id)?.inMaintenance);
    if (others.some(isLeaving)) return 'restart';
    if (working.length < others.length) return 'second-fault';
    if (set.adding.includes(brokerId)) return 'reassignment';
    if (staying.includes(brokerId) && staying.length <= copiesMin) return 'copies';
  }
  const copies = set.isr.filter((member) => working.includes(member.brokerId) && isAlive(image, member));
  const hostsCount = (ids: readonly number[]): number => new Set(ids.map((id) => hostsOf(brokers).get(id))).size;
  const hostsMin = Math.min(copiesMin, hostsCount([...working, brokerId]));
  const areEnough = copies.length >= copiesMin && hostsCount(copies.map((copy) => copy.brokerId)) >= hostsMin;
  return areEnough ? undefined : 'copies';
}

/** Whether a replica can store records together with `others`, without even a suspicion of a fault. */
function isWorking(
  { brokers }: MetadataImage,
  { topicId, partition }: ReplicaSet,
  brokerId: number,
  others: readonly number[],
): boolean {
  const broker = brokers.get(brokerId);
  if (broker === undefined || broker.stopping || reportedLog(broker, topicId, partition).status !== 'intact')
    return false;
  const impairments = impairmentsOfReplica(broker.impairments, replicaKey(topicId, partition));
  return !isReported(impairments?.disk) && !others.some((id) => isReported(impairments?.links.get(id)));
}
