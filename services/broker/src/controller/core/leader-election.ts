import { isEndDue, type ReportedStatus, reportedLog } from '../../metadata/log-status.ts';
import {
  isAlive,
  type MetadataImage,
  memberOf,
  type PartitionImage,
  type TopicImage,
} from '../../metadata/metadata-image.ts';
import * as change from '../../metadata/partition-change.ts';
import {
  awaitsMembers,
  includesMember,
  type Member,
  nextElr,
  noLeader,
  type PartitionState,
  sameMembers,
} from '../../metadata/partition-state.ts';
import { healthOf, type ReplicaHealth } from '../../metadata/replica-health.ts';
import { type ReplicaSet, replicaSetAside, replicaSetOf } from '../../metadata/set-aside.ts';
import { confirmedReports, slowBrokers } from '../../metadata/slow-brokers.ts';
import { standingOf } from '../../metadata/standing.ts';
import { replicaKey } from '../../metadata/znode-codecs.ts';
import { firstEpochOf } from './first-epoch.ts';
import { handOver, type Roles, withoutImpaired } from './handover.ts';
import { type ComparedPartition, compareLogs } from './log-comparison.ts';
import { bestLiveLogs, type LiveLog } from './unclean-election.ts';

/** The input to every controller decision: one metadata image and the controller's additional state. */
export interface ClusterView {
  readonly image: MetadataImage;
  /** Written into every partition state that this controller decides. */
  readonly controllerEpoch: number;
  /**
   * Brokers that are not registered now and are expected to return. They may be assigned replicas
   * (`absent-brokers.ts`).
   */
  readonly away: readonly number[];
  /** The host on which this process last saw each broker, including the absent ones. */
  readonly lastHosts?: ReadonlyMap<number, string>;
  readonly settingsOf: (topic: TopicImage) => PartitionSettings;
  /** An operator has requested an unclean election, which then waits for no replica. */
  readonly isUncleanRequested?: boolean;
}

export interface PartitionSettings {
  /** Undefined if nobody has set it. */
  readonly minInsyncReplicas: number | undefined;
  readonly uncleanLeaderElection: boolean;
}

/**
 * - `initial`: the first state of a new partition.
 * - `elected…`, `preferred`: a new leader. `electLeader` defines the order of election.
 * - `handed-over`: a new leader, because the disk or the links of the previous leader have failed.
 * - `offline`: no replica is eligible to lead.
 * - `shrunk`: the leader is unchanged. Dead, damaged, impaired or slow members left the ISR, or the ELR changed.
 * - `recovered`: the leader has truncated its damaged log.
 */
export type DecisionReason =
  | 'initial'
  | 'elected'
  | 'elected-eligible'
  | 'elected-returned'
  | 'elected-uncompared'
  | 'elected-unclean'
  | 'preferred'
  | 'handed-over'
  | 'offline'
  | 'shrunk'
  | 'recovered';

export interface Decision {
  readonly state: PartitionState;
  readonly reason: DecisionReason;
}

/** The input of the decision about one partition. */
interface Candidate extends ReplicaSet {
  readonly view: ClusterView;
  readonly topic: TopicImage;
  readonly unclean: boolean;
  /** Undefined while no replica reports an impairment. */
  readonly health: ReplicaHealth | undefined;
}

/**
 * Returns the target state of a partition, or undefined if the partition is already in that state. The result depends
 * only on the view, not on earlier events, so a new controller decides the same as its predecessor and the decision is
 * idempotent.
 */
export function decidePartition(view: ClusterView, topic: TopicImage, partition: number): Decision | undefined {
  const image = topic.partitions[partition] as PartitionImage;
  const candidate = candidateOf(view, topic, partition, image);
  const { state } = image;
  if (state === undefined) return initialState(candidate);
  const refusing = refusingFollower(candidate, image.stateVersion);
  if (refusing !== undefined) return replaceLeader(candidate, state, refusing);
  const leader = state.isr.find((member) => member.brokerId === state.leader);
  if (leader === undefined || !mayLead(candidate, state, leader)) return electLeader(candidate, state);
  // The members that could confirm this leader have left again.
  const waitsInVain = awaitsMembers(state) && !state.elr.some((member) => isPresent(candidate, member));
  if (waitsInVain && hasWaitEnded(candidate, leader)) return electedAlone(candidate, state, leader, 'uncompared');
  const moved = moveLeadership(candidate, state, leader) ?? replaceImpairedLeader(candidate, state, leader);
  return moved ?? shrink(candidate, state, leader);
}

/**
 * Moves leadership back to the preferred (first) replica if it is in sync. Returns undefined if no change is needed.
 */
export function decidePreferred(view: ClusterView, topic: TopicImage, partition: number): Decision | undefined {
  const image = topic.partitions[partition] as PartitionImage;
  const { state } = image;
  if (state === undefined || state.leader === image.replicas[0]) return undefined;
  const candidate = candidateOf(view, topic, partition, image);
  const preferred = state.isr.find((member) => member.brokerId === image.replicas[0]);
  if (preferred === undefined || !isUsable(candidate, preferred) || rankOf(candidate, preferred) > 0) {
    return undefined;
  }
  return elected(candidate, state, preferred, remainingIsr(candidate, state, preferred), 'preferred');
}

/**
 * The state of a partition whose replicas are reduced to `staying`, in a new leader epoch. Every remaining ISR member
 * has all acknowledged records (R2). Returns undefined if the ISR would shrink to fewer members than
 * `min.insync.replicas` (row 13), or to one member only because another replica is set aside (R12).
 */
export function decideWithin(
  view: ClusterView,
  topic: TopicImage,
  partition: number,
  staying: readonly number[],
): PartitionState | undefined {
  const image = topic.partitions[partition] as PartitionImage;
  const { state } = image;
  if (state === undefined) return undefined;
  const candidate = candidateOf(view, topic, partition, { ...image, replicas: staying, adding: [] });
  const stays = ({ brokerId }: Member): boolean => staying.includes(brokerId);
  const elr = state.elr.filter(stays);
  const leaving = image.replicas.filter((id) => !staying.includes(id));
  if (state.leader === noLeader) {
    const isr = state.isr.filter(stays);
    if (isr.length === 0) return undefined;
    return change.removeReplicas(change.goOffline(state, { isr, elr, controllerEpoch: view.controllerEpoch }), leaving);
  }
  const isr = state.isr.filter((member) => stays(member) && isUsable(candidate, member));
  if (isr.length < Math.min(candidate.minIsr, state.isr.length)) return undefined;
  if (
    isr.length === 1 &&
    state.isr.length > 1 &&
    state.aside?.some((member) => stays(member) && isUsable(candidate, member))
  )
    return undefined;
  const current = isr.find((member) => member.brokerId === state.leader);
  const leader = current ?? bestCandidate(candidate, inReplicaOrder(candidate, isr));
  if (leader === undefined) return undefined;
  return change.removeReplicas(elected(candidate, state, leader, isr, 'elected').state, leaving);
}

function candidateOf(view: ClusterView, topic: TopicImage, partition: number, image: PartitionImage): Candidate {
  const settings = view.settingsOf(topic);
  const set = replicaSetOf(topic.id, partition, image, settings.minInsyncReplicas);
  const unclean = settings.uncleanLeaderElection || view.isUncleanRequested === true;
  return Object.assign(set, { view, topic, unclean, health: healthOf(view.image, set) });
}

/** True if this exact incarnation of the member is alive and its log is not damaged. */
function isUsable(candidate: Candidate, member: Member): boolean {
  return isAlive(candidate.view.image, member) && !isDamaged(candidate, member.brokerId);
}

/** True if any incarnation of the member is registered and its directory is online. */
function isPresent(candidate: Candidate, { brokerId }: Member): boolean {
  return candidate.view.image.brokers.has(brokerId) && logOf(candidate, brokerId).status !== 'offline';
}

/** True if the member is usable, or was elected despite its current damage and is about to truncate its log. */
function mayLead(candidate: Candidate, { recoverTo }: PartitionState, leader: Member): boolean {
  if (isUsable(candidate, leader)) return true;
  const { status, intactEnd } = logOf(candidate, leader.brokerId);
  return isAlive(candidate.view.image, leader) && status !== 'offline' && intactEnd?.endOffset === recoverTo;
}

function logOf({ view, topic, partition }: Candidate, brokerId: number): ReportedStatus {
  return reportedLog(view.image.brokers.get(brokerId), topic.id, partition);
}

function isDamaged(candidate: Candidate, brokerId: number): boolean {
  return logOf(candidate, brokerId).status !== 'intact';
}

/**
 * All logs are still empty, so every live replica is in sync. If they are too few to commit a record, the offline
 * replicas remain complete and are eligible, so that the partition survives the loss of one log. Returns undefined
 * while no replica is alive.
 */
function initialState(candidate: Candidate): Decision | undefined {
  const { view, replicas } = candidate;
  const isr = replicas.flatMap((brokerId) => {
    const member = memberOf(view.image, brokerId);
    return member !== undefined && isUsable(candidate, member) ? [member] : [];
  });
  const leader = bestCandidate(candidate, isr);
  if (leader === undefined) return undefined;
  const absent = replicas.flatMap((brokerId) => {
    const brokerEpoch = view.image.directories.get(brokerId)?.since;
    return brokerEpoch === undefined || view.image.brokers.has(brokerId) ? [] : [{ brokerId, brokerEpoch }];
  });
  const elr = isr.length < candidate.minIsr ? absent : [];
  const state = change.create({
    leader: leader.brokerId,
    leaderEpoch: firstEpochOf(view.image, candidate.topic.name),
    isr,
    elr,
    controllerEpoch: view.controllerEpoch,
    deletedBelow: 0,
  });
  return { state, reason: 'initial' };
}

/**
 * Elects the first candidate in this order:
 * 1. ISR members whose incarnation in the ISR is still alive, in replica order. They have every record below the high
 *    watermark.
 * 2. Other members of the ISR or the ELR whose process has not restarted since they were members. The high watermark
 *    could no longer advance when they left the ISR or lost their session, so they also have every such record
 *    (KIP-966).
 * 3. The most recent log among a sufficient number of restarted members. See `compareLogs`. Fewer members are
 *    sufficient when the wait for the others has ended.
 * 4. With `unclean.leader.election.enable`, the most recent log among all live replicas. Acknowledged records may be
 *    lost.
 */
function electLeader(candidate: Candidate, state: PartitionState): Decision | undefined {
  const usable = inReplicaOrder(candidate, state.isr).filter((member) => isUsable(candidate, member));
  const inSync = bestCandidate(candidate, usable);
  if (inSync !== undefined) {
    return elected(candidate, state, inSync, remainingIsr(candidate, state, inSync), 'elected');
  }
  const compared = comparedOf(candidate, state);
  const eligible = bestCandidate(candidate, runningMembers(candidate, compared.members));
  if (eligible !== undefined) return elected(candidate, state, eligible, [eligible], 'elected-eligible');
  const { best, missingCount } = compareLogs(candidate.view.image, compared);
  const returned = bestCandidate(candidate, best);
  if (returned !== undefined && missingCount === 0) return electedAlone(candidate, state, returned, 'compared');
  if (returned && hasWaitEnded(candidate, returned)) return electedAlone(candidate, state, returned, 'uncompared');
  const unclean = candidate.unclean ? bestLiveLog(candidate, compared, best) : undefined;
  if (unclean === undefined || awaitsBetterLog(candidate, compared, unclean)) return offline(candidate, state);
  return electedUnclean(candidate, state, unclean);
}

function comparedOf(candidate: Candidate, state: PartitionState): ComparedPartition {
  const { topic, partition, minIsr } = candidate;
  const members = inReplicaOrder(candidate, [...state.isr, ...state.elr]);
  const partitionImage = topic.partitions[partition] as PartitionImage;
  return { ...state, topicId: topic.id, partition, partitionImage, members, minIsr };
}

function bestLiveLog(
  candidate: Candidate,
  compared: ComparedPartition,
  members: readonly Member[],
  replicas = candidate.replicas,
): LiveLog | undefined {
  const { view, adding } = candidate;
  const settledFirst = replicas.toSorted((a, b) => Number(adding.includes(a)) - Number(adding.includes(b)));
  return bestCandidate(candidate, bestLiveLogs(view.image, compared, settledFirst, members));
}

/**
 * An automatic unclean election waits until the live replicas have reported their current log ends. A broker with a new
 * disk is often the first to start, so a log that is empty for another reason than its lag also waits for the absent
 * replicas, up to `recovery.wait.max.ms`.
 */
function awaitsBetterLog(candidate: Candidate, { partitionImage }: ComparedPartition, best: LiveLog): boolean {
  const { view, topic, replicas, adding } = candidate;
  if (view.isUncleanRequested) return false;
  const { brokers, directories } = view.image;
  const isNew = adding.includes(best.brokerId) || (directories.get(best.brokerId)?.since ?? 0) > topic.czxid;
  const isBlank = !best.mayHaveRecords && !best.isMember && (isNew || best.isDoubtful);
  const awaitsAbsent = isBlank && !brokers.get(best.brokerId)?.hasWaited;
  return replicas.some((id) => (brokers.has(id) ? isEndDue(brokers.get(id), partitionImage) : awaitsAbsent));
}

/** If the last epoch of the log is corrupt, the epochs continue after it, because its records are intact. */
function electedUnclean(candidate: Candidate, state: PartitionState, log: LiveLog): Decision {
  const before = { ...state, leaderEpoch: Math.max(state.leaderEpoch, log.lastEpoch) };
  return electedAlone(candidate, before, { brokerId: log.brokerId, brokerEpoch: log.brokerEpoch }, 'unclean');
}

/**
 * Whether the member and most of the replicas, or all but one, have waited for `recovery.wait.max.ms`. The missing
 * replica then counts as the one faulty host, so the log of this member is complete (row 79).
 */
function hasWaitEnded({ view, replicas, adding }: Candidate, { brokerId }: Member): boolean {
  const hasWaited = (id: number): boolean => view.image.brokers.get(id)?.hasWaited === true;
  const settled = replicas.filter((id) => !adding.includes(id));
  const waitedCount = settled.filter(hasWaited).length;
  return hasWaited(brokerId) && (2 * waitedCount > settled.length || waitedCount === settled.length - 1);
}

/**
 * The current incarnations of the members whose process is the registered one. Their sessions may have expired. A
 * process inherits only its own memberships (row 122).
 */
function runningMembers(candidate: Candidate, members: readonly Member[]): readonly Member[] {
  const { brokers, directories } = candidate.view.image;
  return members.flatMap(({ brokerId, brokerEpoch }) => {
    const broker = brokers.get(brokerId);
    if (broker === undefined || isDamaged(candidate, brokerId)) return [];
    // A broker before release 0.9.0 also claims the epochs of a replacement, which a new directory reveals.
    const firstEpoch = Math.max(broker.firstEpoch ?? broker.epoch, directories.get(brokerId)?.since ?? 0);
    const own = [[firstEpoch, broker.epoch] as const, ...(broker.formerEpochs ?? [])];
    const isRunning = own.some(([first, last]) => first <= brokerEpoch && brokerEpoch <= last);
    return isRunning ? [{ brokerId, brokerEpoch: broker.epoch }] : [];
  });
}

/** A live replica that refuses to truncate its log in this version of the partition state. */
function refusingFollower({ view, topic, partition, replicas }: Candidate, stateVersion: number): Member | undefined {
  for (const brokerId of replicas) {
    const { refusals } = view.image.brokers.get(brokerId) ?? {};
    if (refusals?.get(replicaKey(topic.id, partition)) === stateVersion) return memberOf(view.image, brokerId);
  }
  return undefined;
}

/**
 * Removes a leader that lacks records that a follower considers committed (row 67). If the leader was the last member,
 * the best other replica is elected, but its log is not proven to be complete.
 */
function replaceLeader(candidate: Candidate, state: PartitionState, follower: Member): Decision | undefined {
  const isr = state.isr.filter(({ brokerId }) => brokerId !== state.leader);
  if (isr.length + state.elr.length === 0) {
    const replicas = candidate.replicas.filter((id) => id !== state.leader);
    const best = bestLiveLog(candidate, comparedOf(candidate, state), [follower], replicas);
    return best && electedUnclean(candidate, state, best);
  }
  // The ISR is never empty (R9), and the logs of ELR members are equally complete.
  return electLeader(candidate, isr.length > 0 ? { ...state, isr } : { ...state, isr: state.elr, elr: [] });
}

function bestCandidate<Choice extends Member>(candidate: Candidate, members: readonly Choice[]): Choice | undefined {
  return [...members].sort((a, b) => rankOf(candidate, a) - rankOf(candidate, b))[0];
}

function rankOf(candidate: Candidate, { brokerId }: Member): number {
  return standingOf(candidate.view.image, candidate, brokerId).rank;
}

function isSlow({ view: { image }, topic, partition }: Candidate, { brokerId }: Member): boolean {
  if (confirmedReports(image.brokers).length === 0) return false;
  return slowBrokers(image.brokers, replicaKey(topic.id, partition)).has(brokerId);
}

/**
 * The ISR without the members that are dead, damaged, shutting down or set aside. `leader` always remains.
 *
 * The leader is responsible for removing a restarted member, and until it does, only damaged members are removed here.
 * The leader may also have been killed although its session has not expired yet. A smaller ISR would then exclude
 * complete logs from the comparison, which would have to wait for that leader (row 66).
 */
function remainingIsr(candidate: Candidate, state: PartitionState, leader: Member): readonly Member[] {
  const { image } = candidate.view;
  const undamaged = state.isr.filter(({ brokerId }) => brokerId === leader.brokerId || !isDamaged(candidate, brokerId));
  const hasRestarted = ({ brokerId, brokerEpoch }: Member): boolean =>
    (image.brokers.get(brokerId)?.epoch ?? brokerEpoch) > brokerEpoch;
  if (undamaged.some(hasRestarted)) return undamaged;
  const asideId = replicaSetAside(image, { ...candidate, isr: undamaged });
  const stays = (member: Member): boolean =>
    isAlive(image, member) && !image.brokers.get(member.brokerId)?.stopping && member.brokerId !== asideId;
  return undamaged.filter((member) => member.brokerId === leader.brokerId || stays(member));
}

/** A replica stays recorded as set aside until a rule other than its slowness would remove it from the ISR. */
function asideBeside(candidate: Candidate, before: PartitionState, { leader, isr }: Roles): readonly Member[] {
  const { view, replicas, health } = candidate;
  const slow = before.isr.filter((member) => isSlow(candidate, member));
  const aside = [...(before.aside ?? []), ...slow]
    .filter((member) => !includesMember(isr, member) && isUsable(candidate, member))
    .filter(({ brokerId }) => replicas.includes(brokerId) && !view.image.brokers.get(brokerId)?.stopping);
  if (health === undefined) return aside;
  return withoutImpaired(health, { leader, isr: [...isr, ...aside] }).filter((member) => aside.includes(member));
}

function elected(
  candidate: Candidate,
  before: PartitionState,
  leader: Member,
  isr: readonly Member[],
  reason: DecisionReason,
): Decision {
  const { controllerEpoch } = candidate.view;
  const aside = asideBeside(candidate, before, { leader, isr });
  const roles = { leader: leader.brokerId, isr, elr: elrBeside(candidate, before, isr), aside, controllerEpoch };
  return { state: change.elect(before, roles, 'running'), reason };
}

/**
 * A damaged replica is not eligible, regardless of why it left the ISR. The last follower stays eligible even with
 * `min.insync.replicas=1`, because the leader may be dead too, although its session has not expired yet (row 79). A
 * leader that is alive empties the ELR at once, unless it waits for a replica that is set aside.
 *
 * A replica in an offline directory stays eligible like one on a stopped broker, because a restart can bring it back.
 */
function elrBeside(
  candidate: Candidate,
  before: PartitionState,
  isr: readonly Member[],
  membersMin = Math.max(2, candidate.minIsr),
): readonly Member[] {
  return nextElr(before, isr, membersMin).filter(({ brokerId }) => {
    const { status } = logOf(candidate, brokerId);
    return status === 'intact' || status === 'offline';
  });
}

/** Elects a leader whose log no follower has matched. If the log is damaged, the leader truncates it first. */
function electedAlone(
  candidate: Candidate,
  before: PartitionState,
  leader: Member,
  basis: Exclude<change.ElectionBasis, 'running'>,
): Decision {
  const roles = {
    leader: leader.brokerId,
    isr: [leader],
    elr: elrBeside(candidate, before, [leader], candidate.minIsr),
    controllerEpoch: candidate.view.controllerEpoch,
    recoverTo: logOf(candidate, leader.brokerId).intactEnd?.endOffset,
  };
  return { state: change.elect(before, roles, basis), reason: `elected-${basis === 'compared' ? 'returned' : basis}` };
}

/**
 * The ISR is unchanged, because nothing can be acknowledged without a leader and all members therefore remain complete.
 * Only a member that has lost synced records is removed, permanently, because its damage proves that it is incomplete
 * (row 57). An offline directory proves nothing, and the last member is never removed.
 */
function offline(candidate: Candidate, before: PartitionState): Decision | undefined {
  const complete = (member: Member): boolean => logOf(candidate, member.brokerId).status !== 'lost';
  const remaining = before.isr.filter(complete);
  const isr = remaining.length > 0 ? remaining : before.isr;
  const elr = before.elr.filter(complete);
  const state = change.goOffline(before, { isr, elr, controllerEpoch: candidate.view.controllerEpoch });
  if (before.leader !== noLeader) return { state, reason: 'offline' };
  return sameMembers(isr, before.isr) && sameMembers(elr, before.elr) ? undefined : { state, reason: 'shrunk' };
}

/** The leader is slow, shutting down or in maintenance mode, and another in-sync replica can take over. */
function moveLeadership(candidate: Candidate, state: PartitionState, leader: Member): Decision | undefined {
  const { stopping, inMaintenance } = candidate.view.image.brokers.get(leader.brokerId) ?? {};
  if (!stopping && !inMaintenance && !isSlow(candidate, leader)) return undefined;
  const usable = inReplicaOrder(candidate, state.isr).filter((member) => isUsable(candidate, member));
  const next = bestCandidate(candidate, usable);
  if (next === undefined || rankOf(candidate, next) >= rankOf(candidate, leader)) return undefined;
  return elected(candidate, state, next, remainingIsr(candidate, state, next), 'elected');
}

/**
 * ELR members are also successors, because the leader may have shrunk the ISR before its fault was reported. A silent
 * broker is none: it blames its links on the leader, and `moveLeadership` would return the partition at once.
 */
function replaceImpairedLeader(candidate: Candidate, state: PartitionState, leader: Member): Decision | undefined {
  const { health, minIsr } = candidate;
  if (health === undefined) return undefined;
  const eligible = state.isr.length < minIsr ? state.elr : [];
  const successors = [...inReplicaOrder(candidate, state.isr), ...inReplicaOrder(candidate, eligible)]
    .filter((member) => isUsable(candidate, member) && health.available.includes(member.brokerId))
    .filter(({ brokerId }) => standingOf(candidate.view.image, candidate, brokerId).reason !== 'silent')
    .sort((a, b) => rankOf(candidate, a) - rankOf(candidate, b));
  const next = handOver(health, { leader, isr: remainingIsr(candidate, state, leader) }, successors);
  return next && elected(candidate, state, next.leader, next.isr, 'handed-over');
}

/**
 * The leader keeps its leader epoch. Until it learns of the smaller ISR, it waits for more replicas than necessary,
 * which can delay an acknowledgement but cannot cause an incorrect one.
 */
function shrink(candidate: Candidate, before: PartitionState, leader: Member): Decision | undefined {
  const { health } = candidate;
  const remaining = remainingIsr(candidate, before, leader);
  const isr = health === undefined ? remaining : withoutImpaired(health, { leader, isr: remaining });
  const elr = elrBeside(candidate, before, isr);
  const { controllerEpoch } = candidate.view;
  if (before.recoverTo !== undefined && !isDamaged(candidate, leader.brokerId)) {
    return { state: change.endRecovery(before, controllerEpoch), reason: 'recovered' };
  }
  const aside = asideBeside(candidate, before, { leader, isr });
  // A dead entry matters only to a leader that is alone, so the end of a session need not rewrite every partition.
  const listed = before.aside?.filter((member) => isr.length === 1 || isAlive(candidate.view.image, member)) ?? [];
  if (sameMembers(isr, before.isr) && sameMembers(elr, before.elr) && sameMembers(aside, listed)) return undefined;
  return { state: change.shrinkIsr(before, { isr, elr, aside, controllerEpoch }), reason: 'shrunk' };
}

function inReplicaOrder(candidate: Candidate, members: readonly Member[]): readonly Member[] {
  const order = candidate.replicas;
  const rank = (member: Member): number =>
    order.includes(member.brokerId) ? order.indexOf(member.brokerId) : order.length;
  return [...members].sort((a, b) => rank(a) - rank(b));
}
