import { encodeBatch } from '@naru/record';
import { expect, test, vi } from 'vitest';
import type { ConsumerOptions } from '../client.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';
import { ScriptedGroups } from '../testing/scripted-groups.ts';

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
  const groups = new ScriptedGroups();
  const cluster = await ScriptedCluster.start(1, 1, (id) => groups.services(id));
  groups.attach(cluster.simulation);
  const records = [{ key: null, value: Buffer.from('first'), timestampMs: 1_000 }];
  cluster.addTopic('t', 1)[0]?.append(encodeBatch({ compression: 'none', records }));
  const client = cluster.client();
  const consumer = client.consumer({ groupId: 'g', enableAutoCommit: false, autoOffsetReset: 'earliest' });
  consumer.subscribe(['t']);
  const handler = vi.fn();
  const run = consumer.run({ exactlyOnce: client.producer() }, handler);
  await expect(cluster.run(run)).rejects.toThrow("needs a 'transactional.id'");
  expect(handler).not.toHaveBeenCalled();
  expect(cluster.fetched).toEqual([]);
  expect(await cluster.run(consumer.poll(10_000))).toMatchObject([{ offset: 0n }]);
});
