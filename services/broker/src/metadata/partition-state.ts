/**
 * The state of a partition, stored by the coordinator in `/brokers/topics/T/partitions/P/state`. Every writer derives
 * it with `partition-change.ts`, and uses a compare-and-set on the version of the znode.
 *
 * A member of the ISR is an *incarnation* of a broker: its id and its broker epoch, which is the czxid of its
 * registration. A restarted broker is a new incarnation and is therefore in no ISR, even if no other broker has noticed
 * the restart yet (row 10, KIP-380, KIP-903):
 * 1. Broker 2 is killed, loses its unsynced tail and restarts before another broker has noticed.
 * 2. It registers with a new czxid, and therefore with a new epoch.
 * 3. Every ISR that contains broker 2 has the old epoch. Broker 2 is therefore not a member, does not lead and is not
 *    counted until the leader adds the new incarnation with a compare-and-set that also checks the czxid of the
 *    registration.
 */
export interface PartitionState {
  /** -1 if no replica can be elected. */
  readonly leader: number;
  /** Increases with every change of leadership. */
  readonly leaderEpoch: number;
  readonly isr: readonly Member[];
  /**
   * Eligible leader replicas (KIP-966). They left the ISR when it had at most `min.insync.replicas` members. The high
   * watermark has not moved since then, so they have all acknowledged records.
   */
  readonly elr: readonly Member[];
  /**
   * The replicas that would be in the ISR if they had not been set aside. They cannot be elected, but a leader that is
   * alone in the ISR waits for them (R12). The reports about a slow broker cannot serve for this, because they end with
   * their reporters, and before that broker has caught up.
   */
  readonly aside?: readonly Member[] | undefined;
  /** Epoch of the controller that wrote the state last. */
  readonly controllerEpoch: number;
  /**
   * The leader was elected although its log is damaged from this offset on. It truncates the log there before it leads,
   * only in this leader epoch; the field is removed afterwards (Kafka's leader recovery state, KIP-704).
   */
  readonly recoverTo?: number | undefined;
  /**
   * The leader was elected after a restart, and no follower has matched its log since. Members that have more recent
   * logs do not truncate them (row 67).
   */
  readonly isUnconfirmed?: boolean | undefined;
  /** The leader epoch of the last unclean election. It permits followers to remove older committed records. */
  readonly uncleanEpoch?: number | undefined;
  /** The leader epoch of the last election that stopped waiting for a second log. */
  readonly uncomparedEpoch?: number | undefined;
  /** No member has a batch of these epochs, so a log that ends in one of them is outdated (row 81). */
  readonly abandonedEpochs?: EpochRange | undefined;
  /** Batches of earlier epochs belong to a deleted topic with the same name (row 18). */
  readonly firstEpoch?: number | undefined;
  /**
   * Replicas may delete the records below this offset, and no others (row 78). Undefined while deletions may be
   * unrecorded: after an upgrade or a restore. `logStartOf` interprets this field and the next two.
   */
  readonly deletedBelow?: number | undefined;
  /**
   * Set once a tiered partition has deleted local records that it still retains. Clients see this offset as the log
   * start, and the records from here to `deletedBelow` may exist only in the object store.
   */
  readonly retainedFrom?: number | undefined;
  /**
   * The end of the manifest that justified the last removal of local records, and the epoch of its last batch. No
   * election replaces the records below it, because they decide the transactions of the remote records.
   */
  readonly tieredEnd?: EpochOffset | undefined;
  /**
   * The last deletion by a leader, which binds its successors. It covers the records below the offset that have this
   * epoch or an earlier one. After a loss, records of later epochs can have such offsets too.
   */
  readonly leaderDeletion?: EpochOffset | undefined;
  /**
   * The records below this offset arrived at about the time of their timestamps. The files of a later copy cannot show
   * this, so the default retention would start again when all replicas have been replaced.
   */
  readonly timelyBelow?: number | undefined;
  /** The error of the clock that has dated the files of the only replica. It must outlast a restart. */
  readonly clockError?: ClockError | undefined;
  /** The brokers that a reassignment has removed, with the first leader epoch without them (row 58). */
  readonly removed?: ReadonlyMap<number, number> | undefined;
}

/** The most by which the clock of a host has been behind, and the true time at which it was last seen behind. */
export interface ClockError {
  readonly behindMs: number;
  readonly seenMs: number;
}

export interface EpochOffset {
  readonly offset: number;
  readonly epoch: number;
}

export type EpochRange = readonly [first: number, last: number];

/** One incarnation of a broker. */
export interface Member {
  readonly brokerId: number;
  readonly brokerEpoch: number;
}

export const noLeader = -1;

export function sameMember(a: Member, b: Member): boolean {
  return a.brokerId === b.brokerId && a.brokerEpoch === b.brokerEpoch;
}

export function includesMember(members: readonly Member[], member: Member): boolean {
  return members.some((m) => sameMember(m, member));
}

/** The number of replicas that a topic without a stated replication factor has, once there are enough brokers. */
export const defaultReplicasMax = 3;

/**
 * The value of `min.insync.replicas`, which is undefined if nobody has set it. A partition then needs a second copy if
 * it can still restart one broker.
 */
export function minIsrFor(minInsyncReplicas: number | undefined, replicationFactor: number): number {
  return minInsyncReplicas ?? (replicationFactor >= defaultReplicasMax ? 2 : 1);
}

/**
 * The ISR size that the high watermark needs in order to advance. A topic with fewer replicas than
 * `min.insync.replicas` needs all of its replicas.
 */
export function effectiveMinIsr(minInsyncReplicas: number | undefined, replicationFactor: number): number {
  return Math.max(1, Math.min(minIsrFor(minInsyncReplicas, replicationFactor), replicationFactor));
}

/**
 * Returns the ELR that results from an ISR change (KIP-966). The leader and the controller use it.
 *
 * If the ISR has enough members, the ELR is empty, because replicas outside the ISR will miss acknowledged records.
 * With fewer members, the high watermark does not advance, so replicas that leave the ISR or are in the ELR keep all
 * acknowledged records. A leader must therefore not advance its high watermark while the committed ELR is not empty,
 * regardless of the value of `min.insync.replicas` that it knows (R3).
 */
export function nextElr(before: PartitionState, isr: readonly Member[], minIsr: number): readonly Member[] {
  if (isr.length >= minIsr) return [];
  const inIsr = new Set(isr.map((member) => member.brokerId));
  const elr = before.elr.filter((member) => !inIsr.has(member.brokerId));
  const inElr = new Set(elr.map((member) => member.brokerId));
  const left = before.isr.filter((member) => !inIsr.has(member.brokerId) && !inElr.has(member.brokerId));
  return [...elr, ...left];
}

export function sameMembers(a: readonly Member[], b: readonly Member[]): boolean {
  return a.length === b.length && a.every((member, index) => sameMember(member, b[index] as Member));
}

/** Whether the partition cannot commit records before a member returns. */
export function awaitsMembers({ leader, isUnconfirmed, elr }: PartitionState): boolean {
  return leader === noLeader || (isUnconfirmed === true && elr.length > 0);
}

/** Whether no batch of this leader epoch can have been committed (row 81). */
export function isAbandoned(leaderEpoch: number, abandoned: EpochRange | undefined): boolean {
  return abandoned !== undefined && abandoned[0] <= leaderEpoch && leaderEpoch <= abandoned[1];
}
