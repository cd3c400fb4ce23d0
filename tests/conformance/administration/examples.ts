import { apis } from '@naru/kafka-protocol';
import { topologyOf } from '../../../services/broker/src/groups/streams/testing/topologies.ts';
import type { Action } from './choices.ts';
import { operations, resourceTypes, subtractConcurrently } from './config-actions.ts';
import { aclOperations, aclTypes, allow, denied } from './security-actions.ts';
import type { Session } from './session.ts';

const alice = { user: 'alice' } as const;
const timeoutMs = 30_000;
const { topic, broker, group } = resourceTypes;

/** Opens the transaction `payments` in both topics. */
export async function beginTransaction(
  session: Session,
): Promise<{ transactionalId: string; producerId: number; producerEpoch: number }> {
  const transactionalId = session.name('payments');
  const found = await session.send(apis.initProducerId, { transactionalId, transactionTimeoutMs: 900_000 });
  const producer = { transactionalId, producerId: found?.producerId ?? -1, producerEpoch: found?.producerEpoch ?? -1 };
  const topics = ['orders', 'secret'].map((name) => ({ name: session.name(name), partitions: [0] }));
  await session.send(apis.addPartitionsToTxn, { ...producer, topics }, { version: 3 });
  return producer;
}

function alter(
  session: Session,
  [resourceType, resourceName]: [number, string],
  setting: string,
  configOperation: number = operations.set,
): Promise<unknown> {
  const [name = '', value = ''] = setting.split('=');
  return session.send(apis.incrementalAlterConfigs, {
    resources: [{ resourceType, resourceName, configs: [{ name, value, configOperation }] }],
    validateOnly: false,
  });
}

function describe(
  session: Session,
  [resourceType, resourceName]: [number, string],
  ...names: string[]
): Promise<unknown> {
  const configurationKeys = names.length === 0 ? null : names;
  return session.send(apis.describeConfigs, {
    resources: [{ resourceType, resourceName, configurationKeys }],
    includeSynonyms: true,
  });
}

/** Sequences that the generator produces rarely or never. Each begins with the topics `orders` and `secret`. */
export const examples: Readonly<Record<string, Action>> = {
  subtractConcurrently,

  async deletionById({ session }) {
    const [name, other] = [session.name('orders'), session.name('secret')];
    const [topicId] = session.idsOf(name);
    const byId = { topics: [{ topicId }], timeoutMs };
    await session.send(apis.deleteTopics, { topics: [{ name: other, topicId }], timeoutMs });
    await session.send(apis.createAcls, { creations: [allow('alice', aclOperations.describe, aclTypes.topic, name)] });
    await session.send(apis.deleteTopics, byId, alice);
    await session.send(apis.createAcls, { creations: [allow('alice', aclOperations.all, aclTypes.cluster)] });
    await session.send(apis.deleteTopics, byId, alice);
    await session.send(apis.createTopics, { topics: [{ name, numPartitions: 1, replicationFactor: 1 }] });
    await session.send(apis.deleteTopics, byId);
    await session.send(apis.metadata, { topics: null });
  },

  async repeatedDeletion({ session }) {
    const name = session.name('orders');
    await session.send(apis.deleteTopics, { topics: [{ name }, { name }], timeoutMs });
  },

  async unmatchableAcls({ session }) {
    const creations = [
      allow('pasted', aclOperations.read, aclTypes.topic, 'orders '),
      allow('pasted', aclOperations.create, aclTypes.group, 'billing'),
      allow('pasted ', aclOperations.read, aclTypes.topic, 'orders'),
    ];
    await session.send(apis.createAcls, { creations });
  },
  async deniedDeletion({ session }) {
    const name = session.name('orders');
    const creations = [
      allow('alice', aclOperations.all, aclTypes.cluster),
      { ...allow('*', aclOperations.delete, aclTypes.topic, name), permissionType: denied },
    ];
    await session.send(apis.createAcls, { creations });
    await session.send(apis.deleteTopics, { topics: [{ name }], timeoutMs }, alice);
  },

  async deniedListingAndCreation({ session }) {
    const [groupId, name] = [session.name('manual'), session.name('new')];
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }];
    const topics = [{ name: session.name('orders'), partitions }];
    await session.send(apis.offsetCommit, { groupId, memberId: '', generationId: -1, topics }, { version: 8 });
    const creations = [
      allow('alice', aclOperations.all, aclTypes.cluster),
      { ...allow('alice', aclOperations.describe, aclTypes.group, groupId), permissionType: denied },
      { ...allow('alice', aclOperations.create, aclTypes.topic, name), permissionType: denied },
    ];
    await session.send(apis.createAcls, { creations });
    await session.send(apis.listGroups, { statesFilter: [], typesFilter: [] }, alice);
    await session.send(apis.createTopics, { topics: [{ name, numPartitions: 1, replicationFactor: 1 }] }, alice);
  },

  async validation({ session }) {
    const name = session.name('new');
    const request = { topics: [{ name, numPartitions: -1, replicationFactor: -1 }], validateOnly: true };
    await session.send(apis.createAcls, { creations: [allow('alice', aclOperations.create, aclTypes.topic, name)] });
    await session.send(apis.createTopics, request, alice);
    await session.send(apis.createTopics, request);
    await session.send(apis.createPartitions, {
      topics: [{ name: session.name('orders'), count: 3, assignments: [] }],
      timeoutMs,
      validateOnly: false,
    });
    await session.send(apis.describeClientQuotas, {
      components: [{ entityType: 'team', matchType: 2, match: null }],
      strict: false,
    });
    await describe(session, [topic, 'a b']);
    await alter(session, [broker, ''], 'listener.name.ssl.ssl.keystore.location=broker.pem');
  },

  async transactions({ session }) {
    const producer = await beginTransaction(session);
    const request = { transactionalIds: [producer.transactionalId] };
    const creations = [
      allow('alice', aclOperations.describe, aclTypes.transactionalId, '*'),
      allow('alice', aclOperations.describe, aclTypes.topic, session.name('orders')),
    ];
    await session.send(apis.createAcls, { creations });
    await session.send(apis.describeTransactions, request, alice);
    await session.send(apis.endTxn, { ...producer, committed: true }, { version: 3 });
    await session.until(
      apis.describeTransactions,
      request,
      (found) => found.transactionStates[0]?.transactionState === 'CompleteCommit',
    );
    await session.send(apis.listTransactions, { stateFilters: [], producerIdFilters: [], durationFilter: 1 });
  },

  async sourcesOfSettings({ session }) {
    await alter(session, [broker, ''], 'log.retention.ms=7200000');
    await alter(session, [broker, ''], 'message.max.bytes=60000');
    await alter(session, [broker, '1'], 'message.max.bytes=70000');
    await describe(session, [topic, session.name('orders')]);
    await describe(session, [group, session.name('consumer')]);
    await describe(session, [broker, '']);
    await describe(session, [broker, '1']);
    await session.send(apis.listConfigResources, { resourceTypes: [resourceTypes.logger] });
  },

  async emptyCleanupPolicy({ session }) {
    const name = session.name('orders');
    const configs = [{ name: 'cleanup.policy', value: '' }];
    await session.send(apis.createTopics, {
      topics: [{ name: session.name('new'), numPartitions: 1, replicationFactor: 1, configs }],
    });
    await alter(session, [topic, name], 'cleanup.policy=delete', operations.subtract);
    await alter(session, [broker, ''], 'log.cleanup.policy=compact', operations.subtract);
    await describe(session, [broker, ''], 'log.cleanup.policy');
    await alter(session, [broker, ''], 'log.cleanup.policy=');
    await describe(session, [topic, name], 'cleanup.policy');
    await session.send(apis.deleteRecords, {
      topics: [{ name, partitions: [{ partitionIndex: 0, offset: 1 }] }],
      timeoutMs,
    });
  },

  async consumerGroup({ session }) {
    const [groupId, name] = [session.name('consumer'), session.name('secret')];
    const member = { groupId, memberId: '1', rebalanceTimeoutMs: timeoutMs, subscribedTopicNames: [name] };
    const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }];
    const commit = { groupId, memberId: '1', generationId: 2, topics };
    await session.send(apis.offsetFetch, { groups: [{ groupId, memberId: '1', memberEpoch: 2, topics: null }] });
    for (const version of [8, 9]) await session.send(apis.offsetCommit, commit, { version });
    const joined = await session.send(apis.consumerGroupHeartbeat, { ...member, memberEpoch: 0, topicPartitions: [] });
    await session.send(apis.consumerGroupHeartbeat, { ...member, memberEpoch: 2, ...joined?.assignment });
    await session.send(apis.offsetFetch, { groups: [{ groupId, memberId: '', memberEpoch: 2, topics: null }] });
    await session.send(apis.createAcls, { creations: [allow('alice', aclOperations.describe, aclTypes.group, '*')] });
    await session.send(
      apis.consumerGroupDescribe,
      { groupIds: [groupId, ''], includeAuthorizedOperations: true },
      alice,
    );
    const absent = ['orders', 'ordres'].map((one) => ({
      name: session.name(one),
      partitions: [{ partitionIndex: 7 }],
    }));
    for (const id of [groupId, '']) await session.send(apis.offsetDelete, { groupId: id, topics: absent });
    for (const version of [9, 8]) await session.send(apis.offsetCommit, commit, { version });
  },

  async unfinishedJoin({ session }) {
    const groupId = session.name('classic');
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
    await session.send(apis.joinGroup, {
      groupId,
      memberId: '',
      sessionTimeoutMs: timeoutMs,
      protocolType: 'connect',
      protocols,
    });
    await session.send(apis.deleteGroups, { groupsNames: [groupId] });
    await session.send(apis.describeGroups, { groups: [groupId] });
  },

  async streamsGroup({ session }) {
    const groupId = session.name('streams');
    const topology = topologyOf({ sourceTopics: [session.name('orders')] });
    const tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] };
    await session.send(apis.streamsGroupHeartbeat, {
      groupId,
      memberId: '1',
      memberEpoch: 0,
      rebalanceTimeoutMs: timeoutMs,
      processId: 'process',
      topology,
      ...tasks,
    });
    await session.send(apis.streamsGroupDescribe, { groupIds: [groupId], includeAuthorizedOperations: true });
  },
};
