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
