import { apis, type Encodable, errorCodes, streamsStatusCodes } from '@naru/kafka-protocol';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { taskLists, taskSet } from '../../../services/broker/src/groups/streams/task-set.ts';
import { counting, internal, topologyOf } from '../../../services/broker/src/groups/streams/testing/topologies.ts';
import { call, cluster, start, topic } from './wire-world.ts';

type Request = Partial<Encodable<typeof apis.streamsGroupHeartbeat.request.fields>>;
type Response = Awaited<ReturnType<typeof heartbeat>>;

const groupId = 'app';
const stateless = topologyOf({ sourceTopics: [topic] });
const owning = (...keys: string[]) => taskLists(new Set(keys));
const heartbeat = (memberId: string, memberEpoch: number, request: Request = {}) =>
  call(apis.streamsGroupHeartbeat, 0, { groupId, memberId, memberEpoch, ...request });
const join = (memberId: string, request: Request = {}) =>
  heartbeat(memberId, 0, {
    rebalanceTimeoutMs: 10_000,
    processId: memberId,
    topology: stateless,
    ...owning(),
    ...request,
  });
const given = ({ activeTasks, standbyTasks }: Response) =>
  activeTasks && standbyTasks && [...taskSet({ activeTasks, standbyTasks })];
const statusOf = ({ status }: Response) => status?.map(({ statusCode }) => statusCode);
const described = async () =>
  (await call(apis.streamsGroupDescribe, 0, { groupIds: [groupId], includeAuthorizedOperations: false })).groups[0];
const listed = async () =>
  (await call(apis.listGroups, 5, {})).groups.map((one) => `${one.groupType} ${one.groupState}`);
const offsetOf = (partitionIndex: number) => [
  { name: topic, partitions: [{ partitionIndex, committedOffset: 7, committedMetadata: '' }] },
];

async function commit(memberId: string, generationId: number, partition: number): Promise<number | undefined> {
  const { topics } = await call(apis.offsetCommit, 9, { groupId, memberId, generationId, topics: offsetOf(partition) });
  return topics[0]?.partitions[0]?.errorCode;
}

async function committed(): Promise<number | undefined> {
  const { topics } = await call(apis.offsetFetch, 7, { groupId, topics: [{ name: topic, partitionIndexes: [0] }] });
  return topics[0]?.partitions[0]?.committedOffset;
}

async function configure(name: string, value: string): Promise<number | undefined> {
  const resources = [{ resourceType: 32, resourceName: groupId, configs: [{ name, configOperation: 0, value }] }];
  return (await call(apis.incrementalAlterConfigs, 1, { resources, validateOnly: false })).responses[0]?.errorCode;
}

/** Leaves a with task 0 since epoch 2 and b with task 1, both in epoch 3. */
async function twoMembers(): Promise<void> {
  expect(given(await join('a'))).toEqual(['active:0/0', 'active:0/1']);
  expect(await join('b')).toMatchObject({ memberEpoch: 3, activeTasks: [], heartbeatIntervalMs: 500 });
  expect(await heartbeat('a', 2)).toMatchObject({ memberEpoch: 2, ...owning('active:0/0') });
  expect(given(await heartbeat('b', 3))).toBeNull();
  expect(await commit('a', 2, 1)).toBe(0);
  expect(await heartbeat('a', 2, owning('active:0/0'))).toMatchObject({ memberEpoch: 3 });
  expect(await heartbeat('b', 3)).toMatchObject({ ...owning('active:0/1'), heartbeatIntervalMs: 5_000 });
}

beforeEach(async () => {
  await start({
    'group.initial.rebalance.delay.ms': 0,
    'group.streams.initial.rebalance.delay.ms': 0,
    'group.streams.max.size': 3,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
  });
  await call(apis.findCoordinator, 3, { key: groupId });
  await cluster.sim.runFor(500);
});
afterEach(() => expect(cluster.failures).toEqual([]));

test('the coordinator waits for sources, creates internal topics and then assigns tasks', async () => {
  expect(statusOf(await join('a', { topology: counting('lines') }))).toEqual([
    streamsStatusCodes.MISSING_SOURCE_TOPICS,
  ]);
  expect(await listed()).toEqual(['streams NotReady']);
  await cluster.createTopic('lines', 2, 1);
  await cluster.untilLed('lines', 0);
  const waiting = await heartbeat('a', 2);
  expect(statusOf(waiting)).toEqual([streamsStatusCodes.MISSING_INTERNAL_TOPICS]);
  await cluster.sim.runFor(500);
  const ready = await heartbeat('a', waiting.memberEpoch);
  expect(ready).toMatchObject({ status: [], ...owning('active:0/0', 'active:0/1', 'active:1/0', 'active:1/1') });
  const resources = [{ resourceType: 2, resourceName: 'app-changelog', configurationKeys: ['cleanup.policy'] }];
  expect((await call(apis.describeConfigs, 4, { resources })).results[0]?.configs).toMatchObject([
    { value: 'compact' },
  ]);
  expect(await described()).toMatchObject({
    groupState: 'Stable',
    topology: { subtopologies: [{ sourceTopics: ['lines'] }, { stateChangelogTopics: [{ partitions: 2 }] }] },
    members: [{ memberId: 'a', processId: 'a', assignment: { activeTasks: ready.activeTasks } }],
  });
});

test('the status explains why an internal topic cannot be created', async () => {
  const stateChangelogTopics = [internal('log', { replicationFactor: 3 })];
  await join('a', { topology: topologyOf({ sourceTopics: [topic], stateChangelogTopics }) });
  await cluster.sim.runFor(500);
  expect((await heartbeat('a', 2)).status?.[0]?.statusDetail).toMatch(/log could not be created: .*eplication factor/);
});

test('a commit with an earlier epoch counts only for a task that the member has held since', async () => {
  await twoMembers();
  await call(apis.findCoordinator, 3, { key: 'tx', keyType: 1 });
  await cluster.sim.runFor(500);
  const producer = await call(apis.initProducerId, 4, { transactionalId: 'tx', transactionTimeoutMs: 10_000 });
  const { STALE_MEMBER_EPOCH: stale, ILLEGAL_GENERATION: illegal, UNKNOWN_MEMBER_ID: unknown } = errorCodes;
  for (const [memberId, generationId, partition, ...expected] of [
    ['a', 2, 0, 0, 0],
    ['b', 3, 1, 0, 0],
    ['a', 2, 1, stale, illegal],
    ['a', 3, 1, stale, illegal],
    ['b', 2, 1, stale, illegal],
    ['a', 4, 0, stale, illegal],
    ['c', 3, 0, unknown, unknown],
  ] as const) {
    const request = {
      ...producer,
      transactionalId: 'tx',
      groupId,
      memberId,
      generationId,
      topics: offsetOf(partition),
    };
    const inTransaction = (await call(apis.txnOffsetCommit, 5, request)).topics[0]?.partitions[0]?.errorCode;
    expect([await commit(memberId, generationId, partition), inTransaction]).toEqual(expected);
  }
  expect(await commit('', -1, 0)).toBe(unknown);
});

test('a member that does not revoke in time is removed, although it sends heartbeats', async () => {
  await join('a');
  await join('b');
  for (let i = 0; i < 3; i++) {
    expect((await heartbeat('a', 2, owning('active:0/0', 'active:0/1'))).errorCode).toBe(0);
    await cluster.sim.runFor(3_500);
  }
  expect((await heartbeat('a', 2)).errorCode).toBe(errorCodes.UNKNOWN_MEMBER_ID);
  expect(given(await heartbeat('b', 3))).toHaveLength(2);
});

test("a group's own settings delay the first assignment and add standbys, which the endpoints show", async () => {
  expect(await configure('streams.num.standby.replicas', '3')).toBe(errorCodes.INVALID_CONFIG);
  expect(await configure('streams.num.standby.replicas', '1')).toBe(0);
  expect(await configure('streams.initial.rebalance.delay.ms', '1000')).toBe(0);
  const topology = topologyOf({ sourceTopics: [topic], stateChangelogTopics: [internal(topic)] });
  const first = await join('a', { topology, userEndpoint: { host: 'a', port: 40_000 } });
  expect([statusOf(first), given(first)]).toEqual([[streamsStatusCodes.ASSIGNMENT_DELAYED], []]);
  await join('b', { topology, taskOffsets: [{ subtopologyId: '0', partition: 0, offset: 9 }] });
  await cluster.sim.runFor(1_000);
  expect(given(await heartbeat('a', 2))).toEqual(['active:0/1', 'standby:0/0']);
  const { memberEpoch, endpointInformationEpoch, partitionsByUserEndpoint } = await heartbeat('b', 3);
  expect(partitionsByUserEndpoint).toEqual([
    {
      userEndpoint: { host: 'a', port: 40_000 },
      activePartitions: [{ topic, partitions: [1] }],
      standbyPartitions: [{ topic, partitions: [0] }],
    },
  ]);
  expect((await heartbeat('b', memberEpoch, { endpointInformationEpoch })).partitionsByUserEndpoint).toBeNull();
  await heartbeat('a', -1);
  // The standby becomes active in one step.
  expect(given(await heartbeat('b', memberEpoch))).toEqual(['active:0/0', 'active:0/1']);
});

test('a request to stop reaches all members until the group is empty', async () => {
  await twoMembers();
  await heartbeat('a', -1, { shutdownApplication: true });
  for (const response of [await heartbeat('b', 3), await join('c')]) {
    expect(statusOf(response)).toEqual([streamsStatusCodes.SHUTDOWN_APPLICATION]);
  }
  for (const id of ['b', 'c']) await heartbeat(id, -1);
  expect(statusOf(await join('d'))).toEqual([]);
});

test('an empty group changes its type and keeps its offsets, until it is deleted', async () => {
  const protocols = [{ name: 'stream', metadata: Buffer.alloc(0) }];
  const timeouts = { sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 1_000 };
  const classic = () =>
    call(apis.joinGroup, 3, { groupId, memberId: '', protocolType: 'consumer', protocols, ...timeouts });
  const subscription = { groupId, memberId: 'c', subscribedTopicNames: [topic], topicPartitions: [], ...timeouts };
  const consumer = (memberEpoch: number) => call(apis.consumerGroupHeartbeat, 1, { ...subscription, memberEpoch });
  const remove = async () => (await call(apis.deleteGroups, 2, { groupsNames: [groupId] })).results[0]?.errorCode;
  await join('a');
  await commit('a', 2, 0);
  expect((await classic()).errorCode).toBe(errorCodes.INCONSISTENT_GROUP_PROTOCOL);
  expect((await consumer(0)).errorCode).toBe(errorCodes.GROUP_ID_NOT_FOUND);
  expect(await remove()).toBe(errorCodes.NON_EMPTY_GROUP);
  await heartbeat('a', -1);
  const { memberId } = await classic();
  expect((await join('a')).errorCode).toBe(errorCodes.GROUP_ID_NOT_FOUND);
  await call(apis.leaveGroup, 2, { groupId, memberId });
  expect(await listed()).toEqual(['classic Empty']);
  await join('a');
  await heartbeat('a', -1);
  await consumer(0);
  expect(await listed()).toEqual(['consumer Stable']);
  await consumer(-1);
  await join('a');
  await heartbeat('a', -1);
  expect([await listed(), await committed()]).toEqual([['streams Empty'], 7]);
  expect([await remove(), await listed(), await committed()]).toEqual([0, [], -1]);
  expect(await remove()).toBe(errorCodes.GROUP_ID_NOT_FOUND);
});

test('wrong heartbeats are rejected with a reason and change nothing', async () => {
  await twoMembers();
  const before = await described();
  const wrong: readonly (readonly [Request, keyof typeof errorCodes, RegExp])[] = [
    [{ topology: null }, 'INVALID_REQUEST', /must join with a topology/],
    [{ instanceId: 'i' }, 'INVALID_REQUEST', /static/],
    [{ standbyTasks: null }, 'INVALID_REQUEST', /all three/],
    [owning('active:0/0'), 'INVALID_REQUEST', /empty lists/],
    [{ processId: 'p'.repeat(2_000) }, 'INVALID_REQUEST', /1024 bytes/],
    [{ memberId: 'a' }, 'INVALID_REQUEST', /process id/],
    [{ topology: counting('__consumer_offsets') }, 'STREAMS_INVALID_TOPOLOGY', /belongs to the brokers/],
    [{ topology: counting('a b') }, 'STREAMS_INVALID_TOPOLOGY', /'a b' is invalid/],
    [{ topology: topologyOf({}) }, 'STREAMS_INVALID_TOPOLOGY', /reads no topic/],
    [{ topology: counting(topic) }, 'STREAMS_INVALID_TOPOLOGY_EPOCH', /another topology/],
  ];
  for (const [request, error, message] of wrong) {
    expect(await join('c', request)).toMatchObject({
      errorCode: errorCodes[error],
      errorMessage: expect.stringMatching(message),
    });
  }
  expect((await heartbeat('a', 9)).errorCode).toBe(errorCodes.FENCED_MEMBER_EPOCH);
  expect(await described()).toEqual(before);
  await join('c');
  expect((await join('d')).errorCode).toBe(errorCodes.GROUP_MAX_SIZE_REACHED);
  for (const id of ['a', 'b', 'c']) await heartbeat(id, -1);
  expect((await join('d', { topology: counting(topic) })).errorCode).toBe(0);
});
