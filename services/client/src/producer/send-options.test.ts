import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import type { ProducerOptions } from '../client.ts';
import { silentLogger } from '../logger.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';
import { ScriptedTransactions } from '../testing/scripted-transactions.ts';

const record = { topic: 't', value: 'v' };

async function setUp(options: ProducerOptions<string, string> = {}) {
  const transactions = new ScriptedTransactions();
  const cluster = await ScriptedCluster.start(1, 1, () => transactions.services());
  if (options.transactionalId !== undefined) cluster.transactions = transactions;
  cluster.addTopic('t', 1);
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (_: object, message: string) => void warnings.push(message) };
  return { cluster, warnings, producer: cluster.client({ logger }).producer(options) };
}

test('timeoutMs ends the wait for a record in a batch, which is still delivered', async () => {
  const { cluster, producer } = await setUp({ lingerMs: 5_000 });
  await expect(cluster.run(producer.send(record, { timeoutMs: 2_000 }))).rejects.toMatchObject({
    name: 'TimeoutError',
    outcome: 'indefinite',
    message: expect.stringContaining('the outcome is unknown'),
  });
  expect(await cluster.run(producer.send(record, { timeoutMs: 6_000 }))).toMatchObject({ offset: 1n });
});

test.each([0, -1, Number.NaN, '5', 5n, false, {}])(
  'a timeoutMs of %o sets no limit, and gets one warning',
  async (timeoutMs) => {
    const { cluster, producer, warnings } = await setUp({ lingerMs: 100 });
    for (const offset of [0n, 1n])
      expect(await cluster.run(producer.send(record, { timeoutMs: timeoutMs as number }))).toMatchObject({ offset });
    expect(warnings).toEqual([expect.stringMatching(/ignores a timeoutMs.*positive number/)]);
  },
);

test('timeoutMs cancels a record that waits for metadata, and not its neighbours', async () => {
  const { cluster, producer } = await setUp();
  const send = (value: string, timeoutMs?: number) => producer.send({ topic: 'late', value }, { timeoutMs });
  const [first, limited, last] = [send('a'), send('b', 2_000), send('c')];
  await expect(cluster.run(limited)).rejects.toMatchObject({ name: 'TimeoutError', outcome: 'definite' });
  cluster.addTopic('late', 1);
  await cluster.run(Promise.all([first, last]));
  expect(cluster.log('late', 0).values).toEqual(['a', 'c']);
});

test('a transaction does not commit without a record that timeoutMs has cancelled', async () => {
  const { cluster, producer } = await setUp({ transactionalId: 'x' });
  const ended = producer.transaction((t) => void t.send({ topic: 'late', value: 'v' }, { timeoutMs: 500 }));
  await expect(cluster.run(ended)).rejects.toThrow(/timeoutMs of 500/);
});

test('each ignored name gets one warning, and the record is sent', async () => {
  const { cluster, producer, warnings } = await setUp();
  const forwarded = { ...record, offset: 5n, cron: '* * * * *' };
  const options = { delay: 60_000, timeout: 5, timeoutMs: 9_000 };
  await cluster.run(Promise.all([producer.send(forwarded, options), producer.send(forwarded, options)]));
  expect(warnings).toEqual([
    expect.stringMatching(/option 'delay'.*producer\.schedule\(record, \{ delayMs \}\)/),
    expect.stringMatching(/option 'timeout'.*'timeoutMs'/),
    expect.stringMatching(/field 'cron'.*producer\.schedule/),
  ]);
  expect(cluster.log('t', 0).values).toEqual(['v', 'v']);
});

test('callbacks run in the context of their producer, and not in that of another send', async () => {
  const { cluster } = await setUp();
  const storage = new AsyncLocalStorage<string>();
  const producer = storage.run('creator', () => cluster.client().producer());
  const seen: unknown[] = [];
  for (const request of ['a', 'b']) {
    storage.run(request, () => producer.send(record, () => storage.enterWith(`leak ${seen.push(storage.getStore())}`)));
    await cluster.run(producer.flush());
  }
  expect(seen).toEqual(['creator', 'creator']);
});
