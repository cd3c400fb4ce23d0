import { expect, test } from 'vitest';
import { Raft } from './raft.ts';

test.each([
  [true, ['leader', 'follower']],
  [false, ['candidate', 'candidate']],
])('two of three voters campaign at the same moment, with ordersCampaigns=%s: %j', (ordersCampaigns, roles) => {
  const configuration = { voters: [1, 2, 3], outgoing: [], learners: [] };
  const options = { configuration, electionTicks: 12, heartbeatTicks: 2, random: () => 0, ordersCampaigns };
  const nodes = [1, 2].map((id) => new Raft({ id, ...options }));
  for (const node of nodes) node.campaign();
  while (nodes.some((node) => node.hasReady())) {
    const messages = nodes.flatMap((node) => {
      const ready = node.ready();
      node.advance(ready);
      return [...ready.messages, ...ready.messagesAfterSync];
    });
    for (const message of messages) nodes[message.to - 1]?.step(message);
  }
  expect(nodes.map(({ role }) => role)).toEqual(roles);
});

test('row 70: a candidate that restarts with an older disk does not receive the vote of a term again', () => {
  const configuration = { voters: [1, 2, 3], outgoing: [], learners: [] };
  const stored = { hardState: { term: 8, vote: 2, commit: 0 } };
  const voter = new Raft({ id: 1, configuration, stored, electionTicks: 12, heartbeatTicks: 2, random: () => 0 });
  const sender = { incarnation: 2, standing: 'unconfirmed' } as const;
  voter.step({ kind: 'vote', from: 2, to: 1, term: 8, lastIndex: 0, lastTerm: 0, transfer: false, sender });
  expect(voter.ready().messagesAfterSync).toMatchObject([{ kind: 'vote-response', reject: true }]);
});
