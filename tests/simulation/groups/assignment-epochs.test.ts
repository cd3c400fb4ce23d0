// Row 49: which member epochs may commit in a server-assigned group (KIP-1251).
import { type Api, apis, type Encodable, errorCodes, type Fields } from '@naru/kafka-protocol';
import { beforeEach, expect, test } from 'vitest';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { offsets, TransactionStage, transactionalId } from '../transactions/transaction-stage.ts';
import { committedOffset } from '../transactions/transactional-client.ts';

const [groupId, topic] = ['copiers', 'input'];
const stale = errorCodes.STALE_MEMBER_EPOCH;
let stage: TransactionStage;
let peer: KafkaPeer;

async function moveCoordinator(to: number): Promise<void> {
  const { cluster, controller } = stage;
  await stage.move(offsets, [to, controller]);
  await cluster.sim.runFor(500);
  peer = await cluster.sim.complete(KafkaPeer.connect(cluster.client.runtime.network, cluster.addressOf(to)));
}

async function call<In extends Fields, Out extends Fields>(api: Api<In, Out>, version: number, request: Encodable<In>) {
  const id = peer.send(api, version, request);
  await stage.cluster.sim.runUntil(() => peer.answered.includes(id));
  return peer.response(api, version, id);
}

/** Returns the member's epoch and, if the response includes them, its partitions. */
async function heartbeat(memberId: string, memberEpoch: number, owned: number[] = [], instanceId?: string) {
  const topicId = stage.cluster.broker(stage.controller).publisher.image.topics.get(topic)?.id ?? '';
  const answer = await call(apis.consumerGroupHeartbeat, 1, {
    ...{ groupId, memberId, memberEpoch, instanceId },
    ...{ rebalanceTimeoutMs: 10_000, subscribedTopicNames: [topic], serverAssignor: 'range' },
    topicPartitions: owned.length === 0 ? [] : [{ topicId, partitions: owned }],
  });
  expect(answer?.errorCode).toBe(errorCodes.NONE);
  return [answer?.memberEpoch, answer?.assignment?.topicPartitions.flatMap(({ partitions }) => partitions)];
}

function topicsOf(indexes: number[]) {
  const partitions = indexes.map((partitionIndex) => ({ partitionIndex, committedOffset: 7, committedMetadata: '' }));
  return [{ name: topic, partitions }];
}

async function commit(memberId: string, generationId: number, partitions: number[]) {
  const answer = await call(apis.offsetCommit, 9, { groupId, memberId, generationId, topics: topicsOf(partitions) });
  return answer?.topics[0]?.partitions[0]?.errorCode;
}

/** Member a received both partitions in epoch 2, and has revoked partition 1 for member b in epoch 3. */
beforeEach(async () => {
  stage = await TransactionStage.start();
  await stage.cluster.createTopic(topic, 2, 1);
  await moveCoordinator(stage.one);
  expect(await heartbeat('a', 0, [], 'first')).toEqual([2, [0, 1]]);
  expect(await heartbeat('b', 0, [], 'second')).toEqual([3, []]);
  expect(await heartbeat('a', 2, [0, 1])).toEqual([2, [0]]);
  expect(await heartbeat('a', 2, [0])).toEqual([3, [0]]);
});

test('a rebalance does not abort a transaction on a partition that stays', async () => {
  const { cluster, producer } = stage;
  const commitIn = async (partitions: number[]) => {
    const answer = await call(apis.txnOffsetCommit, 5, {
      ...{ groupId, memberId: 'a', generationId: 2, topics: topicsOf(partitions) },
      ...{ transactionalId, producerId: producer.id, producerEpoch: producer.epoch },
    });
    return answer?.topics[0]?.partitions[0]?.errorCode;
  };
  expect(await commitIn([0, 1]), 'with a partition that has moved').toBe(errorCodes.ILLEGAL_GENERATION);
  expect(await commitIn([0])).toBe(errorCodes.NONE);
  await cluster.sim.complete(stage.calls('ours').end(producer, true));
  await cluster.sim.runFor(500);
  const committed = (partition: number) =>
    cluster.sim.complete(committedOffset(cluster, groupId, { topic, partition }));
  expect([await committed(0), await committed(1)]).toEqual([7, -1]);
});

test('only epochs from the assignment to the present count', async () => {
  expect([await commit('a', -1, [0]), await commit('a', 1, [0]), await commit('a', 4, [0])]).toEqual([
    stale,
    stale,
    stale,
  ]);
  expect([await commit('a', 2, [0]), await commit('a', 3, [0])]).toEqual([errorCodes.NONE, errorCodes.NONE]);
});

test('a regained partition rejects epochs from before its revocation, even at the next coordinator', async () => {
  expect(await heartbeat('b', 3)).toEqual([3, [1]]);
  await heartbeat('b', -1);
  expect(await heartbeat('a', 3, [0])).toEqual([4, [0, 1]]);
  for (const coordinator of [stage.one, stage.other]) {
    await moveCoordinator(coordinator);
    expect([await commit('a', 2, [1]), await commit('a', 3, [1])]).toEqual([stale, stale]);
    expect([await commit('a', 2, [0]), await commit('a', 4, [1])]).toEqual([errorCodes.NONE, errorCodes.NONE]);
  }
});

test('a partition that is being revoked is still held', async () => {
  await heartbeat('0', 0, [], 'earliest');
  expect(await heartbeat('a', 3, [0])).toEqual([3, []]);
  expect(await commit('a', 2, [0])).toBe(errorCodes.NONE);
});

test('a member that joins again has restarted at the committed offsets, so its earlier epochs are rejected', async () => {
  expect(await heartbeat('a', 0, [], 'first')).toEqual([3, [0]]);
  await moveCoordinator(stage.other);
  expect([await commit('a', 2, [0]), await commit('a', 3, [0])]).toEqual([stale, errorCodes.NONE]);
});

test('a static member that was away has no earlier epochs', async () => {
  await heartbeat('a', -2, [], 'first');
  expect(await commit('a', 2, [0])).toBe(stale);
  expect(await heartbeat('c', 0, [], 'first')).toEqual([3, [0]]);
  for (const epoch of [-2, -1, 0, 1, 2]) expect(await commit('c', epoch, [0])).toBe(stale);
  expect(await commit('c', 3, [0])).toBe(errorCodes.NONE);
});
