// The arguments of every call of the admin client. The type of the table is derived from `Admin`, so the type check
// fails for a call without a case.
import type { Admin, RebalancePlan } from '@naru/client';
import { acl, credential, directoryOf, first, moreReplicas, type scenes, topic, type World } from './scenes.ts';

type Method = (...args: never) => unknown;

/** The methods of a client and of its sub-clients, as pairs such as `['rebalancer.plan', Function]`. */
type CallsOf<Client, Prefix extends string = ''> = {
  [Key in keyof Client & string]: Client[Key] extends Method
    ? [`${Prefix}${Key}`, Client[Key]]
    : CallsOf<Client[Key], `${Prefix}${Key}.`>;
}[keyof Client & string];

export interface Case<Args = readonly unknown[]> {
  readonly scene: keyof typeof scenes;
  /** The arguments before the options. */
  readonly args: Args | ((world: World) => Promise<Args>);
  /** The options that the call requires. */
  readonly always?: object;
}

type CaseOf<Call extends Method> =
  Required<Parameters<Call>> extends [...infer Args, unknown] ? Case<Readonly<Args>> : never;

export const callsWithoutOptions = ['close', 'requestTopic', 'unwritableTopics'] as const;
type Cases = {
  readonly [Call in CallsOf<Admin> as Exclude<Call[0], (typeof callsWithoutOptions)[number]>]: CaseOf<Call[1]>;
};

const listGroups = { scene: 'groups', args: [] } as const;
const describeGroups = { scene: 'groups', args: [['idle', 'busy', 'unknown']] } as const;
const listGroupOffsets = { scene: 'groups', args: ['idle'] } as const;
const alterGroupOffsets = { scene: 'groups', args: ['idle', [{ ...first, offset: 2n }]] } as const;
const deleteGroupOffsets = { scene: 'groups', args: ['idle', [first]] } as const;
const deleteGroups = { scene: 'groups', args: [['idle', 'busy']] } as const;

async function directoryMove(admin: Admin): Promise<NonNullable<RebalancePlan['directoryMoves']>[number]> {
  const from = await directoryOf(admin);
  return { ...first, brokerId: 1, from, path: from === '/a' ? '/b' : '/a', sizeBytes: 0 };
}

export async function plan({ admin }: World): Promise<[RebalancePlan]> {
  return [{ ...(await admin.rebalancer.plan(moreReplicas)), directoryMoves: [await directoryMove(admin)] }];
}

export const cases: Cases = {
  createTopics: { scene: 'topics', args: [[{ name: 'new' }, { name: topic }]] },
  deleteTopics: { scene: 'topics', args: [[topic, 'unknown']] },
  createPartitions: { scene: 'topics', args: [[{ topic, count: 2 }]] },
  listTopics: { scene: 'groups', args: [] },
  describeTopics: { scene: 'topics', args: [[topic, 'unknown']] },
  listOffsets: { scene: 'transaction', args: [[{ ...first, spec: 'latest' }]] },
  deleteRecords: { scene: 'topics', args: [[{ ...first, beforeOffset: 2n }]] },
  fetchTopicMetadata: { scene: 'topics', args: [{}] },
  fetchTopicOffsets: { scene: 'topics', args: [topic] },
  fetchTopicOffsetsByTimestamp: { scene: 'topics', args: [topic, 2] },
  describeConfigs: { scene: 'topics', args: [[{ type: 'topic', name: topic }]] },
  incrementalAlterConfigs: {
    scene: 'topics',
    args: [[{ resource: { type: 'topic', name: topic }, set: { 'max.message.bytes': 5_000 } }]],
  },

  describeCluster: { scene: 'stoppedBroker', args: [] },
  unregisterBroker: { scene: 'stoppedBroker', args: [2] },
  describeMetadataQuorum: { scene: 'topics', args: [] },
  describeApiVersions: { scene: 'topics', args: [1] },
  describeFeatures: { scene: 'topics', args: [] },
  updateFeatures: { scene: 'topics', args: [[{ feature: 'group.version', level: 1 }]] },
  describeConditions: { scene: 'topics', args: [{ broker: 1 }] },

  electLeaders: { scene: 'replicas', args: ['preferred', [{ topic: 'reordered', partition: 0 }]] },
  alterPartitionReassignments: { scene: 'replicas', args: [[{ ...first, replicas: [1, 2] }]] },
  listPartitionReassignments: { scene: 'replicas', args: [[first]] },
  describeLogDirs: { scene: 'topics', args: [[1]] },
  alterReplicaLogDirs: { scene: 'topics', args: async ({ admin }) => [[await directoryMove(admin)]] },
  readReplica: { scene: 'topics', args: [{ ...first, brokerId: 1, offset: 0 }] },
  'rebalancer.plan': { scene: 'replicas', args: [{ kind: 'rebalance' }] },
  'rebalancer.start': { scene: 'replicas', args: plan },
  'rebalancer.moveDirectories': { scene: 'replicas', args: plan },
  'rebalancer.wait': { scene: 'replicas', args: [] },
  'rebalancer.currentMoves': { scene: 'rebalance', args: [] },
  'rebalancer.progress': { scene: 'rebalance', args: [] },
  'rebalancer.setThrottle': { scene: 'rebalance', args: [2] },
  'rebalancer.cancel': { scene: 'rebalance', args: [] },

  listGroups,
  listConsumerGroups: listGroups,
  describeGroups,
  describeConsumerGroups: describeGroups,
  describeStreamsGroups: describeGroups,
  listGroupOffsets,
  listConsumerGroupOffsets: listGroupOffsets,
  alterGroupOffsets,
  alterConsumerGroupOffsets: alterGroupOffsets,
  deleteGroupOffsets,
  deleteConsumerGroupOffsets: deleteGroupOffsets,
  deleteGroups,
  deleteConsumerGroups: deleteGroups,
  removeMembersFromConsumerGroup: { scene: 'groups', args: ['busy', [{ groupInstanceId: 'one' }]] },
  fetchOffsets: { scene: 'groups', args: [{ groupId: 'idle' }] },
  setOffsets: { scene: 'groups', args: [{ groupId: 'idle', topic, partitions: [{ partition: 0, offset: '2' }] }] },
  resetOffsets: { scene: 'groups', args: [{ groupId: 'idle', topic }] },

  describeShareGroups: { scene: 'queue', args: [['jobs']] },
  listShareGroupOffsets: { scene: 'queue', args: ['jobs'] },
  alterShareGroupOffsets: { scene: 'queue', args: ['jobs', [{ ...first, offset: 1n }]] },
  deleteShareGroupOffsets: { scene: 'queue', args: ['jobs', [topic]] },
  deleteShareGroups: { scene: 'queue', args: [['jobs']] },
  listDeadJobs: { scene: 'queue', args: ['jobs'], always: first },
  retryDeadJobs: { scene: 'queue', args: ['jobs'], always: first },
  listBlockedKeys: { scene: 'queue', args: ['jobs'] },
  listGroupLosses: { scene: 'queue', args: ['jobs'] },
  clearGroupLosses: { scene: 'queue', args: ['jobs'] },

  describeAcls: { scene: 'users', args: [{}] },
  createAcls: { scene: 'users', args: [[{ ...acl, pattern: { type: 'group', name: 'new' } }]] },
  deleteAcls: { scene: 'users', args: [[{}]] },
  describePermissions: {
    scene: 'users',
    args: [{ credentials: { user: 'ada', password: 'secret' }, host: '127.0.0.1', topics: ['other'] }],
  },
  describeUserScramCredentials: { scene: 'users', args: [['ada']] },
  alterUserScramCredentials: { scene: 'users', args: [[{ ...credential, user: 'bob' }]] },
  describeClientQuotas: { scene: 'users', args: [{}] },
  alterClientQuotas: { scene: 'users', args: [[{ entity: { user: 'ada' }, set: { consumer_byte_rate: 5 } }]] },

  listTransactions: { scene: 'transaction', args: [] },
  describeTransactions: { scene: 'transaction', args: [['open', 'unknown']] },
  describeProducers: { scene: 'transaction', args: [[first]] },
  abortTransaction: {
    scene: 'transaction',
    args: async ({ admin }) => [{ ...first, ...(await admin.describeTransactions(['open']))[0]! }],
  },
  forceTerminateTransaction: { scene: 'transaction', args: ['open'] },

  describeBackup: { scene: 'backup', args: [] },
  enableBackup: { scene: 'backup', args: [{ retainedPoints: 9 }] },
  disableBackup: { scene: 'backup', args: [] },
  requestBackupPoint: { scene: 'backup', args: [] },
  resumeBackup: { scene: 'backup', args: [] },
  moveBackup: { scene: 'backup', args: ['s3://second'] },
  holdBackupPoint: { scene: 'backup', args: [2] },
  giveUpBackupPoint: { scene: 'backup', args: [1] },

  listScheduledTopics: { scene: 'schedules', args: [] },
  listScheduled: { scene: 'schedules', args: [topic] },
  cancelScheduled: { scene: 'schedules', args: [topic, ['a', 'unknown']] },
  sendScheduled: { scene: 'schedules', args: [topic, ['a', 'unknown']] },
  clearScheduledLosses: { scene: 'schedules', args: ['gone'] },
};
