import { assert } from '@naru/runtime';
import { isJoint } from './configuration-change.ts';
import type { RaftCore } from './core.ts';
import { leaveJointWhenCommitted, stepDownWhenRemoved } from './membership.ts';
import type { Progress } from './progress.ts';
import { acknowledgedRound, confirmRecovered, leaderQuorumValue, noteSender } from './recovery.ts';
import type { AppendResponse, HeartbeatResponse, LogIndex, NodeId } from './types.ts';

/** The leader's side of replication: appends, acknowledgements, commitment, heartbeats and the quorum check. */

/** The leader counts its own entries only once they are durable (row 36), even in a cluster of one. */
export function ownEntriesDurable(core: RaftCore): void {
  if (core.role !== 'leader') return;
  const changed = core.progress.get(core.id)?.acknowledged(core.log.stable) ?? false;
  if (changed) advanceCommit(core);
}

/**
 * §5.4.2: counting replicas commits only entries of the current term. Earlier entries are committed with them; figure 8
 * shows what would be lost otherwise.
 */
export function advanceCommit(core: RaftCore): void {
  const { log } = core;
  const index = leaderQuorumValue(core, (node) => core.progress.get(node)?.match ?? 0);
  if (index <= log.commit || log.termAt(index) !== core.term) return;
  for (const entry of log.slice(Math.max(log.commit + 1, core.termStart), index, Number.POSITIVE_INFINITY)) {
    core.uncommittedBytes -= entry.data.length;
  }
  log.commitTo(index);
  core.releaseEarlyReads();
  if (isJoint(log.configuration)) leaveJointWhenCommitted(core);
  else stepDownWhenRemoved(core);
}

/** True when `replicate` would send something. */
export function replicationDue(core: RaftCore): boolean {
  for (const [id, progress] of core.progress) {
    if (id !== core.id && appendDue(core, progress)) return true;
  }
  return false;
}

/**
 * Sends every follower the entries it lacks, as far as its window allows. Called once per round, so that proposals of
 * one round share their appends.
 */
export function replicate(core: RaftCore): void {
  for (const [id, progress] of core.progress) {
    if (id === core.id) continue;
    while (appendDue(core, progress)) sendAppend(core, id, progress);
  }
}

function appendDue(core: RaftCore, progress: Progress): boolean {
  if (progress.paused) return false;
  if (progress.state === 'replicate') return progress.next <= core.log.lastIndex;
  // A probe is useful even if it is empty. A snapshot is sent only to a follower that responds.
  return reachable(core, progress.next - 1) || (progress.recentlyActive && core.log.snapshot !== undefined);
}

function reachable(core: RaftCore, previousIndex: LogIndex): boolean {
  return core.log.termAt(previousIndex) !== undefined;
}

function sendAppend(core: RaftCore, to: NodeId, progress: Progress): void {
  const { log, term, id: from } = core;
  const previousIndex = progress.next - 1;
  const previousTerm = log.termAt(previousIndex);
  if (previousTerm === undefined) {
    sendSnapshot(core, to, progress);
    return;
  }
  const entries =
    progress.next > log.lastIndex ? [] : log.slice(progress.next, log.lastIndex, core.limits.appendBytesMax);
  core.send({ kind: 'append', from, to, term, previousIndex, previousTerm, entries, commit: log.commit });
  if (progress.state === 'probe' || entries.length > 0) progress.sent(previousIndex + entries.length);
}

function sendSnapshot(core: RaftCore, to: NodeId, progress: Progress): void {
  const { snapshot } = core.log;
  assert(snapshot !== undefined, 'compacted entries are in a snapshot');
  progress.becomeSnapshot(snapshot.index);
  core.send({ kind: 'snapshot', from: core.id, to, term: core.term, snapshot });
}

export function handleAppendResponse(core: RaftCore, response: AppendResponse): void {
  const progress = core.progress.get(response.from);
  if (progress === undefined || !noteSender(core, progress, response)) return;
  progress.recentlyActive = true;
  if (response.reject) {
    const { rejectHintIndex, rejectHintTerm } = response;
    const hint =
      rejectHintTerm > 0 ? core.log.findConflictByTerm(rejectHintIndex, rejectHintTerm).index : rejectHintIndex;
    progress.rejected(response.index, hint);
    return;
  }
  assert(response.index <= core.log.lastIndex, 'a follower acknowledges only what its leader sent');
  const advanced = progress.acknowledged(response.index);
  updateState(progress, response.index);
  if (advanced) advanceCommit(core);
  if (progress.recovery !== undefined) confirmFollowers(core);
  if (core.role === 'leader' && core.transferee === response.from) continueTransfer(core);
}

function updateState(progress: Progress, index: LogIndex): void {
  switch (progress.state) {
    case 'probe':
      if (index === progress.match) progress.becomeReplicate();
      break;
    case 'snapshot':
      // An append may also have brought the follower past the snapshot that is still being sent.
      if (progress.match >= progress.pendingSnapshot) progress.becomeReplicate();
      break;
    case 'replicate':
      progress.releaseInflight(index);
  }
}

export function handleHeartbeatResponse(core: RaftCore, response: HeartbeatResponse): void {
  const progress = core.progress.get(response.from);
  if (progress === undefined || !noteSender(core, progress, response)) return;
  progress.recentlyActive = true;
  if (progress.retryDue) retryAppend(core, response.from, progress);
  core.reads.acknowledge(response.from, response.readContext);
  confirmReads(core);
  confirmFollowers(core);
}

export function confirmReads(core: RaftCore): void {
  if (core.reads.size > 0) core.readStates.push(...core.reads.confirmed(acknowledgedRound(core)));
}

/** The acknowledgements of a follower count fully from the moment it is confirmed. */
function confirmFollowers(core: RaftCore): void {
  if (!confirmRecovered(core)) return;
  broadcastHeartbeat(core);
  confirmReads(core);
  advanceCommit(core);
}

/** An append may have been lost. Sends one more, empty if necessary, so that the follower reports what it lacks. */
function retryAppend(core: RaftCore, to: NodeId, progress: Progress): void {
  progress.retryDue = false;
  progress.probeSent = false;
  if (progress.state !== 'replicate' || progress.match >= core.log.lastIndex) return;
  if (progress.paused) progress.releaseOldest();
  if (!appendDue(core, progress)) sendAppend(core, to, progress);
}

export function broadcastHeartbeat(core: RaftCore): void {
  const { id: from, term, log } = core;
  for (const [to, progress] of core.progress) {
    if (to === from) continue;
    // Never beyond the follower's match index: it can commit only entries that it is known to hold.
    const commit = Math.min(progress.match, log.commit);
    core.send({ kind: 'heartbeat', from, to, term, commit, readContext: core.reads.round });
  }
}

export function tickLeader(core: RaftCore): void {
  core.heartbeatElapsed += 1;
  core.electionElapsed += 1;
  if (core.electionElapsed >= core.options.electionTicks) {
    core.electionElapsed = 0;
    core.transferee = 0;
    checkQuorum(core);
  }
  if (core.role === 'leader' && core.heartbeatElapsed >= core.options.heartbeatTicks) {
    core.heartbeatElapsed = 0;
    for (const progress of core.progress.values()) progress.retryDue = true;
    broadcastHeartbeat(core);
  }
}

/** Row 35: a leader steps down when no quorum has responded for a whole election timeout. */
function checkQuorum(core: RaftCore): void {
  const active = (node: NodeId): boolean => node === core.id || core.progress.get(node)?.recentlyActive === true;
  if (leaderQuorumValue(core, (node) => Number(active(node))) === 0) {
    // If this leader can send but not receive, its heartbeats have kept the followers from campaigning.
    const isDeaf = [...core.progress.keys()].every((node) => node === core.id || !active(node));
    if (core.options.ordersCampaigns && isDeaf) nominateSuccessor(core);
    core.becomeFollower(core.term, 0);
    return;
  }
  for (const progress of core.progress.values()) {
    progress.recentlyActive = false;
    progress.checkSnapshotTimeout();
  }
}

function nominateSuccessor(core: RaftCore): void {
  const matchOf = (node: NodeId): LogIndex => core.progress.get(node)?.match ?? 0;
  const [to] = core.log.configuration.voters.filter((id) => id !== core.id).sort((a, b) => matchOf(b) - matchOf(a));
  if (to !== undefined) core.send({ kind: 'timeout-now', from: core.id, to, term: core.term });
}

/**
 * Leadership transfer (thesis §3.10): once the target's log is complete, the leader asks it to campaign immediately.
 */
export function continueTransfer(core: RaftCore): void {
  const progress = core.progress.get(core.transferee);
  if (progress === undefined || progress.match !== core.log.lastIndex) return;
  core.send({ kind: 'timeout-now', from: core.id, to: core.transferee, term: core.term });
}
