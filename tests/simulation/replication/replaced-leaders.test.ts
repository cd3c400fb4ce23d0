// Row 65: a leader that has been replaced, but has not learned of it yet, is still reachable by its clients.
import { type Api, apis, type Decoded, type Encodable, errorCodes, type Fields } from '@naru/kafka-protocol';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { taskLists } from '../../../services/broker/src/groups/streams/task-set.ts';
import { topologyOf } from '../../../services/broker/src/groups/streams/testing/topologies.ts';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { LeaderConfirmation } from '../../../services/broker/src/replication/leader-confirmation.ts';
import { transactionProtocols } from '../swarm/parameters.ts';
import {
  firstBatch,
  offsets,
  states,
  TransactionStage,
  topic,
  transactionalId,
} from '../transactions/transaction-stage.ts';

const groupId = 'copiers';
const [latest, earliest, maxTimestamp] = [-1, -2, -3];
const refused = {
  end: { errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER, offset: -1 },
  committed: { errorCode: errorCodes.NOT_COORDINATOR, offset: undefined },
  beyond: errorCodes.NOT_LEADER_OR_FOLLOWER,
};
const told = (offset: number) => {
  const answer = { errorCode: errorCodes.NONE, offset };
  return { end: answer, committed: answer, beyond: errorCodes.OFFSET_OUT_OF_RANGE };
};

let stage: TransactionStage;

beforeEach(async () => {
  stage = await TransactionStage.start();
  for (const name of [topic, offsets]) await stage.move(name, [stage.one, stage.other, stage.controller]);
  await advanceTo(1);
});

/** Writes the record before this offset, and commits the offset. */
async function advanceTo(offset: number): Promise<void> {
  const { sim } = stage.cluster;
  await sim.complete(stage.client.producer().send({ topic, value: 'a' }));
  await sim.complete(
    stage.admin.alterGroupOffsets(groupId, [{ topic, partition: 0, offset: BigInt(offset) }]).orThrow(),
  );
}

async function call<Request extends Fields, Response extends Fields>(
  brokerId: number,
  api: Api<Request, Response>,
  version: number,
  request: Encodable<Request>,
) {
  const { cluster } = stage;
  const { sim } = cluster;
  const peer = await sim.complete(KafkaPeer.connect(cluster.client.runtime.network, cluster.addressOf(brokerId)));
  const id = peer.send(api, version, request);
  await sim.runUntil(() => peer.answered.includes(id));
  return peer.response(api, version, id) as Decoded<Response>;
}

async function listOffset(brokerId: number, timestamp: number) {
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }] }];
  const response = await call(brokerId, apis.listOffsets, 7, { replicaId: -1, isolationLevel: 0, topics });
  const { errorCode, offset } = response.topics[0]?.partitions[0] ?? {};
  return { errorCode, offset };
}

/** The first partition of each topic, from the same position. */
async function fetchFrom(brokerId: number, fetchOffset: number, lastFetchedEpoch = -1, names = [topic]) {
  const partitions = [{ partition: 0, fetchOffset, lastFetchedEpoch, partitionMaxBytes: 1_000 }];
  const request = { maxWaitMs: 0, minBytes: 1, topics: names.map((name) => ({ topic: name, partitions })) };
  const { topics } = await call(brokerId, apis.fetch, 12, request);
  return topics.flatMap((one) => one.partitions);
}

async function answersOf(brokerId: number) {
  const end = await listOffset(brokerId, latest);
  const request = { groupId, topics: [{ name: topic, partitionIndexes: [0] }], requireStable: true };
  const { errorCode, topics } = await call(brokerId, apis.offsetFetch, 7, request);
  const [fetched] = await fetchFrom(brokerId, 3);
  return {
    end,
    committed: { errorCode, offset: topics[0]?.partitions[0]?.committedOffset },
    beyond: fetched?.errorCode,
  };
}

function cut(brokerId: number, ...nodes: string[]): void {
  for (const node of nodes) stage.cluster.sim.network.cut(`b${brokerId}`, node);
}

describe('a replaced leader rejects reads', () => {
  async function replaceFirst(): Promise<void> {
    for (const name of [topic, offsets]) await stage.move(name, [stage.other, stage.controller]);
    await advanceTo(2);
    expect(stage.replica(topic, stage.one).isLeader, 'in its own view').toBe(true);
    expect(await answersOf(stage.other)).toEqual(told(2));
  }

  test('if it reaches only the other brokers', async () => {
    cut(stage.one, 'c1');
    await replaceFirst();
    expect(await answersOf(stage.one)).toEqual(refused);
  });

  test('if it reaches only its clients', async () => {
    cut(stage.one, 'c1', `b${stage.other}`, `b${stage.controller}`);
    await replaceFirst();
    expect(await answersOf(stage.one)).toEqual(refused);
    for (const timestamp of [maxTimestamp, Number.MAX_SAFE_INTEGER]) {
      expect(await listOffset(stage.one, timestamp)).toEqual(refused.end);
    }
    expect(await listOffset(stage.one, earliest)).toEqual({ errorCode: errorCodes.NONE, offset: 0 });
  });

  test('if it reaches only a follower that has not heard of the successor either', async () => {
    const { one, other, controller, cluster } = stage;
    for (const id of [one, other]) cut(id, 'c1');
    cut(one, `b${controller}`);
    for (const name of [topic, offsets]) await stage.move(name, [controller]);
    await advanceTo(2);
    expect(cluster.broker(other).replicas.leaderOf(topic, 0).leaderId).toBe(one);
    expect(await answersOf(one)).toEqual(refused);
  });

  test('if it is alone in the ISR, and an eligible replica may have been elected', async () => {
    const { one, other, admin, cluster } = stage;
    await stage.move(topic, [one, other]);
    const alteration = { resource: { type: 'topic', name: topic }, set: { 'min.insync.replicas': 2 } } as const;
    await cluster.sim.complete(admin.incrementalAlterConfigs([alteration]).orThrow());
    cut(other, 'c1', `b${one}`);
    await cluster.sim.runUntil(() => stage.replica(topic, one).state.leader?.inSync.eligible.length === 1);
    cut(one, 'c1');
    cluster.sim.network.heal(`b${other}`, 'c1');
    await cluster.sim.runUntil(() => cluster.leaderOf(topic, 0) === other);
    expect(await listOffset(one, latest)).toEqual(refused.end);
  });

  test('if it is asked about the records of its successor', async () => {
    const { one, other } = stage;
    cut(one, 'c1');
    await replaceFirst();
    const { leaderEpoch } = stage.replica(topic, other);
    expect(await fetchFrom(one, 2, leaderEpoch)).toMatchObject([{ errorCode: refused.beyond }]);
    const topics = [{ topic, partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch }] }];
    const response = await call(one, apis.offsetForLeaderEpoch, 4, { replicaId: -1, topics });
    expect(response.topics[0]?.partitions).toMatchObject([{ errorCode: refused.beyond }]);
  });

  test('if it hears of its successor while it asks', async () => {
    stage.cluster.sim.network.clog('c1', `b${stage.one}`, 800);
    await stage.move(topic, [stage.other, stage.controller]);
    expect(stage.replica(topic, stage.one).isLeader, 'in its own view').toBe(true);
    expect(await listOffset(stage.one, latest)).toEqual(refused.end);
  });
});

describe('the current leader serves reads', () => {
  test('that a position is beyond the end, also beside a partition with records', async () => {
    await advanceTo(2);
    await stage.cluster.createTopic('empty', 1, 1);
    await stage.move('empty', [stage.one, stage.other]);
    const [full, empty] = await fetchFrom(stage.one, 1, -1, [topic, 'empty']);
    expect([full?.errorCode, empty?.errorCode]).toEqual([errorCodes.NONE, errorCodes.OFFSET_OUT_OF_RANGE]);
    expect(full?.records?.length).toBeGreaterThan(0);
  });

  test('without the coordinators', async () => {
    for (const id of stage.cluster.brokerIds) cut(id, 'c1');
    expect(await answersOf(stage.one)).toEqual(told(1));
    await advanceTo(2);
    expect(await answersOf(stage.one)).toEqual(told(2));
  });

  test('without its followers', async () => {
    cut(stage.one, `b${stage.other}`, `b${stage.controller}`);
    expect(await answersOf(stage.one)).toEqual(told(1));
  });

  test('without both, if no other broker could be elected', async () => {
    for (const name of [topic, offsets]) await stage.move(name, [stage.one]);
    cut(stage.one, 'c1', `b${stage.other}`, `b${stage.controller}`);
    expect(await answersOf(stage.one)).toEqual(told(1));
  });
});

/** Each function joins a group on a broker, and returns a function that sends a heartbeat of the new member. */
const members = {
  async classic(brokerId: number) {
    const group = { groupId: 'members', protocolType: 'other' };
    const protocols = [{ name: 'any', metadata: new Uint8Array() }];
    const joining = { ...group, memberId: '', sessionTimeoutMs: 45_000, rebalanceTimeoutMs: 10_000, protocols };
    const { memberId, generationId } = await call(brokerId, apis.joinGroup, 3, joining);
    await call(brokerId, apis.syncGroup, 3, { ...group, memberId, generationId, assignments: [] });
    return () => call(brokerId, apis.heartbeat, 3, { ...group, memberId, generationId });
  },
  async consumer(brokerId: number) {
    const member = { groupId: 'members', memberId: 'a' };
    const joining = { memberEpoch: 0, rebalanceTimeoutMs: 10_000, subscribedTopicNames: [topic], topicPartitions: [] };
    const { memberEpoch } = await call(brokerId, apis.consumerGroupHeartbeat, 1, { ...member, ...joining });
    return () => call(brokerId, apis.consumerGroupHeartbeat, 1, { ...member, memberEpoch });
  },
  async streams(brokerId: number) {
    const member = { groupId: 'members', memberId: 'a' };
    const topology = topologyOf({ sourceTopics: [topic] });
    const joining = { memberEpoch: 0, rebalanceTimeoutMs: 10_000, processId: 'a', topology, ...taskLists(new Set()) };
    const joined = await call(brokerId, apis.streamsGroupHeartbeat, 0, { ...member, ...joining });
    // The first assignment follows the initial rebalance delay.
    await stage.cluster.sim.runFor(5_000);
    const { memberEpoch } = await call(brokerId, apis.streamsGroupHeartbeat, 0, {
      ...member,
      memberEpoch: joined.memberEpoch,
    });
    return () => call(brokerId, apis.streamsGroupHeartbeat, 0, { ...member, memberEpoch });
  },
};

describe.each(['classic', 'consumer', 'streams'] as const)('the heartbeat of a %s group (G1)', (protocol) => {
  test('is rejected by a replaced coordinator that reaches only its clients', async () => {
    const { one, other, controller, cluster } = stage;
    const heartbeat = await members[protocol](one);
    expect(await heartbeat()).toMatchObject({ errorCode: errorCodes.NONE });
    cut(one, 'c1', `b${other}`, `b${controller}`);
    await cluster.sim.runUntil(() => cluster.leaderOf(offsets, 0) === other);
    expect(stage.replica(offsets, one).isLeader, 'in its own view').toBe(true);
    expect(await heartbeat()).toMatchObject({ errorCode: errorCodes.NOT_COORDINATOR });
  });

  test('succeeds while all brokers are disconnected from the coordinators', async () => {
    const { one, cluster } = stage;
    const heartbeat = await members[protocol](one);
    for (const id of cluster.brokerIds) cut(id, 'c1');
    await cluster.sim.runFor(20_000);
    expect(await heartbeat()).toMatchObject({ errorCode: errorCodes.NONE });
  });
});

describe.each(transactionProtocols)('a transactional producer with the protocol %s (C15)', (protocol) => {
  type Producer = TransactionStage['producer'];
  const { NONE, NOT_COORDINATOR, INVALID_PRODUCER_EPOCH, PRODUCER_FENCED } = errorCodes;

  /** The errors of EndTxn and InitProducerId. */
  async function errorsAt(brokerId: number, producer: Producer): Promise<number[]> {
    const calls = stage.calls(protocol, brokerId);
    const { sim } = stage.cluster;
    const responses = [
      await sim.complete(calls.end(producer, true)),
      await sim.complete(calls.begin(60_000, producer)),
    ];
    return responses.map(({ errorCode }) => errorCode);
  }

  async function renewed(): Promise<Producer> {
    const begun = await stage.cluster.sim.complete(stage.calls(protocol).begin(60_000, undefined));
    return begun.producer ?? expect.unreachable();
  }

  /** Broker `one` still takes itself for the coordinator. The producer has its epoch from the successor. */
  async function afterFailover(): Promise<Producer> {
    const { one, other, controller } = stage;
    await stage.move(states, [one, other, controller]);
    cut(one, 'c1');
    await stage.move(states, [other, controller]);
    const producer = await renewed();
    expect(stage.replica(states, one).isLeader, 'in its own view').toBe(true);
    return producer;
  }

  test('pays for no confirmation in consecutive transactions', async () => {
    const { sim } = stage.cluster;
    const calls = stage.calls(protocol);
    await stage.move(states, [stage.one, stage.other, stage.controller]);
    using confirm = vi.spyOn(LeaderConfirmation.prototype, 'confirm');
    let producer = await renewed();
    for (let offset = 0; offset < 3; offset++) {
      const errors = [
        await sim.complete(calls.commitOffset(producer, { group: groupId, topic, partition: 0, offset })),
      ];
      const ended = await sim.complete(calls.end(producer, true));
      expect([...errors, ended.errorCode]).toEqual([NONE, NONE]);
      if (protocol !== 'first') producer = ended.producer ?? expect.unreachable();
    }
    expect(confirm).not.toHaveBeenCalled();
  });

  test('is not fenced by a replaced coordinator', async () => {
    expect(await errorsAt(stage.one, await afterFailover())).toEqual([NOT_COORDINATOR, NOT_COORDINATOR]);
  });

  test('writes to a leader that first asks a replaced coordinator', async () => {
    const { sim } = stage.cluster;
    const [producer, calls] = [await afterFailover(), stage.calls(protocol)];
    if (protocol === 'first') await sim.complete(calls.addPartitions(producer, topic, [0]));
    const produced = calls.produce(firstBatch(producer));
    await sim.runFor(100);
    sim.network.healAll();
    expect(await sim.complete(produced)).toBe(NONE);
  });

  test.each(['the coordinators', 'its followers'])('is fenced by a current coordinator without %s', async (lost) => {
    const { one, other, controller, producer, cluster } = stage;
    await stage.move(states, [one, other, controller]);
    for (let i = 0; i < 2; i++) await renewed();
    cut(one, ...(lost === 'the coordinators' ? ['c1'] : [`b${other}`, `b${controller}`]));
    expect(await errorsAt(one, producer)).toEqual([PRODUCER_FENCED, PRODUCER_FENCED]);
    expect(await cluster.sim.complete(stage.calls(protocol).produce(firstBatch(producer)))).toBe(
      INVALID_PRODUCER_EPOCH,
    );
  });
});

test('a replaced coordinator does not take a commit of the first protocol for a retry of the previous one', async () => {
  const { one, other, controller, producer } = stage;
  const { sim } = stage.cluster;
  const calls = stage.calls('first');
  await stage.move(states, [one, other, controller]);
  await sim.complete(calls.addPartitions(producer, topic, [0]));
  await sim.complete(calls.end(producer, true));
  await sim.runFor(1_000);
  cut(one, 'c1');
  await stage.move(states, [other, controller]);
  expect(await sim.complete(calls.addPartitions(producer, topic, [0]))).toBe(errorCodes.NONE);
  expect(stage.replica(states, one).isLeader, 'in its own view').toBe(true);
  const { errorCode } = await sim.complete(stage.calls('first', one).end(producer, true));
  expect(errorCode).toBe(errorCodes.NOT_COORDINATOR);
});

test('a replaced group coordinator does not fail a transaction for a member that it does not know (C15)', async () => {
  const { one, other, controller, producer } = stage;
  await stage.move(states, [controller]);
  cut(one, 'c1');
  await stage.move(offsets, [other, controller]);
  const errorAt = async (brokerId: number) => {
    const member = { groupId, memberId: 'of the successor', generationId: 7, groupInstanceId: null };
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }];
    const ofProducer = { transactionalId, producerId: producer.id, producerEpoch: producer.epoch };
    const request = { ...member, ...ofProducer, topics: [{ name: topic, partitions }] };
    return (await call(brokerId, apis.txnOffsetCommit, 5, request)).topics[0]?.partitions[0]?.errorCode;
  };
  expect(stage.replica(offsets, one).isLeader, 'in its own view').toBe(true);
  expect([await errorAt(one), await errorAt(other)]).toEqual([
    errorCodes.NOT_COORDINATOR,
    errorCodes.ILLEGAL_GENERATION,
  ]);
});
