import { assert } from '@naru/runtime';
import type { RaftCore } from './core.ts';
import { acceptConfirmation, acceptView, checkCommitted } from './recovery.ts';
import type { AppendRequest, Heartbeat, InstallSnapshot, LogIndex, NodeId } from './types.ts';

/** Handling of the messages that a node receives from its leader. */

/** The sender of an append, heartbeat or snapshot of the current term is the leader of that term. */
function follow(core: RaftCore, leader: NodeId): void {
  assert(core.role !== 'leader', 'a term has one leader (Election Safety, Z1)');
  if (core.role !== 'follower' || core.leader !== leader) core.becomeFollower(core.term, leader);
  core.electionElapsed = 0;
  core.forcedTicks = 0;
}

export function handleAppend(core: RaftCore, request: AppendRequest): void {
  follow(core, request.from);
  acceptView(core, request);
  const { log } = core;
  const reach = request.previousIndex + request.entries.length;
  if (request.previousIndex <= log.commit) {
    const index = Math.min(reach, log.commit);
    checkCommitted(core, index, request.entries[index - request.previousIndex - 1]?.term ?? request.previousTerm);
  }
  if (reach <= log.commit) {
    acknowledge(core, request.from, log.commit);
    return;
  }
  const last =
    request.previousIndex < log.commit
      ? log.accept(log.commit, log.termAt(log.commit) ?? 0, request.entries.slice(log.commit - request.previousIndex))
      : log.accept(request.previousIndex, request.previousTerm, request.entries);
  if (last === undefined) {
    rejectAppend(core, request);
    return;
  }
  log.commitTo(Math.min(request.commit, last));
  acknowledge(core, request.from, last);
}

/** Sent after the sync, because the acknowledgement states that all entries up to `index` are durable here (row 37). */
function acknowledge(core: RaftCore, to: NodeId, index: LogIndex): void {
  const { id: from, term } = core;
  const noHint = { reject: false, rejectHintIndex: 0, rejectHintTerm: 0 };
  core.sendAfterSync({ kind: 'append-response', from, to, term, index, ...noHint });
}

/**
 * Rejects an append. The hint is the last entry that may match the leader's log: not after `previousIndex`, and not of
 * a later term than `previousTerm`.
 */
function rejectAppend(core: RaftCore, request: AppendRequest): void {
  const { id: from, term } = core;
  const { from: to, previousIndex: index, previousTerm } = request;
  const hint = core.log.findConflictByTerm(index, previousTerm);
  const reject = { reject: true, rejectHintIndex: hint.index, rejectHintTerm: hint.term };
  core.send({ kind: 'append-response', from, to, term, index, ...reject });
}

export function handleHeartbeat(core: RaftCore, heartbeat: Heartbeat): void {
  follow(core, heartbeat.from);
  acceptView(core, heartbeat);
  // The leader may rely on acknowledgements of entries that this disk has lost, and older entries may be in their
  // place. An entry of the leader's own term proves that the logs match up to it (row 70).
  if (core.log.matches(heartbeat.commit, core.term)) core.log.commitTo(heartbeat.commit);
  acceptConfirmation(core, heartbeat);
  const { id: from, term } = core;
  core.send({ kind: 'heartbeat-response', from, to: heartbeat.from, term, readContext: heartbeat.readContext });
}

/** Monotonic and idempotent (row 38): a snapshot of entries that are already committed here is only acknowledged. */
export function handleSnapshot(core: RaftCore, message: InstallSnapshot): void {
  follow(core, message.from);
  const { log } = core;
  const { snapshot } = message;
  if (snapshot.index <= log.commit) checkCommitted(core, snapshot.index, snapshot.term);
  else if (log.matches(snapshot.index, snapshot.term)) log.commitTo(snapshot.index);
  else {
    log.restore(snapshot);
    core.pendingSnapshot = snapshot;
  }
  acknowledge(core, message.from, log.commit);
}
