import { expect, test } from 'vitest';
import { Raft } from './raft.ts';

const configuration = { voters: [1, 2, 3], outgoing: [], learners: [] };
const fromLeader = { from: 2, to: 1, term: 2 };

/** A restarted node with uncommitted entries of the terms 1, 2 and 2. */
function follower(): Raft {
  const entries = [1, 2, 2].map((term, at) => ({
    kind: 'command' as const,
    index: at + 1,
    term,
    data: new Uint8Array(),
  }));
  const stored = { hardState: { term: 2, vote: 0, commit: 0 }, entries };
  const start = { incarnation: 5, standing: 'unconfirmed' } as const;
  return new Raft({ id: 1, configuration, stored, start, electionTicks: 12, heartbeatTicks: 2, random: () => 0 });
}

test('a snapshot of entries that the follower has commits them, and keeps the later ones', () => {
  const node = follower();
  node.step({ kind: 'snapshot', ...fromLeader, snapshot: { index: 2, term: 2, configuration } });
  expect([node.commitIndex, node.logEnd.index, node.ready().snapshot]).toEqual([2, 3, undefined]);
});
