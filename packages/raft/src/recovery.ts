import type { RaftCore } from './core.ts';
import type { Progress } from './progress.ts';
import { reliableQuorumValue } from './quorum.ts';
import type { Heartbeat, LogIndex, Message, NodeId, Sender, Term } from './types.ts';

/**
 * Recovery from a disk that has lost votes or entries (row 70).
 *
 * A node cannot distinguish an older copy of its files from the current files, so every node starts as `unconfirmed`.
 * Elections, commits and reads that depend on an unconfirmed node need one more voter (`reliableQuorumValue`). The
 * leader confirms a node in three steps, similar to the recovery protocol of Viewstamped Replication:
 *
 * 1. The leader sees a new incarnation of the node and discards the acknowledgements of earlier incarnations.
 * 2. A quorum acknowledges a heartbeat that was sent after step 1. The node has therefore not helped to elect a later
 *    leader.
 * 3. The node acknowledges the log as it was in step 1, which contains every entry that the node may have lost.
 */

/** A sender that does not take part in recovery: a node of an earlier release. */
const earlierRelease: Sender = { incarnation: 0, standing: 'confirmed' };

export function senderOf(message: Message): Sender {
  return message.sender ?? earlierRelease;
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

/** Step 1. Called for every response that the leader receives. */
export function noteSender(core: RaftCore, progress: Progress, { incarnation, standing }: Sender): void {
  if (incarnation === progress.incarnation) return;
  progress.restarted(incarnation, core.log.lastIndex + 1);
  if (standing !== 'confirmed') progress.recovery = { round: core.reads.requestRound(), index: core.log.lastIndex };
}

/** Steps 1 and 2 for the voters of a new leader. The election itself formed a quorum after these voters started. */
export function noteVoters(core: RaftCore, voters: ReadonlyMap<NodeId, Sender>): void {
  for (const [id, { incarnation, standing }] of voters) {
    const progress = core.progress.get(id);
    if (progress === undefined || id === core.id) continue;
    progress.incarnation = incarnation;
    if (standing !== 'confirmed') progress.recovery = { round: 0, index: core.log.lastIndex };
  }
}

/** Steps 2 and 3. Returns true if a member was confirmed. The next heartbeat notifies the member. */
export function confirmRecovered(core: RaftCore): boolean {
  let hasConfirmed = false;
  for (const progress of core.progress.values()) {
    const { recovery, match } = progress;
    if (recovery === undefined || match < recovery.index) continue;
    if (acknowledgedRound(core) < recovery.round) continue;
    progress.recovery = undefined;
    hasConfirmed = true;
  }
  return hasConfirmed;
}

/** Called on a follower for every heartbeat. */
export function acceptConfirmation(core: RaftCore, heartbeat: Heartbeat): void {
  if (core.standing === 'confirmed') return;
  // A leader of an earlier release does not send confirmations. The best available evidence is a committed entry of its
  // term.
  const isConfirmed =
    heartbeat.sender === undefined
      ? core.log.matches(heartbeat.commit, core.term)
      : heartbeat.confirms === core.incarnation;
  if (!isConfirmed) return;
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
