import type { RaftCore } from './core.ts';
import type { Progress } from './progress.ts';
import { hasQuorum, reliableQuorumValue } from './quorum.ts';
import type {
  AppendRequest,
  AppendResponse,
  Heartbeat,
  HeartbeatResponse,
  LogIndex,
  Message,
  NodeId,
  Sender,
  Term,
} from './types.ts';
import { emptyView, isConfirmedIn, newerView, newestView, withMember } from './view.ts';

/**
 * Recovery from a disk that has lost votes or entries (row 70).
 *
 * A node cannot distinguish an older copy of its files from the current files, so every node starts as `unconfirmed`.
 * Elections, commits and reads that depend on an unconfirmed node need one more voter (`reliableQuorumValue`). The
 * leader confirms a node in three steps, similar to the recovery protocol of Viewstamped Replication:
 *
 * 1. The leader sees a new incarnation of the node. It discards the acknowledgements of the earlier incarnation, and
 *    names the new one in its view (view.ts).
 * 2. A quorum acknowledges a heartbeat that was sent after step 1. The node has therefore not helped to elect a later
 *    leader, and an earlier incarnation that still runs cannot do so any more.
 * 3. The node acknowledges the log as it was in step 1, which contains every entry that the node may have lost.
 */

/** A sender that does not take part in recovery, as in the Raft paper. */
const trustedSender: Sender = { incarnation: 0, standing: 'confirmed' };

export function senderOf(message: Message): Sender {
  return message.sender ?? trustedSender;
}

/**
 * Called on the leader. Returns the largest value that a quorum has reached, even if one unconfirmed member has lost
 * data.
 */
export function leaderQuorumValue(core: RaftCore, valueAt: (node: NodeId) => number): number {
  return reliableQuorumValue(
    core.log.configuration,
    valueAt,
    (node) => core.progress.get(node)?.recovery === undefined,
  );
}

/** The latest round of heartbeats that a quorum has acknowledged. */
export function acknowledgedRound(core: RaftCore): number {
  return leaderQuorumValue(core, (node) => (node === core.id ? core.reads.round : core.reads.acknowledgedBy(node)));
}

/**
 * Step 1. Called for every response that the leader receives. Returns false if the response is to be ignored.
 *
 * A replaced process that wakes up responds to the messages in its buffers. Another incarnation must therefore
 * acknowledge a new round, which shows that the leader's messages reach it now.
 */
export function noteSender(core: RaftCore, progress: Progress, response: AppendResponse | HeartbeatResponse): boolean {
  const sender = senderOf(response);
  const meetsChallenge =
    response.kind === 'heartbeat-response' && response.readContext >= (progress.challenge ?? Number.POSITIVE_INFINITY);
  if (sender.incarnation === progress.incarnation) {
    if (meetsChallenge) progress.challenge = undefined;
    return true;
  }
  if (progress.incarnation !== 0 && !meetsChallenge) {
    progress.challenge ??= core.reads.requestRound();
    return false;
  }
  progress.restarted(sender.incarnation, core.log.lastIndex + 1);
  if (!admit(core, response.from, sender)) {
    progress.recovery = { round: core.reads.requestRound(), index: core.log.lastIndex };
  }
  return true;
}

/** Makes `sender` the member `id`. Returns true if it is confirmed already. */
function admit(core: RaftCore, id: NodeId, sender: Sender): boolean {
  const isConfirmed = isConfirmedIn(core.view, id, sender);
  core.view = withMember(core.view, id, { incarnation: sender.incarnation, isConfirmed });
  return isConfirmed;
}

/** Starts the view of a new leader, and performs step 1 for its voters, including itself. */
export function noteVoters(core: RaftCore, voters: ReadonlyMap<NodeId, Sender>): void {
  const { configuration } = core.log;
  const newest = newestView(voters.values());
  const confirmed = [...voters].filter(([id, sender]) => isConfirmedIn(newest, id, sender));
  // Otherwise the election was forced or starts a cluster, and no quorum can acknowledge step 2.
  const isReliable = reliableQuorumValue(configuration, (id) => Number(voters.has(id)), isAmong(confirmed)) === 1;
  // Without a confirmed majority, all voters that knew of a replacement may have restarted.
  let members = hasQuorum(configuration, isAmong(confirmed)) ? newest.members : emptyView.members;
  if (!isReliable)
    members = new Map(confirmed.map(([id, { incarnation }]) => [id, { incarnation, isConfirmed: true }]));
  core.view = { term: core.term, version: 0, members };
  for (const [id, sender] of voters) {
    const progress = core.progress.get(id);
    if (progress === undefined) continue;
    progress.incarnation = sender.incarnation;
    if (admit(core, id, sender)) continue;
    const round = isReliable ? core.reads.requestRound() : 0;
    progress.recovery = { round, index: id === core.id ? 0 : core.log.lastIndex };
  }
  confirmRecovered(core);
}

function isAmong(voters: readonly (readonly [NodeId, Sender])[]): (node: NodeId) => boolean {
  return (node) => voters.some(([id]) => id === node);
}

/** Steps 2 and 3. Returns true if a member was confirmed. The next heartbeat notifies the member. */
export function confirmRecovered(core: RaftCore): boolean {
  let hasConfirmed = false;
  for (const [id, progress] of core.progress) {
    const { recovery, match } = progress;
    if (recovery === undefined || match < recovery.index) continue;
    if (acknowledgedRound(core) < recovery.round) continue;
    progress.recovery = undefined;
    core.view = withMember(core.view, id, { incarnation: progress.incarnation, isConfirmed: true });
    hasConfirmed = true;
  }
  return hasConfirmed;
}

/** Called on a follower for every heartbeat and append. */
export function acceptView(core: RaftCore, { sender }: AppendRequest | Heartbeat): void {
  if (core.incarnation === 0) return;
  core.view = newerView(core.view, sender?.view);
  if (core.standing === 'confirmed' && !isConfirmedIn(core.view, core.id, core.self)) core.standing = 'unconfirmed';
}

/** Called on a follower for every heartbeat. */
export function acceptConfirmation(core: RaftCore, heartbeat: Heartbeat): void {
  const member = core.view.members.get(core.id);
  if (core.standing === 'confirmed' || !member?.isConfirmed || member.incarnation !== core.incarnation) return;
  core.standing = 'confirmed';
  // The vote of this term may be among the lost data, and it must not be given to a second candidate.
  if (core.vote === 0) core.vote = heartbeat.from;
}

/**
 * This node has committed entries that the leader lacks, because a forced election took place while this node was
 * offline.
 */
export class DivergedLogError extends Error {
  override readonly name = 'DivergedLogError';
}

/** Called on a follower with the `term` of the leader's entry at `index`, which is already committed locally. */
export function checkCommitted({ log, leader }: RaftCore, index: LogIndex, term: Term): void {
  const own = log.termAt(index);
  // Terms never decrease along the log, which also bounds the term of a compacted entry.
  if (own === undefined ? term <= (log.termAt(log.commit) as Term) : term === own) return;
  throw new DivergedLogError(`the committed entry ${index} differs from that of the leader, coordinator ${leader}`);
}
