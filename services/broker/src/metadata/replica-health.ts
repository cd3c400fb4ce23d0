import {
  cannotFollow,
  type Impairments,
  impairmentsOfReplica,
  isFailedOrRecovering,
  type StageTest,
} from './impairments.ts';
import { reportedLog } from './log-status.ts';
import type { MetadataImage } from './metadata-image.ts';
import type { ReplicaSet } from './set-aside.ts';
import { replicaKey } from './znode-codecs.ts';

/** The replicas of one partition, with the impairments that their brokers report (row 73). */
export interface ReplicaHealth {
  /** The replicas that are in the ISR or could join it: registered, not damaged and not shutting down. */
  readonly available: readonly number[];
  readonly impairmentsOf: (brokerId: number) => Impairments | undefined;
  readonly minIsr: number;
}

/** Undefined while no replica reports an impairment. */
export function healthOf({ brokers }: MetadataImage, set: ReplicaSet): ReplicaHealth | undefined {
  const { topicId, partition, replicas, minIsr } = set;
  if (!replicas.some((id) => brokers.get(id)?.impairments)) return undefined;
  const key = replicaKey(topicId, partition);
  const available = replicas.filter(
    (id) => brokers.get(id)?.stopping === false && reportedLog(brokers.get(id), topicId, partition).status === 'intact',
  );
  return { available, impairmentsOf: (id) => impairmentsOfReplica(brokers.get(id)?.impairments, key), minIsr };
}

/** Whether the disk of this broker has failed, or more replicas would work with another leader. */
export function isImpairedLeader(health: ReplicaHealth, brokerId: number): boolean {
  if (isFailedOrRecovering(health.impairmentsOf(brokerId)?.disk)) return true;
  const working = (leaderId: number): number => workingWith(health, leaderId, isFailedOrRecovering).length;
  const own = working(brokerId);
  return health.available.some((other) => working(other) > own);
}

/** The replicas that can store a record if this broker leads, including the broker itself. */
export function workingWith(health: ReplicaHealth, leaderId: number, counts: StageTest): readonly number[] {
  const { available, impairmentsOf } = health;
  if (counts(impairmentsOf(leaderId)?.disk)) return [];
  return [leaderId, ...available.filter((id) => id !== leaderId && !cannotFollow(impairmentsOf(id), leaderId, counts))];
}
