// An unclean election chooses a log that has the records of a transaction, but not its marker.
import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { checkOutcome, checkTransactions, repairElectedLogs } from '../../../services/cli/src/transactions/hanging.ts';
import { firstBatch, states, TransactionStage, topic } from './transaction-stage.ts';

const at = { topic, partition: 0 };

async function withLostMarker(protocol: 'ours' | 'first', isCommitted: boolean) {
  const stage = await TransactionStage.start({ 'transaction.state.log.min.isr': 1 });
  const { cluster, admin, one, other, controller, producer } = stage;
  const { sim } = cluster;
  const calls = stage.calls(protocol);
  await stage.move(states, [controller]);
  await stage.move(topic, [one, other]);
  await sim.complete(calls.addPartitions(producer, topic, [0]));
  await sim.complete(calls.produce(firstBatch(producer)));
  await sim.runFor(100);
  cluster.crashBroker(other);
  await sim.runUntil(() => cluster.isrOf(topic, 0).length === 1);
  await sim.complete(calls.end(producer, isCommitted));
  await sim.runFor(1_000);
  cluster.crashBroker(one);
  await cluster.restartBroker(other);
  await sim.runFor(10_000);
  await sim.complete(admin.electLeaders('unclean', [at]).orThrow());
  const read = async (): Promise<string[]> => {
    const client = new Client({
      bootstrapServers: `b${controller}:9092`,
      runtime: cluster.client.runtime,
      logger: false,
    });
    await client.producer().send({ topic, value: 'later' });
    const consumer = client.consumer({ 'auto.offset.reset': 'earliest', 'isolation.level': 'read_committed' });
    await consumer.assign([at]);
    const records = [...(await consumer.poll(2_000)), ...(await consumer.poll(2_000))];
    return records.map(({ value }) => String(value));
  };
  return { stage, sim, admin, read };
}

test.each([
  ['committed', ['a', 'later']],
  ['aborted', ['later']],
])('the election command writes the marker of a transaction that was %s', async (outcome, values) => {
  const { sim, admin, read } = await withLostMarker('ours', outcome === 'committed');
  const [found = expect.unreachable()] = await sim.complete(checkTransactions(admin, [at]));
  expect(() => checkOutcome(found, outcome === 'committed' ? 'abort' : 'commit', true)).toThrow(`and was ${outcome}`);
  expect(await sim.complete(repairElectedLogs(admin, [at]))).toEqual([
    `orders-0: the transaction of 'shop' at offset 0 was ${outcome}. Its lost marker has been written again.`,
  ]);
  expect(await sim.complete(read())).toEqual(values);
});

test('a commit of the first protocol is listed, and is not aborted without --force', async () => {
  const { sim, admin } = await withLostMarker('first', true);
  expect(await sim.complete(repairElectedLogs(admin, [at]))).toEqual([
    expect.stringMatching(/probably committed.*commit --topic orders --partition 0 --start-offset 0$/),
  ]);
  const [found = expect.unreachable()] = await sim.complete(checkTransactions(admin, [at]));
  expect(() => checkOutcome(found, 'abort', false)).toThrow('add --force');
  checkOutcome(found, 'commit', false);
});

test('no transaction is taken for hanging while its coordinator is offline', async () => {
  const stage = await TransactionStage.start();
  const { cluster, admin, one, other, producer } = stage;
  await stage.move(topic, [other]);
  await cluster.sim.complete(stage.calls('ours').produce(firstBatch(producer)));
  await stage.move(states, [one]);
  cluster.crashBroker(one);
  await cluster.sim.runFor(10_000);
  await expect(cluster.sim.complete(checkTransactions(admin, [at]))).rejects.toThrow('coordinator is offline');
});
