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

test.each([0, -1, Number.NaN, '5', 5n, false, {}])('a timeoutMs of %o is refused', async (timeoutMs) => {
  const { producer } = await setUp();
  await expect(producer.send(record, { timeoutMs } as never)).rejects.toThrow(/ignores a timeoutMs.*positive number/);
});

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

test.each([
  [{}, { delayMs: 86_400_000 }, /option 'delayMs'.*producer\.schedule\(record, \{ delayMs \}\)/],
  [{}, { repeatEvery: 5 }, /option 'repeatEvery'.*producer\.schedule/],
  [{}, { timeout: 5 }, /option 'timeout'.*'timeoutMs'/],
  [{}, { key: 'k' }, /'key' is a field of the record/],
  [{}, { signal: new AbortController() }, /not an AbortSignal/],
  [{ delayMs: 1 }, undefined, /field 'delayMs'.*producer\.schedule/],
  [{ everyMs: 1 }, undefined, /field 'everyMs'.*producer\.schedule/],
  [{ run_at: 1 }, undefined, /field 'run_at'.*producer\.schedule/],
  [{ timeoutMs: 1 }, undefined, /pass it as an option/],
  [{ partiton: 0 }, undefined, /did you mean 'partition'/],
  [{ header: { a: 'b' } }, undefined, /did you mean 'headers'/],
  [{ kye: 'k' }, undefined, /did you mean 'key'/],
  [{ timeStamp: 1 }, undefined, /did you mean 'timestamp'/],
  [{ value: undefined, vaule: 'v' }, undefined, /did you mean 'value'/],
  [{ value: undefined }, undefined, /needs a value.*'value: null'/],
  [{ key: 'cut \ud83d' }, undefined, /key has half of a surrogate pair/],
])('a send with %o and %o is refused, and fails its transaction', async (fields, options, message) => {
  const mistaken = { ...record, ...fields } as never;
  const { cluster, producer } = await setUp();
  await expect(cluster.run(producer.send(mistaken, options as object))).rejects.toThrow(message);
  expect(cluster.log('t', 0).values).toEqual([]);
  const other = await setUp({ transactionalId: 'x' });
  const ended = other.producer.transaction((t) => void t.send(mistaken, options as never));
  await expect(other.cluster.run(ended)).rejects.toThrow(message);
});

test.each([
  [{ topic: 't', key: 'k' }, /needs a value/],
  [{ ...record, delayMs: 5 }, /delayMs/],
])('every way to send refuses %o', async (mistaken, message) => {
  const { cluster, producer } = await setUp();
  const wrong = mistaken as never;
  const ways = [
    () => new Promise((_, reject) => producer.send(wrong, reject)),
    () => producer.sendMany([wrong]),
    () => producer.sendMany([wrong].values()),
    () => ReadableStream.from([wrong]).pipeTo(producer.stream()),
    () => producer.schedule(wrong, { at: 0 }),
  ];
  for (const send of ways) await expect(cluster.run<unknown>(send())).rejects.toThrow(message);
  expect(cluster.log('t', 0).values).toEqual([]);
});

test('sendMany refuses a delay', async () => {
  const { producer } = await setUp();
  await expect(Reflect.apply(producer.sendMany, producer, [[record], { delayMs: 5 }])).rejects.toThrow('schedule');
});

test('fields and options that resemble nothing are accepted without a warning', async () => {
  const { cluster, producer, warnings } = await setUp();
  const consumed = { ...record, offset: 5n, timestampType: 'CreateTime', leaderEpoch: 0, error: undefined };
  const own = { ...record, id: 1, dueDate: 1, leader: 1, time: 1, day: 1, delayMs: undefined, key: 'k', keys: [] };
  const options = { attempt: 1, signal: null, timeoutMs: null } as never;
  await cluster.run(Promise.all([producer.send(consumed, options), producer.send(own)]));
  expect([cluster.log('t', 0).values, warnings]).toEqual([['v', 'v'], []]);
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
