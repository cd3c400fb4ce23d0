import { Client } from '@naru/client';
import { errorCodes, streamsStatusCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { afterEach, expect, test } from 'vitest';
import { writeTo } from '../../../services/broker/src/groups/coordinator/group-offsets.ts';
import type { GroupShard } from '../../../services/broker/src/groups/coordinator/group-shard.ts';
import { offsetsTopic } from '../../../services/broker/src/groups/coordinator/offsets-topic.ts';
import { taskSet } from '../../../services/broker/src/groups/streams/task-set.ts';
import { counting } from '../../../services/broker/src/groups/streams/testing/topologies.ts';
import { Acls, everything, everythingBut } from '../access/acls.ts';
import { checkGroupsAreTheirLogs } from '../checkers/groups.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

type Request = groups.StreamsGroupHeartbeatRequest;
type Response = groups.StreamsGroupHeartbeatResponse;

const groupId = 'app';
const topology = counting('lines') as groups.StreamsTopology;
let cluster: SimulatedCluster;
let admin: ReturnType<Client['admin']>;

const done = <Result>(work: Promise<Result>): Promise<Result> => cluster.sim.complete(work);
const coordinatorId = (): number => cluster.leaderOf(offsetsTopic, 0) ?? -1;
const shard = (): GroupShard => cluster.broker(coordinatorId()).groups.shards[0] as GroupShard;
const described = async () => (await done(admin.describeStreamsGroups([groupId]).settled()))[0];

async function startCluster(brokers: number, config: object = {}): Promise<void> {
  const brokerConfig = {
    'offsets.topic.num.partitions': 1,
    'group.streams.initial.rebalance.delay.ms': 0,
    'group.streams.num.standby.replicas': 1,
    ...config,
  };
  cluster = await SimulatedCluster.start({ seed: 5, brokers, coordinators: 1, brokerConfig });
  const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`).join();
  admin = new Client({ bootstrapServers, runtime: cluster.client.runtime }).admin();
}

async function prepare(): Promise<void> {
  await cluster.createTopic('lines', 2, cluster.brokerIds.length);
  expect((await described())?.error?.code).toBe(errorCodes.GROUP_ID_NOT_FOUND);
}

/** A member that uses Naru's gRPC protocol and closes revoked tasks immediately. */
class Member {
  #state: Request;

  constructor(memberId: string) {
    const blank = groupMethods.streamsGroupHeartbeat.request.decode(new Uint8Array());
    const userEndpoint = { host: memberId, port: 80 };
    this.#state = {
      ...blank,
      groupId,
      memberId,
      processId: memberId,
      userEndpoint,
      rebalanceTimeoutMs: 60_000,
      topology,
    };
  }

  get tasks(): readonly string[] {
    return this.#state.owned === undefined ? [] : [...taskSet(this.#state.owned)];
  }

  async send(fields: Partial<Request> = {}): Promise<Response> {
    const channel = await cluster.rpc.connect(cluster.addressOf(coordinatorId()));
    this.#state.sequence++;
    const response = await channel.call(groupMethods.streamsGroupHeartbeat, { ...this.#state, ...fields });
    const { errorCode, memberEpoch, endpointInformationEpoch, assignment: owned = this.#state.owned } = response;
    if (errorCode === 0)
      this.#state = { ...this.#state, memberEpoch, endpointInformationEpoch, owned, topology: undefined };
    return response;
  }
}

async function settle(...members: readonly Member[]): Promise<void> {
  for (let round = 0; round < 4; round++) {
    for (const member of members) expect((await done(member.send({ maxWaitMs: 500 }))).errorCode).toBe(0);
  }
}

async function failOver(): Promise<void> {
  const id = coordinatorId();
  await cluster.sim.runUntil(() => cluster.isrOf(offsetsTopic, 0).length === 3);
  cluster.crashBroker(id);
  await cluster.sim.runUntil(() => cluster.brokers.some(({ groups }) => groups.shards.length > 0));
  await cluster.restartBroker(id);
}

afterEach(async () => {
  expect(cluster.failures).toEqual([]);
  expect(await done(checkGroupsAreTheirLogs(cluster.sim, cluster.brokers))).toBe(1);
});

test('the next coordinator continues a handover, and knows endpoints, dead members and a request to stop', async () => {
  await startCluster(3);
  await prepare();
  const [a, b] = [new Member('a'), new Member('b')];
  await settle(a);
  await done(b.send());
  await done(a.send());
  const before = await described();
  await failOver();
  expect(await described()).toEqual({ ...before, state: 'Reconciling', coordinator: expect.anything() });
  // Member a has not confirmed the revocation.
  await settle(b);
  expect(b.tasks).toEqual(['standby:1/0']);
  await settle(a, b);
  expect(a.tasks).toEqual(['active:0/0', 'active:1/0', 'standby:1/1']);
  expect(b.tasks).toEqual(['active:0/1', 'active:1/1', 'standby:1/0']);
  await done(a.send({ shutdownApplication: true }));
  await failOver();
  const status = [{ statusCode: streamsStatusCodes.SHUTDOWN_APPLICATION }];
  expect(await done(b.send())).toMatchObject({ errorCode: 0, assignment: undefined, hasEndpoints: false, status });
  for (let i = 0; i < 5; i++) await done(b.send({ maxWaitMs: 10_000 }));
  expect(b.tasks).toEqual(['active:0/0', 'active:0/1', 'active:1/0', 'active:1/1']);
});

test('a member hears of no task before its record is replicated', async () => {
  await startCluster(3, { 'min.insync.replicas': 2 });
  await prepare();
  const [a, b] = [new Member('a'), new Member('b')];
  await settle(a);
  const leader = coordinatorId();
  for (const id of cluster.brokerIds) if (id !== leader) cluster.crashBroker(id);
  // The second join changes nothing, but its response depends on the records of the first.
  for (let i = 0; i < 2; i++) expect((await done(b.send())).errorCode).toBe(errorCodes.COORDINATOR_NOT_AVAILABLE);
});

test('a waiting heartbeat completes when the delay expires, and when an administrator removes a member', async () => {
  await startCluster(1, { 'group.streams.initial.rebalance.delay.ms': 8_000 });
  await prepare();
  const [a, b] = [new Member('a'), new Member('b')];
  await settle(a, b);
  expect(a.tasks).toEqual([]);
  void a.send({ maxWaitMs: 25_000 });
  await cluster.sim.runFor(8_000);
  expect(a.tasks).toHaveLength(3);
  await settle(a, b);
  const [group] = await done(admin.describeGroups([groupId]));
  expect(group).toMatchObject({ state: 'Stable', protocolType: 'streams' });
  expect(group?.members[1]?.assignment).toEqual(['lines', 'app-repartition'].map((topic) => ({ topic, partition: 1 })));
  void a.send({ maxWaitMs: 25_000 });
  await cluster.sim.runFor(100);
  await done(admin.removeMembersFromConsumerGroup(groupId, [{ memberId: 'b' }]).orThrow());
  await cluster.sim.runFor(100);
  expect(a.tasks).toHaveLength(4);
});

test('internal topics are created with the permissions of the member, and hidden topics hide the description', async () => {
  await startCluster(1, { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' });
  const acls = await Acls.create(cluster);
  await acls.set(everything);
  await prepare();
  await acls.set(everythingBut((['topic', 'cluster'] as const).map((type) => ({ operation: 'create', type }))));
  const a = new Member('a');
  await settle(a);
  expect((await done(a.send())).status[0]?.statusDetail).toMatch(/could not be created: User:ANONYMOUS needs Create/);
  expect(cluster.broker(1).publisher.image.topics.has('app-changelog')).toBe(false);
  await acls.set(everything);
  await settle(a);
  expect(a.tasks).toHaveLength(4);
  await acls.set(everythingBut([{ operation: 'describe', type: 'topic' }]));
  expect(await described()).toMatchObject({
    error: { code: errorCodes.TOPIC_AUTHORIZATION_FAILED },
    subtopologies: [],
  });
});

test('a group that an earlier release has stored under the same id wins', async () => {
  await startCluster(3);
  await prepare();
  const a = new Member('a');
  await settle(a);
  const value = {
    protocolType: 'consumer',
    generation: 1,
    protocol: null,
    leader: null,
    stateTimestampMs: 0,
    members: [],
  };
  await done(writeTo(shard(), [{ kind: 'group', group: groupId, value }]));
  await failOver();
  expect(await done(admin.listGroups())).toMatchObject([{ groupId, type: 'Classic' }]);
  expect(shard().committed.streamsGroups.size).toBe(0);
});
