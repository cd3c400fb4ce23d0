import { sleep } from '@naru/runtime';
import { defer } from 'rxjs';
import { expect, test } from 'vitest';
import { ScriptedCluster } from '../../testing/scripted-cluster.ts';
import { ScriptedTransactions } from '../../testing/scripted-transactions.ts';

async function setUp() {
  const transactions = new ScriptedTransactions();
  const cluster = await ScriptedCluster.start(1, 1, () => transactions.services());
  cluster.transactions = transactions;
  cluster.addTopic('t', 1);
  const warnings: string[] = [];
  const ignore = (): void => {};
  const warn = (_: object, message: string): void => void warnings.push(message);
  const logger = { debug: ignore, info: ignore, warn, error: warn };
  const producer = cluster.client({ logger }).producer({ transactionalId: 'shop' });
  const pause = (ms: number): Promise<void> => sleep(cluster.clientNode.runtime.timers, ms);
  const write = (value: string, afterMs = 0): Promise<unknown> =>
    producer.transaction(async (transaction) => {
      await pause(afterMs);
      await transaction.send({ topic: 't', value });
    });
  return { cluster, producer, pause, write, warnings };
}

test('a transaction that is awaited inside another one is reported quickly, and the producer remains usable', async () => {
  const { cluster, producer, pause, write, warnings } = await setUp();
  const outer = producer.transaction(() => pause(10).then(() => write('inner')));
  await cluster.run(pause(2_000));
  expect(warnings).toEqual([expect.stringContaining('transactions cannot be nested')]);
  await expect(cluster.run(outer)).rejects.toThrow('one must not wait for another');
  await cluster.run(write('next'));
  expect(cluster.log('t', 0).values).toEqual(['next']);
});

test('transactions that are only queued wait for their turn, even if a transaction has requested them', async () => {
  const { cluster, producer, pause, write } = await setUp();
  const queued: Promise<unknown>[] = [];
  await cluster.run(
    producer.transaction(async () => {
      queued.push(write('a', 3_000), write('b'));
      await pause(2_000);
    }),
  );
  await cluster.run(Promise.all([...queued, write('c')]));
  expect(cluster.log('t', 0).values.toSorted()).toEqual(['a', 'b', 'c']);
});

test('an Observable is part of its transaction, and a generator aborts it', async () => {
  const { cluster, producer } = await setUp();
  await cluster.run(producer.transaction((one) => defer(() => one.send({ topic: 't', value: 'a' }))));
  await expect(cluster.run(producer.transaction(async function* () {}))).rejects.toThrow('returned a generator');
  expect(cluster.log('t', 0).values).toEqual(['a']);
});
