import { expect, test } from 'vitest';
import type { ConsumerOptions } from '../client.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

test.each([
  [{}, {}, 'create the consumer with enableAutoCommit: false'],
  [{ enableAutoCommit: false, isolationLevel: 'read_uncommitted' }, {}, 'needs isolation.level=read_committed'],
  [{ enableAutoCommit: false }, { deadLetter: 'dead' }, 'has no deadLetter'],
  [{ enableAutoCommit: false, groupId: '' }, {}, "needs a 'group.id'"],
])(
  'run with exactlyOnce rejects settings that would break its guarantee: %j %j',
  async (settings, options, message) => {
    const client = (await ScriptedCluster.start(1)).client();
    const consumer = client.consumer({ groupId: 'g', ...settings } as ConsumerOptions<Buffer, Buffer>);
    const exactlyOnce = client.producer({ transactionalId: 'a' });
    await expect(consumer.run({ exactlyOnce, ...options }, () => undefined)).rejects.toThrow(message);
  },
);

test('the producer needs a transactional.id, and nothing is read without it', async () => {
  const cluster = await ScriptedCluster.start(1);
  const client = cluster.client();
  const consumer = client.consumer({ groupId: 'g', enableAutoCommit: false });
  consumer.subscribe(['t']);
  const run = consumer.run({ exactlyOnce: client.producer() }, () => undefined);
  await expect(cluster.run(run)).rejects.toThrow("needs a 'transactional.id'");
});
