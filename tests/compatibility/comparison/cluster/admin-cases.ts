// The arguments of every call of the admin client. The type of the table is derived from `Admin`, so the type check
// fails for a call or an option without values.
import type { Admin, AdminCallOptions, RebalancePlan } from '@naru/client';
import { acl, credential, directoryOf, first, moreReplicas, type scenes, topic, type World } from './admin-scenes.ts';

type Method = (...args: never) => unknown;

/** The methods of a client and of its sub-clients, as pairs such as `['rebalancer.plan', Function]`. */
type CallsOf<Client, Prefix extends string = ''> = {
  [Key in keyof Client & string]: Client[Key] extends Method
    ? [`${Prefix}${Key}`, Client[Key]]
    : CallsOf<Client[Key], `${Prefix}${Key}.`>;
}[keyof Client & string];

/** The optional fields of an object, or of the items of a list. */
type Optional<Type> = Type extends readonly (infer Item)[]
  ? Optional<Item>
  : Type extends object
    ? { [Key in keyof Type]-?: object extends Pick<Type, Key> ? Key : never }[keyof Type]
    : never;

/** The values are not typed, because JavaScript can pass any value. */
export type Values<Names extends PropertyKey> = Readonly<Record<Names, readonly [unknown, ...unknown[]]>>;
type Part<Name extends string, Names extends PropertyKey> = [Names] extends [never]
  ? unknown
  : Record<Name, Values<Names>>;

export interface Case<Args = readonly unknown[]> {
  readonly scene: keyof typeof scenes;
  /** The arguments before the options. */
  readonly args: Args | ((world: World) => Promise<Args>);
  /** The values of the optional fields in these arguments. */
  readonly fields?: Values<string>;
  /** The values of the call's own options. */
  readonly options?: Values<string>;
  /** The options without which its other options are invalid. */
  readonly always?: object;
  /** Fields of the result that grow from one release to the next. */
  readonly omitted?: readonly string[];
}

type CaseOf<Call extends Method> =
  Required<Parameters<Call>> extends [...infer Args, infer Options]
    ? Case<Readonly<Args>> &
        Part<'fields', Optional<Args>> &
        Part<'options', Exclude<keyof NonNullable<Options>, keyof AdminCallOptions>>
    : never;

export const callsWithoutOptions = ['close', 'requestTopic', 'unwritableTopics'] as const;
type Cases = {
  readonly [Call in CallsOf<Admin> as Exclude<Call[0], (typeof callsWithoutOptions)[number]>]: CaseOf<Call[1]>;
};

const flag = [true, false] as const;
const callback = [(): void => {}] as const;

/** `comment` stands for the fields of an application's own. */
export const commonOptions: Values<keyof AdminCallOptions | 'comment'> = {
  // With 0, the outcome would depend on a race between the timer and the response.
  timeoutMs: [20_000, -1, '5000'],
  validateOnly: flag,
  signal: [new AbortController().signal, AbortSignal.abort()],
  comment: ['nightly'],
};

const partitions = [[first], []] as const;
const aclFilter = { pattern: [acl.pattern, { type: 'group' }], entry: [{ permissionType: 'deny' }] } as const;
const selection = {
  topic: ['other'],
  partition: [1],
  offsets: [[1n], []],
  since: [0, new Date('2100-01-01')],
} as const;
const listGroups = {
  scene: 'groups',
  args: [],
  options: { states: [['Empty']], types: [['Classic'], ['Share']] },
} as const;
const describeGroups = { scene: 'groups', args: [['idle', 'busy', 'unknown']] } as const;
const listGroupOffsets = { scene: 'groups', args: ['idle'], options: { partitions } } as const;
const alterGroupOffsets = {
  scene: 'groups',
  args: ['idle', [{ ...first, offset: 2n }]],
  fields: { metadata: ['note'], leaderEpoch: [0] },
} as const;
const deleteGroupOffsets = { scene: 'groups', args: ['idle', [first]] } as const;
const deleteGroups = { scene: 'groups', args: [['idle', 'busy']] } as const;

async function directoryMove(admin: Admin): Promise<NonNullable<RebalancePlan['directoryMoves']>[number]> {
  const from = await directoryOf(admin);
  return { ...first, brokerId: 1, from, path: from === '/a' ? '/b' : '/a', sizeBytes: 0 };
}

async function plan({ admin }: World): Promise<[RebalancePlan]> {
  return [{ ...(await admin.rebalancer.plan(moreReplicas)), directoryMoves: [await directoryMove(admin)] }];
}

const outdatedMoves = [{ ...first, from: [2], to: [1], sizeBytes: 0 }];

export const cases: Cases = {
  createTopics: {
    scene: 'topics',
    args: [[{ name: 'new' }, { name: topic }]],
    fields: { partitions: [2], replicationFactor: [2], assignments: [[[1], [1]]], configs: [{ 'retention.ms': 5 }] },
    options: { ifNotExists: flag, retryOnQuotaViolation: flag },
  },
  deleteTopics: {
    scene: 'topics',
    args: [[topic, 'unknown']],
    options: { ifExists: flag, retryOnQuotaViolation: flag },
  },
  createPartitions: {
    scene: 'topics',
    args: [[{ topic, count: 2 }]],
    fields: { assignments: [[[1]], [[9]]] },
    options: { retryOnQuotaViolation: flag },
  },
  listTopics: { scene: 'groups', args: [], options: { includeInternal: flag } },
  describeTopics: { scene: 'topics', args: [[topic, 'unknown']] },
  listOffsets: {
    scene: 'transaction',
    args: [[{ ...first, spec: 'latest' }]],
    options: { isolationLevel: ['read_committed', 'read_uncommitted', 1] },
  },
  deleteRecords: { scene: 'topics', args: [[{ ...first, beforeOffset: 2n }]] },
  fetchTopicMetadata: { scene: 'topics', args: [{}], fields: { topics: [[topic], ['unknown']] } },
  fetchTopicOffsets: { scene: 'topics', args: [topic] },
  fetchTopicOffsetsByTimestamp: { scene: 'topics', args: [topic, 2] },
  describeConfigs: { scene: 'topics', args: [[{ type: 'topic', name: topic }]] },
  incrementalAlterConfigs: {
    scene: 'topics',
    args: [[{ resource: { type: 'topic', name: topic }, set: { 'max.message.bytes': 5_000 } }]],
    fields: { set: [{ unknown: 1 }], remove: [['segment.ms']] },
  },

  describeCluster: { scene: 'stoppedBroker', args: [], options: { includeFencedBrokers: flag } },
  unregisterBroker: { scene: 'stoppedBroker', args: [2] },
  describeMetadataQuorum: { scene: 'topics', args: [], omitted: ['highWatermark', 'logEndOffset'] },
  describeApiVersions: { scene: 'topics', args: [1] },
  describeFeatures: {
    scene: 'topics',
    args: [],
    omitted: ['minLevel', 'maxLevel', 'finalizedLevel'],
    options: { brokerId: [1] },
  },
  updateFeatures: {
    scene: 'topics',
    args: [[{ feature: 'group.version', level: 1 }]],
    fields: { type: ['safe-downgrade'] },
  },
  describeConditions: { scene: 'topics', args: [{ broker: 1 }], fields: { movesOnly: flag } },

  electLeaders: { scene: 'replicas', args: ['preferred', [{ topic: 'reordered', partition: 0 }]] },
  alterPartitionReassignments: {
    scene: 'replicas',
    args: [[{ ...first, replicas: [1, 2] }]],
    fields: { replicas: [null] },
    options: { allowReplicationFactorChange: flag },
  },
  listPartitionReassignments: { scene: 'replicas', args: [[first]] },
  describeLogDirs: { scene: 'topics', args: [[1]] },
  alterReplicaLogDirs: { scene: 'topics', args: async ({ admin }) => [[await directoryMove(admin)]] },
  readReplica: { scene: 'topics', args: [{ ...first, brokerId: 1, offset: 0 }], fields: { maxBytes: [1] } },
  'rebalancer.plan': {
    scene: 'replicas',
    args: [{ kind: 'rebalance' }],
    fields: { topics: [[topic]], include: [[2]], ignoreRacks: flag, skipLeaderless: flag },
  },
  'rebalancer.start': {
    scene: 'replicas',
    args: plan,
    fields: { moves: [outdatedMoves], directoryMoves: [[]], directories: [[]], leaderlessMoves: [[]] },
    options: { throttle: [1e6, Infinity, 0] },
  },
  'rebalancer.moveDirectories': {
    scene: 'replicas',
    args: plan,
    fields: { directoryMoves: [[]], directories: [[]], leaderlessMoves: [[]] },
  },
  'rebalancer.wait': {
    scene: 'replicas',
    args: [],
    options: { onProgress: callback, onError: callback, intervalMs: [10] },
  },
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
  removeMembersFromConsumerGroup: {
    scene: 'groups',
    args: ['busy', [{ groupInstanceId: 'one' }]],
    fields: { memberId: ['unknown'], groupInstanceId: ['unknown'] },
  },
  fetchOffsets: { scene: 'groups', args: [{ groupId: 'idle' }], fields: { topics: [[topic], []] } },
  setOffsets: { scene: 'groups', args: [{ groupId: 'idle', topic, partitions: [{ partition: 0, offset: '2' }] }] },
  resetOffsets: { scene: 'groups', args: [{ groupId: 'idle', topic }], fields: { earliest: flag } },

  describeShareGroups: { scene: 'queue', args: [['jobs']] },
  listShareGroupOffsets: { scene: 'queue', args: ['jobs'], options: { partitions } },
  alterShareGroupOffsets: { scene: 'queue', args: ['jobs', [{ ...first, offset: 1n }]] },
  deleteShareGroupOffsets: { scene: 'queue', args: ['jobs', [topic]] },
  deleteShareGroups: { scene: 'queue', args: [['jobs']] },
  listDeadJobs: {
    scene: 'queue',
    args: ['jobs'],
    always: first,
    options: { ...selection, after: [{ ...first, offset: 0n }], limit: [1, 0], includeRecords: flag },
  },
  retryDeadJobs: { scene: 'queue', args: ['jobs'], always: first, options: selection },
  listBlockedKeys: { scene: 'queue', args: ['jobs'], options: { topic: [topic], limit: [1, 0], includeRecords: flag } },
  listGroupLosses: { scene: 'queue', args: ['jobs'] },
  clearGroupLosses: { scene: 'queue', args: ['jobs'] },

  describeAcls: { scene: 'users', args: [{}], fields: aclFilter },
  createAcls: {
    scene: 'users',
    args: [[{ ...acl, pattern: { type: 'group', name: 'new' } }]],
    fields: { description: ['db: orders'] },
  },
  deleteAcls: { scene: 'users', args: [[{}]], fields: aclFilter },
  describePermissions: {
    scene: 'users',
    args: [{ credentials: { user: 'ada', password: 'secret' }, host: '127.0.0.1', topics: ['other'] }],
  },
  describeUserScramCredentials: { scene: 'users', args: [['ada']] },
  alterUserScramCredentials: {
    scene: 'users',
    args: [[{ ...credential, user: 'bob' }]],
    fields: { password: [null], iterations: [5_000, 1] },
  },
  describeClientQuotas: {
    scene: 'users',
    args: [{}],
    fields: { user: ['ada', null, true], clientId: [true], ip: [true], strict: flag },
  },
  alterClientQuotas: {
    scene: 'users',
    args: [[{ entity: { user: 'ada' }, set: { consumer_byte_rate: 5 } }]],
    fields: { set: [{ unknown: 1 }], remove: [['producer_byte_rate']] },
  },

  listTransactions: {
    scene: 'transaction',
    args: [],
    options: { states: [['Ongoing'], ['Empty']], producerIds: [[999]], durationMs: [1, 1e9], pattern: ['op.*', 'x'] },
  },
  describeTransactions: { scene: 'transaction', args: [['open', 'unknown']] },
  describeProducers: { scene: 'transaction', args: [[first]], options: { brokerId: [1] } },
  abortTransaction: {
    scene: 'transaction',
    args: async ({ admin }) => [{ ...first, ...(await admin.describeTransactions(['open']))[0]! }],
    fields: { coordinatorEpoch: [5] },
  },
  forceTerminateTransaction: { scene: 'transaction', args: ['open'] },

  describeBackup: { scene: 'backup', args: [] },
  enableBackup: {
    scene: 'backup',
    args: [{ retainedPoints: 9 }],
    fields: {
      url: ['s3://second'],
      intervalMs: [3_600_000],
      retainedPoints: [-1],
      excludedTopics: [[topic]],
      objectBytes: [1e6],
    },
    options: { onProgress: callback },
  },
  disableBackup: { scene: 'backup', args: [] },
  requestBackupPoint: { scene: 'backup', args: [] },
  resumeBackup: { scene: 'backup', args: [], options: { force: flag } },
  moveBackup: { scene: 'backup', args: ['s3://second'], options: { onProgress: callback, skipDamaged: flag } },
  holdBackupPoint: { scene: 'backup', args: [2] },
  giveUpBackupPoint: { scene: 'backup', args: [1] },

  listScheduledTopics: { scene: 'schedules', args: [] },
  listScheduled: {
    scene: 'schedules',
    args: [topic],
    options: { id: ['b'], after: [{ cursor: '' }, 'a'], limit: [1, 0] },
  },
  cancelScheduled: { scene: 'schedules', args: [topic, ['a', 'unknown']] },
  sendScheduled: { scene: 'schedules', args: [topic, ['a', 'unknown']] },
  clearScheduledLosses: { scene: 'schedules', args: ['gone'] },
};
