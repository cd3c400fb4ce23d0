// Row 44 in Kafka's first transaction protocol: an EndTxn is delayed while its coordinator loses and regains the role.
import { apis, errorCodes } from '@naru/kafka-protocol';
import { beforeEach, expect, test } from 'vitest';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { firstBatch, states, TransactionStage, topic, transactionalId } from './transaction-stage.ts';

let stage: TransactionStage;
/** A broker that has not led the partition of the transaction. */
let newcomer: number;

beforeEach(async () => {
  stage = await TransactionStage.start();
  newcomer = stage.cluster.leaderOf(states, 0) === stage.other ? stage.controller : stage.other;
  await stage.move(states, [stage.one, stage.other]);
});

async function connect(brokerId: number): Promise<KafkaPeer> {
  const { sim, client } = stage.cluster;
  const peer = await sim.complete(KafkaPeer.connect(client.runtime.network, stage.cluster.addressOf(brokerId)));
  await sim.runFor(10);
  return peer;
}

async function commit(peer: KafkaPeer): Promise<number | 'closed'> {
  const { id: producerId, epoch: producerEpoch } = stage.producer;
  const id = peer.send(apis.endTxn, 3, { transactionalId, producerId, producerEpoch, committed: true });
  await stage.cluster.sim.runUntil(() => peer.isClosed || peer.answered.includes(id));
  return peer.response(apis.endTxn, 3, id)?.errorCode ?? 'closed';
}

/** On a new connection to the coordinator. */
async function begin(): Promise<void> {
  const added = stage.calls('first').addPartitions(stage.producer, topic, [0]);
  expect(await stage.cluster.sim.complete(added)).toBe(errorCodes.NONE);
}

function status(brokerId: number): string {
  const described = stage.cluster.broker(brokerId).transactions.describe(transactionalId);
  return 'error' in described ? described.error : described.status;
}

test('a coordinator that returns does not end the transaction that its successor has begun', async () => {
  const { one, other } = stage;
  await begin();
  const abandoned = await connect(one);
  await stage.move(states, [other, one]);
  expect(await commit(await connect(other))).toBe(errorCodes.NONE);
  await begin();
  await stage.move(states, [one, other]);

  expect(await commit(abandoned)).toBe('closed');
  expect(status(one)).toBe('ongoing');
  expect(await commit(await connect(one)), 'a client that still waits asks again').toBe(errorCodes.NONE);
});

// KafkaJS abandons its transaction when the connection of an EndTxn is closed.
test('a broker that has never been the coordinator serves a connection from before its election', async () => {
  await begin();
  const existing = await connect(newcomer);
  await stage.move(states, [newcomer, stage.one]);
  expect(await commit(existing)).toBe(errorCodes.NONE);
});

test('a new coordinator sends no marker until it has replicated a record in its own epoch', async () => {
  const { one, other, controller, cluster } = stage;
  const { sim } = cluster;
  await stage.move(topic, [other]);
  await stage.move(states, [one, controller]);
  await begin();
  await sim.complete(stage.calls('first').produce(firstBatch(stage.producer)));
  const data = stage.replica(topic, other);
  sim.network.cut(`b${one}`, `b${other}`);
  expect(await commit(await connect(one))).toBe(errorCodes.NONE);
  await sim.runFor(1_000);

  sim.network.cut(`b${one}`, `b${controller}`);
  await stage.move(states, [controller, one]);
  await sim.runFor(500);
  expect(status(controller)).toBe('prepare-commit');
  expect(data.highWatermark, 'only the record').toBe(1);

  sim.network.heal(`b${one}`, `b${controller}`);
  await sim.runUntil(() => status(controller) === 'complete-commit');
  expect(data.highWatermark, 'the record and one marker').toBe(2);
});

test('row 45: a new coordinator sends the markers if its first record begins the next transaction', async () => {
  const { one, other, controller, cluster } = stage;
  const { sim } = cluster;
  const calls = stage.calls('second');
  await stage.move(topic, [other]);
  await stage.move(states, [one, controller]);
  await sim.complete(calls.produce(firstBatch(stage.producer)));
  sim.network.cut(`b${one}`, `b${other}`);
  const { producer = stage.producer } = await sim.complete(calls.end(stage.producer, true));
  await sim.runFor(1_000);

  // The new coordinator cannot write until the ISR has two members again, and the producer is faster than its retry.
  // A former coordinator that stayed alive could relay its own markers.
  cluster.crashBroker(one);
  await sim.runUntil(() => status(controller) === 'prepare-commit');
  await cluster.restartBroker(one);
  await sim.runUntil(() => cluster.isrOf(states, 0).length === 2);
  expect(await sim.complete(calls.produce(firstBatch(producer)))).toBe(errorCodes.NONE);
  expect(stage.replica(topic, other).lastStableOffset, 'the first record and its marker').toBe(2);
});
