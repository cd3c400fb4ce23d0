import { assert } from '@naru/runtime';
import {
  type ConfigurationChange,
  changeProblem,
  encodeConfiguration,
  enterChange,
  isJoint,
  leaveJoint,
} from './configuration-change.ts';
import type { RaftCore } from './core.ts';
import { appendOwn } from './leader.ts';
import { isVoter } from './quorum.ts';
import type { LogIndex } from './types.ts';

/**
 * Row 34 (Ongaro's note of 2015): no change before an entry of the leader's own term is committed, and none while
 * another change is uncommitted or still joint.
 */
export function changePending(core: RaftCore): boolean {
  const { log } = core;
  return log.commit < core.termStart || log.configurationIndex > log.commit || isJoint(log.configuration);
}

/** Returns the index of the appended entry, or the reason why the change is rejected. */
export function appendChange(core: RaftCore, change: ConfigurationChange): LogIndex | 'change-pending' | 'invalid' {
  if (changePending(core)) return 'change-pending';
  if (changeProblem(change) !== undefined) return 'invalid';
  return appendOwn(core, 'configuration', encodeConfiguration(enterChange(core.log.configuration, change)));
}

/** Once C-old,new is committed, no majority can decide without it, so C-new may follow (Raft §6). */
export function leaveJointWhenCommitted(core: RaftCore): void {
  const { log } = core;
  if (log.configurationIndex > log.commit) return;
  assert(log.commit >= core.termStart, 'a leader commits only entries of its own term');
  appendOwn(core, 'configuration', encodeConfiguration(leaveJoint(log.configuration)));
}

/**
 * Raft §6: a leader that is not in C-new leads until C-new is committed. Then it asks a member with a complete log to
 * campaign.
 */
export function stepDownWhenRemoved(core: RaftCore): void {
  const { log } = core;
  if (isVoter(log.configuration, core.id) || log.configurationIndex > log.commit) return;
  const successor = log.configuration.voters.find((id) => core.progress.get(id)?.match === log.lastIndex);
  if (successor !== undefined) core.send({ kind: 'timeout-now', from: core.id, to: successor, term: core.term });
  core.becomeFollower(core.term, 0);
}
