// Rows 43–45: orders of events that random faults almost never produce.
import { errorCodes } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { openTransactions, transactionFates } from '../../../services/client/src/admin/hanging-transactions.ts';
import { firstBatch, states, TransactionStage, topic, transactionalId } from './transaction-stage.ts';

test('a coordinator that has not heard of its successor cannot let a late batch in', async () => {
  const stage = await TransactionStage.start();
  const { controller, one, other, producer } = stage;
  const { sim } = stage.cluster;
  const calls = stage.calls('first');
  await stage.move(topic, [one]);
  await stage.move(states, [one, other, controller]);
  expect(await sim.complete(calls.addPartitions(producer, topic, [0]))).toBe(errorCodes.NONE);

  sim.network.cut('c1', `b${one}`);
  await stage.move(states, [other, controller]);
  expect(await sim.complete(calls.end(producer, false))).toMatchObject({ errorCode: errorCodes.NONE });
  const { log } = stage.replica(topic, one);
  await sim.runUntil(() => log.logEndOffset === 1);
  expect(stage.replica(states, one).isLeader, 'in its own view').toBe(true);

  const late = calls.produce(firstBatch(producer));
  await sim.runFor(100);
  sim.network.healAll();
  expect(await sim.complete(late)).toBe(errorCodes.TRANSACTION_ABORTABLE);
  expect(log.logEndOffset, 'only the marker').toBe(1);
});

test('a replaced leader that lacks the marker of a transaction does not fail the next one', async () => {
  const stage = await TransactionStage.start();
  const { controller, one, other, producer } = stage;
  const { sim } = stage.cluster;
  const calls = stage.calls('ours');
  await stage.move(topic, [one, other]);
  await stage.move(states, [controller]);
  expect(await sim.complete(calls.produce(firstBatch(producer)))).toBe(errorCodes.NONE);
  sim.network.cut('c1', `b${one}`);
  await stage.move(topic, [other]);
  const { producer: next = producer } = await sim.complete(calls.end(producer, true));
  expect(stage.replica(topic, one).isLeader, 'in its own view').toBe(true);
  expect(await sim.complete(stage.calls('ours', one).produce(firstBatch(next)))).toBe(errorCodes.NOT_ENOUGH_REPLICAS);
  expect(await sim.complete(calls.produce(firstBatch(next)))).toBe(errorCodes.NONE);
});

/** The marker of a committed transaction cannot reach its partition, and the next transaction writes to another one. */
async function withDelayedMarker() {
  const stage = await TransactionStage.start();
  const { cluster, controller, one, other, producer } = stage;
  const { sim } = cluster;
  const calls = stage.calls('ours');
  await cluster.createTopic('payments', 1, 1);
  await stage.move('payments', [controller]);
  await stage.move(topic, [one]);
  await stage.move(states, [other, controller]);
  expect(await sim.complete(calls.produce(firstBatch(producer)))).toBe(errorCodes.NONE);
  sim.network.cut(`b${one}`, `b${other}`);
  const { producer: next = producer } = await sim.complete(calls.end(producer, true));
  const produced = calls.produce(firstBatch(next, 'payments'));
  await sim.runFor(200);
  return { stage, sim, produced };
}

test('a committed transaction whose marker is late is not taken for hanging when the next one has begun', async () => {
  const { stage, sim } = await withDelayedMarker();
  const open = openTransactions(await sim.complete(stage.admin.describeProducers([{ topic, partition: 0 }]).settled()));
  const fateOf = await sim.complete(transactionFates(stage.admin, open));
  expect(open.map(fateOf)).toMatchObject([{ kind: 'running', owner: { transactionalId } }]);
});

test('the records of the next transaction wait for the markers of the one before', async () => {
  const { stage, sim, produced } = await withDelayedMarker();
  expect(stage.replica('payments', stage.controller).log.logEndOffset).toBe(0);
  sim.network.healAll();
  expect(await sim.complete(produced)).toBe(errorCodes.NONE);
});

test('a new coordinator writes the markers of the transaction before the open one', async () => {
  const { stage } = await withDelayedMarker();
  await stage.move(states, [stage.controller, stage.other]);
  expect(stage.replica(topic, stage.one).lastStableOffset).toBe(2);
});

test('a new coordinator neither reports nor writes a decision that is not replicated', async () => {
  const stage = await TransactionStage.start();
  const { controller, one, other, producer } = stage;
  const { sim } = stage.cluster;
  const calls = stage.calls('ours');
  await stage.move(topic, [other]);
  await stage.move(states, [one, other, controller]);
  expect(await sim.complete(calls.produce(firstBatch(producer)))).toBe(errorCodes.NONE);

  stage.stallReplication();
  const ended = calls.end(producer, true);
  await sim.runFor(100);
  await stage.move(states, [other, one, controller]);
  expect(await sim.complete(ended), 'the end is unknown').toMatchObject({ errorCode: errorCodes.NOT_COORDINATOR });
  expect(stage.replica(topic, other).log.logEndOffset, 'only the record').toBe(1);
  const described = stage.cluster.broker(other).transactions.describe(transactionalId);
  expect(described).toMatchObject({ error: 'COORDINATOR_LOAD_IN_PROGRESS' });
  sim.network.healAll();
  await sim.runFor(1_000);
  expect(stage.replica(topic, other).lastStableOffset).toBe(2);
});

test('a recreated topic receives no marker of its predecessor, and blocks no transaction', async () => {
  const stage = await TransactionStage.start();
  const { cluster, admin, producer } = stage;
  const { sim } = cluster;
  const calls = stage.calls('ours');
  expect(await sim.complete(calls.produce(firstBatch(producer)))).toBe(errorCodes.NONE);
  await sim.complete(admin.deleteTopics([topic]).orThrow());
  await sim.runFor(1_000);
  await cluster.createTopic(topic, 1, 1);
  const leader = await cluster.untilLed(topic, 0);
  const { producer: next = producer } = await sim.complete(calls.end(producer, true));
  expect(await sim.complete(calls.produce(firstBatch(next)))).toBe(errorCodes.NONE);
  expect(stage.replica(topic, leader).log.logEndOffset).toBe(1);
});
