// Row 49: offsets of an open transaction, while their group changes.
import { apis, errorCodes } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { offsets, states, TransactionStage, topic, transactionalId } from './transaction-stage.ts';
import { committedOffset } from './transactional-client.ts';

const group = 'copiers';
const at = { topic, partition: 0 };
const shortRetention = { 'offsets.retention.minutes': 1, 'offsets.retention.check.interval.ms': 1_000 };

/** The group coordinator cannot reach the transaction coordinator. */
async function withCoordinatorsApart(): Promise<TransactionStage> {
  const stage = await TransactionStage.start();
  await stage.move(offsets, [stage.one, stage.controller]);
  await stage.move(states, [stage.other, stage.controller]);
  stage.cluster.sim.network.clog(`b${stage.one}`, `b${stage.other}`, 900);
  return stage;
}

async function offsetAfterCommit(stage: TransactionStage, producer = stage.producer): Promise<number> {
  const { sim } = stage.cluster;
  expect(await sim.complete(stage.calls('ours').end(producer, true))).toMatchObject({ errorCode: errorCodes.NONE });
  await sim.runFor(500);
  return sim.complete(committedOffset(stage.cluster, group, at));
}

test('a member that is removed while its offsets wait for the transaction cannot commit them', async () => {
  const { cluster, one, producer } = await withCoordinatorsApart();
  const { sim } = cluster;
  const connect = () => sim.complete(KafkaPeer.connect(cluster.client.runtime.network, cluster.addressOf(one)));
  const [consumer, writer] = [await connect(), await connect()];
  const member = { groupId: group, memberId: 'a' };
  const joining = { memberEpoch: 0, rebalanceTimeoutMs: 10_000, topicPartitions: [], subscribedTopicNames: [topic] };
  consumer.send(apis.consumerGroupHeartbeat, 1, { ...member, ...joining });
  await sim.runFor(100);
  const commit = writer.send(apis.txnOffsetCommit, 5, {
    ...member,
    generationId: 2,
    transactionalId,
    producerId: producer.id,
    producerEpoch: producer.epoch,
    topics: [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: 7, committedMetadata: '' }] }],
  });
  await sim.runFor(100);

  consumer.send(apis.consumerGroupHeartbeat, 1, { ...member, memberEpoch: -1 });
  await sim.runFor(100);
  expect(await sim.complete(committedOffset(cluster, group, at)), 'where the next owner begins').toBe(-1);
  expect(writer.answered).toEqual([]);
  await sim.runUntil(() => writer.answered.includes(commit));
  const answer = writer.response(apis.txnOffsetCommit, 5, commit)?.topics[0]?.partitions[0];
  expect(answer?.errorCode).toBe(errorCodes.UNKNOWN_MEMBER_ID);
});

test('delayed offsets are not written without the knowledge of the next leader epoch', async () => {
  const stage = await withCoordinatorsApart();
  const { one, controller, producer } = stage;
  const commit = stage.calls('ours').commitOffset(producer, { group, ...at, offset: 7 });
  await stage.move(offsets, [controller, one]);
  await stage.move(offsets, [one, controller]);
  expect(await stage.cluster.sim.complete(commit)).toBe(errorCodes.NOT_COORDINATOR);
  expect(stage.replica(offsets, one).log.logEndOffset).toBe(0);
});

test('an offset does not expire while a transaction replaces it', async () => {
  const stage = await TransactionStage.start(shortRetention);
  const { sim } = stage.cluster;
  const calls = stage.calls('ours');
  await sim.complete(calls.commitOffset(stage.producer, { group, ...at, offset: 3 }));
  const { producer: next = stage.producer } = await sim.complete(calls.end(stage.producer, true));
  await sim.runFor(50_000);
  await sim.complete(calls.commitOffset(next, { group, ...at, offset: 7 }));
  await sim.runFor(20_000);
  expect(await offsetAfterCommit(stage, next)).toBe(7);
});

test('an offset of a deleted topic does not reach the next topic of that name', async () => {
  const stage = await TransactionStage.start();
  const { cluster, admin, producer } = stage;
  const commit = stage.calls('ours').commitOffset(producer, { group, ...at, offset: 7 });
  expect(await cluster.sim.complete(commit)).toBe(errorCodes.NONE);
  await cluster.sim.complete(admin.deleteTopics([topic]).orThrow());
  await cluster.sim.runFor(1_000);
  await cluster.createTopic(topic, 1, 1);
  expect(await offsetAfterCommit(stage)).toBe(-1);
});

test('a marker waits until the new coordinator of the group has loaded the offsets', async () => {
  const stage = await TransactionStage.start();
  const { cluster, controller, one, other, producer } = stage;
  const { sim } = cluster;
  const calls = stage.calls('ours');
  await stage.move(states, [other, one]);
  await stage.move(offsets, [one, other, controller]);
  stage.stallReplication();
  const commit = calls.commitOffset(producer, { group, ...at, offset: 7 });
  await sim.runFor(100);
  await stage.move(offsets, [other, one, controller]);
  await sim.complete(commit);
  expect(await sim.complete(calls.end(producer, true))).toMatchObject({ errorCode: errorCodes.NONE });
  await sim.runFor(100);
  sim.network.healAll();
  await sim.runFor(2_000);
  expect(await sim.complete(committedOffset(cluster, group, at))).toBe(7);
});

test('an offset does not expire while the next one is being replicated', async () => {
  // By default, a silent follower leaves the ISR before the offset is due.
  const patient = { 'session.timeout.ms': 10_000, 'replica.handover.timeout.ms': 10_000 };
  const stage = await TransactionStage.start({ ...shortRetention, ...patient });
  const { cluster, admin, controller, one, other } = stage;
  const { sim } = cluster;
  await stage.move(offsets, [one, other, controller]);
  await sim.complete(admin.alterGroupOffsets(group, [{ ...at, offset: 3n }]).orThrow());
  await sim.runFor(59_000);
  stage.stallReplication();
  const commit = admin.alterGroupOffsets(group, [{ ...at, offset: 7n }]).orThrow();
  await sim.runFor(3_000);
  expect(stage.replica(offsets, one).highWatermark, 'only the first offset is replicated').toBe(1);
  sim.network.healAll();
  await sim.complete(commit);
  await sim.runFor(500);
  expect(await sim.complete(committedOffset(cluster, group, at))).toBe(7);
});
