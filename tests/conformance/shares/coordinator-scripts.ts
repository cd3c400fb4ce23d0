// Requests for the members, offsets, settings and permissions of a share group.
import { apis } from '@naru/kafka-protocol';
import { brokerIds, type Script, type Stage } from './stage.ts';
import { accept, type HeartbeatFields, reject, release } from './wire-member.ts';

export const membersMax = 10;

const invalidHeartbeats: readonly HeartbeatFields[] = [
  { memberId: '' },
  { groupId: '' },
  { rackId: '' },
  { subscribedTopicNames: null },
  { subscribedTopicNames: [] },
  { memberEpoch: -2 },
  { memberEpoch: -1 },
  { memberEpoch: 5 },
];

const settingValues: Readonly<Record<string, readonly (string | number)[]>> = {
  'share.auto.offset.reset': [
    'latest',
    'EARLIEST',
    'none',
    'by_duration:PT1H',
    'by_duration:-PT1H',
    'by_duration:1h',
    'by_duration',
  ],
  'share.isolation.level': ['read_committed', 'READ_COMMITTED', 'serializable'],
  'share.record.lock.duration.ms': [999, 1_000, 60_000, 60_001, 'long'],
  'share.delivery.count.limit': [1, 2, 10, 11],
  'share.partition.max.record.locks': [99, 100, 4_000, 4_001],
  'share.heartbeat.interval.ms': [499, 500, 15_000, 15_001],
  'share.session.timeout.ms': [999, 1_000, 600_000, 600_001],
  'share.assignment.interval.ms': [0, 15_001],
  'share.renew.acknowledge.enable': ['false', 'no'],
  'share.retry.backoff.ms': [1_000],
  'errors.deadletterqueue.topic.name': ['', 'dlq.absent', 'no-prefix', '__internal', 'dlq.a b'],
  'errors.deadletterqueue.copy.record.enable': ['true', 'yes'],
};

async function administer(s: Stage): Promise<void> {
  await s.note('ShareGroupDescribe', s.describe());
  await s.note('all offsets', s.offsets());
  await s.note('named offsets', s.offsets([{ name: s.name, partitions: [0] }]));
  await s.note('DeleteShareGroupOffsets', s.deleteOffsets());
  await s.note('AlterShareGroupOffsets', s.reset(0));
}

function joinAsConsumer(s: Stage, memberEpoch = 0) {
  const subscription = { rebalanceTimeoutMs: 60_000, subscribedTopicNames: [s.name], topicPartitions: [] };
  return s.call(apis.consumerGroupHeartbeat, { groupId: s.name, memberId: 'consumer', memberEpoch, ...subscription });
}

function commit(s: Stage) {
  const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }];
  return s.call(apis.offsetCommit, { groupId: s.name, topics: [{ topicId: s.topicId, partitions }] });
}

async function listed(s: Stage, typesFilter: string[], statesFilter: string[] = []): Promise<string> {
  const { groups } = await s.call(apis.listGroups, { typesFilter, statesFilter });
  const own = groups.filter(({ groupId }) => groupId === s.name);
  return own.map(({ groupType, protocolType, groupState }) => `${groupType} ${protocolType} ${groupState}`).join();
}

/** A resource without ACLs is open to everyone, so its first ACL withdraws all other operations. */
function allowingOnly(resourceType: number, operation: number): Script {
  return async (s) => {
    const a = await s.holder(2);
    await a.acknowledge([[1, 1, accept]]);
    const acl = { operation, permissionType: 3 };
    const creation = { ...acl, resourceType, resourceName: s.name, principal: 'User:*', host: '*' };
    await s.note('CreateAcls', s.call(apis.createAcls, { creations: [creation] }));
    const filter = {
      ...acl,
      resourceTypeFilter: resourceType,
      resourceNameFilter: s.name,
      principalFilter: null,
      hostFilter: null,
    };
    for (const id of brokerIds) {
      await s.until('the ACL', async () => (await s.call(apis.describeAcls, filter, id)).resources.length > 0);
    }
    await s.note('ShareGroupHeartbeat', a.heartbeat({ subscribedTopicNames: [s.name] }));
    await s.note('ShareFetch', a.fetch({}, [[0, 0, release]]));
    await s.note('ShareAcknowledge', a.acknowledge([[0, 0, release]]));
    await s.note('ShareGroupDescribe with a member', s.describe());
    await a.heartbeat({ memberEpoch: -1 });
    await administer(s);
  };
}

export const coordinatorScripts: Readonly<Record<string, Script>> = {
  heartbeats: async (s) => {
    await s.note('an epoch in an unknown group', s.stranger().heartbeat({ memberEpoch: 1 }));
    await s.note('leaving an unknown group', s.stranger().heartbeat({ memberEpoch: -1 }));
    const a = s.stranger();
    const first = await a.heartbeat({ rackId: 'r' });
    await s.note('first response', `${first.memberId} every ${first.heartbeatIntervalMs} ms`);
    await s.note('topics in the first assignment', first.assignment?.topicPartitions.length);
    await a.awaitAssignment(1, { subscribedTopicNames: [s.name] });
    await s.note('an unchanged assignment is omitted', (await a.heartbeat()).assignment === null);
    for (const fields of invalidHeartbeats) await s.note(JSON.stringify(fields), s.stranger().heartbeat(fields));
    await s.note('ShareGroupDescribe', s.describe());
    await s.note('a future epoch', a.heartbeat({ memberEpoch: a.memberEpoch + 10 }));
    const stale = a.memberEpoch;
    await a.awaitAssignment(0, { subscribedTopicNames: [`${s.name}.absent`] });
    await s.until('a new epoch', async () => (await a.heartbeat()).memberEpoch > stale);
    const previous = a.memberEpoch;
    await a.awaitAssignment(1, { subscribedTopicNames: [s.name] });
    await s.note('the previous epoch', a.heartbeat({ memberEpoch: previous }));
    await s.note('a stale epoch', a.heartbeat({ memberEpoch: stale }));
    await s.note('joining again', a.heartbeat({ memberEpoch: 0 }));
    await s.note('an empty subscription', a.heartbeat({ subscribedTopicNames: [] }));
    await s.note('epoch after leaving', (await a.heartbeat({ memberEpoch: -1 })).memberEpoch);
    await s.note('the empty group', s.describe());
  },

  'a full group': async (s) => {
    const a = await s.member();
    for (let i = 2; i < membersMax; i++) await s.stranger().heartbeat();
    await s.note('the last member', s.stranger().heartbeat());
    await s.note('one more member', s.stranger().heartbeat());
    await s.note('a member joins again', a.heartbeat({ memberEpoch: 0 }));
  },

  'a silent member': async (s) => {
    await s.configure({ 'share.session.timeout.ms': 1_000 });
    const a = s.stranger();
    await a.heartbeat();
    await s.until('an empty group', async () => (await s.describe()).startsWith('Empty'));
    await s.note('ShareGroupHeartbeat', a.heartbeat());
  },

  'an unknown group': async (s) => {
    await administer(s);
    await s.note('the group after the reset', s.describe());
    await s.note('offsets after the reset', s.offsets());
  },

  'a group with a member': async (s) => {
    await s.member();
    await administer(s);
    await s.note('DeleteGroups', s.deleteGroup());
    await s.note('ListGroups', listed(s, []));
    await s.note('ListGroups of stable share groups', listed(s, ['Share'], ['stable']));
    await s.note('ListGroups of other types', listed(s, ['classic', 'consumer']));
  },

  'a group that has never fetched': async (s) => {
    await (await s.member()).leave();
    await s.note('DeleteShareGroupOffsets', s.deleteOffsets());
    await s.note('DeleteGroups', s.deleteGroup());
  },

  'another coordinator': async (s) => {
    s.coordinatorId = 3 - s.coordinatorId;
    await s.note('ShareGroupHeartbeat', s.stranger().heartbeat());
    await administer(s);
  },

  'a consumer group': async (s) => {
    await joinAsConsumer(s);
    await s.note('ShareGroupHeartbeat', s.stranger().heartbeat());
    await administer(s);
    await joinAsConsumer(s, -1);
    await s.note('ShareGroupHeartbeat when it is empty', s.stranger().heartbeat());
  },

  'a group that only has committed offsets': async (s) => {
    await commit(s);
    await s.note('ShareGroupHeartbeat', s.stranger().heartbeat());
  },

  'other protocols in an empty share group': async (s) => {
    const groupId = s.name;
    await (await s.member()).leave();
    await s.note('ConsumerGroupHeartbeat', joinAsConsumer(s));
    const protocols = [{ name: 'range', metadata: new Uint8Array(10) }];
    const join = { groupId, sessionTimeoutMs: 30_000, memberId: '', protocolType: 'consumer', protocols };
    await s.note('JoinGroup', s.call(apis.joinGroup, join));
    await s.note('OffsetCommit', commit(s));
    await s.note('OffsetFetch', s.call(apis.offsetFetch, { groups: [{ groupId, topics: null }] }));
    await s.note('DescribeGroups', s.call(apis.describeGroups, { groups: [groupId] }));
    const described = s.call(apis.consumerGroupDescribe, { groupIds: [groupId], includeAuthorizedOperations: false });
    await s.note('ConsumerGroupDescribe', described);
    await s.note('ListGroups', listed(s, []));
    await s.note('DeleteGroups', s.deleteGroup());
    await s.note('ConsumerGroupHeartbeat after the deletion', joinAsConsumer(s));
  },

  offsets: async (s) => {
    const a = await s.holder(10);
    await s.note('before the first acknowledgement', s.offsets());
    await a.acknowledge([[0, 2, accept]]);
    await a.acknowledge([[4, 6, accept, release, reject]]);
    await s.note('with unfinished records', s.offsets());
    await s.note('of an unknown topic', s.offsets([{ name: 'absent', partitions: [0] }]));
    await s.note('of an unknown partition', s.offsets([{ name: s.name, partitions: [9] }]));
    await s.note('of no topic', s.offsets([]));
    await a.leave();
    await s.note('reset of an unknown topic', s.reset(0, 'absent'));
    await s.note('reset of an unknown partition', s.reset(0, s.name, 9));
    await s.note('deletion of an unknown topic', s.deleteOffsets('absent'));
    const changes = { reset: () => s.reset(2), deletion: () => s.deleteOffsets(), DeleteGroups: () => s.deleteGroup() };
    for (const [name, change] of Object.entries(changes)) {
      await s.note(name, change());
      await s.note(`after ${name}`, s.offsets());
      const b = await s.member();
      await s.note(`records after ${name}`, b.take());
      await s.note(`acknowledgement after ${name}`, b.acknowledge([[name === 'reset' ? 2 : 0, 9, accept]]));
      await b.leave();
    }
    await s.note('reset behind the log', s.reset(100));
    await s.note('behind the log', s.offsets());
    await s.note('reset to -1', s.reset(-1));
    await s.note('reset to -5', s.reset(-5));
    await s.deleteOffsets();
    await s.note('repeated deletion', s.deleteOffsets());
  },

  settings: async (s) => {
    const described = await s.settings(1);
    for (const [name, values] of Object.entries(settingValues)) {
      await s.note(name, String(described.get(name)));
      for (const value of values) await s.note(`${name}=${value}`, s.alterSettings({ [name]: value }, true));
    }
    const timers = { 'share.heartbeat.interval.ms': 5_000, 'share.session.timeout.ms': 5_000 };
    await s.note('a session as short as the heartbeat interval', s.alterSettings(timers, true));
  },

  'only Read on the group': allowingOnly(3, 3),
  'only Describe on the group': allowingOnly(3, 8),
  'only DescribeConfigs on the group': allowingOnly(3, 10),
  'only Describe on the topic': allowingOnly(2, 8),
  'only DescribeConfigs on the topic': allowingOnly(2, 10),
};
