import { assert } from '@naru/runtime';
import type { RaftCore } from './core.ts';
import { Progress } from './progress.ts';
import { membersOf } from './quorum.ts';
import { noteVoters } from './recovery.ts';
import type { EntryKind, LogIndex } from './types.ts';

/** The start of a leader's term, and the appending of its own entries. */

export function becomeLeader(core: RaftCore): void {
  assert(core.role === 'candidate', 'only a candidate becomes leader');
  const { supporters } = core;
  core.reset(core.term);
  core.forcedTicks = 0;
  core.role = 'leader';
  core.leader = core.id;
  core.termStart = core.log.lastIndex + 1;
  trackMembers(core);
  // §8: an empty entry of the new term. By committing it, the leader learns which entries of earlier terms are
  // committed.
  appendOwn(core, 'noop', new Uint8Array());
  noteVoters(core, supporters);
  // The election has shown that this log contains every committed entry.
  core.standing = 'confirmed';
}

/** Keeps one `Progress` for each member of the latest configuration. */
export function trackMembers(core: RaftCore): void {
  const before = core.progress;
  core.progress = new Map();
  for (const id of membersOf(core.log.configuration)) {
    const progress = before.get(id) ?? new Progress(core.log.lastIndex + 1, core.limits.inflightAppendsMax);
    // A new member counts as active until the next quorum check.
    if (!before.has(id)) progress.recentlyActive = true;
    if (id === core.id) progress.acknowledged(core.log.stable);
    core.progress.set(id, progress);
  }
}

/** Appends an entry of the current term to the leader's log. */
export function appendOwn(core: RaftCore, kind: EntryKind, data: Uint8Array): LogIndex {
  assert(core.role === 'leader', 'only a leader appends entries of its own');
  const index = core.log.lastIndex + 1;
  core.log.append({ index, term: core.term, kind, data });
  core.uncommittedBytes += data.length;
  if (kind === 'configuration') trackMembers(core);
  return index;
}
