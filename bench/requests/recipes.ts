// What the schemas do not say: the values with which a request reaches the work of its handler.
import { randomUUID } from 'node:crypto';
import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { batchOf } from '../../tests/harness/aged/requests.ts';
import { rejectedRequests } from '../../tests/harness/rejected-requests.ts';
import { counts, type Entry, type Filling, type Kind, type Shape, type Values } from './generator.ts';

/** Sends a request of an API, through gRPC if it has that API, and retries until it has no error. */
export type Call = <Response = Values>(api: string, values?: Values, shape?: Shape) => Promise<Response>;

export interface Recipe {
  /** Tells the recipes of an API apart. */
  readonly label?: string;
  readonly values?: Values;
  /** Selects some lists and fillings instead of all. */
  readonly lists?: readonly string[];
  readonly fillings?: readonly Filling[];
  /** The lower limits of some lists, by their last name. */
  readonly lengths?: Readonly<Record<string, number>>;
  /** The errors that existing items may receive. Any other error means that the request has missed the work. */
  readonly errors?: readonly KafkaErrorName[] | 'any';
  /** The lists that are invalid when they are long, by their last name. Only their validation is measured. */
  readonly invalid?: readonly string[];
  /** Creates what a request needs or uses up, and returns further values. */
  readonly before?: (call: Call) => Promise<unknown>;
}

export const sessionMs = 1_800_000;
const named = (kind: Kind) => (entry: Entry) => entry.name(kind);
const numbered = (prefix: string) => (entry: Entry) => `${prefix}-${entry.i}`;
const fresh = (entry: Entry): string => `new-${entry.serial}-${entry.i}`;
const either = (grpc: unknown, kafka: unknown) => (entry: Entry) => (entry.isKafka ? kafka : grpc);
const position = (entry: Entry): number => entry.i;
const topic = (entry: Entry): string => entry.topic();

/** Gives several keys the same value. */
function all<Value>(keys: string, value: Value): Record<string, Value> {
  return Object.fromEntries(keys.split(' ').map((key) => [key, value]));
}

export const commonValues: Values = {
  ...all('topic name topicName resourceName topics[] names[] excludedTopics[] sourceTopics[]', topic),
  ...all('subscribedTopics[] subscribedTopicNames[]', topic),
  ...all('partition index partitionIndex partitions[] partitionIndexes[]', (entry: Entry) => entry.number('partition')),
  ...all('groupId groupIds[] groups[] groupsNames[] keys[] coordinatorKeys[]', named('group')),
  ...all('transactionalId transactionalIds[]', named('transactional')),
  ...all('brokerIds[] replicas[] target[] from[] to[] drain[] include[]', (entry: Entry) => entry.i + 1),
  ...all('offsets[] producerIds[] producerIdFilters[]', position),
  ...all('states[] statesFilter[] stateFilters[]', (entry: Entry) => (entry.i === 20_000 ? 'Empty' : `s${entry.i}`)),
  ...all('types[] typesFilter[] configurationKeys[] remove[]', numbered('key')),
  ...all('states statesFilter stateFilters types typesFilter producerIds producerIdFilters', null),
  ...all('forgotten forgottenTopics configurationKeys assignments', null),
  ...all('currentLeaderEpoch lastFetchedEpoch generationId replicaId', -1),
  ...all('maxBytes partitionMaxBytes', 50_000_000),
  ...all('maxRecords batchSize responsePartitionLimit', 1_000_000),
  ...all('includeAuthorizedOperations includeTopicAuthorizedOperations includeSynonyms wantData', true),
  ...all('timeoutMs transactionTimeoutMs rebalanceTimeoutMs', 300_000),
  topicId: (entry: Entry) => entry.topicId(),
};

const acl: Values = {
  ...all('resourceType resourceTypeFilter', either('topic', 2)),
  ...all('resourceName resourceNameFilter', named('resource')),
  ...all('patternType resourcePatternType patternTypeFilter', either('literal', 3)),
  ...all('principal principalFilter', 'User:passing'),
  ...all('host hostFilter', '*'),
  ...all('permission permissionType', either('allow', 3)),
  operation: either('read', 3),
};
const anyResource = all('resourceName resourceNameFilter', null);
const eachPrincipal = all('principal principalFilter', numbered('User:passing'));
const prefixed = all('patternType resourcePatternType', either('prefixed', 4));
const createAcls = (values: Values) => (call: Call) => call('CreateAcls', values, { list: 'acls' });
const deleteAcls = (values: Values) => (call: Call) => call('DeleteAcls', { ...anyResource, ...values });
const once = { fillings: ['existing'] } as const;

const quota: Values = {
  ...all('type entityType', 'user'),
  ...all('name entityName', (entry: Entry) => entry.name('user', entry.outer)),
  key: 'producer_byte_rate',
  value: (entry: Entry) => entry.serial,
};

const credential: Values = {
  ...all('user name users[]', named('user')),
  ...all('salt saltedPassword', (entry: Entry) => Buffer.alloc(32, entry.serial)),
  mechanism: 1,
  iterations: 4_096,
};

type Recipes = Readonly<Record<string, Recipe | readonly Recipe[]>>;

const security: Recipes = {
  DescribeAcls: { values: { ...acl, ...anyResource, ...all('principal principalFilter', null) } },
  CreateAcls: [
    { values: acl, before: deleteAcls({}) },
    { ...once, label: 'prefixes', values: { ...acl, ...prefixed }, before: deleteAcls({ patternType: null }) },
    {
      ...once,
      label: 'one resource',
      values: { ...acl, ...eachPrincipal, resourceName: 'shared' },
      lengths: all('acls creations', 10_000),
      before: deleteAcls({ resourceName: 'shared', principal: null }),
    },
  ],
  DeleteAcls: [
    { values: acl, before: createAcls({}) },
    {
      ...once,
      label: 'one filter',
      values: { ...acl, ...anyResource },
      lengths: { filters: 1 },
      before: createAcls({}),
    },
    {
      ...once,
      label: 'principals',
      values: { ...acl, ...anyResource, ...eachPrincipal },
      before: createAcls(eachPrincipal),
    },
    {
      ...once,
      label: 'matches',
      values: { ...acl, ...all('patternType patternTypeFilter', either('match', 2)) },
      before: createAcls(prefixed),
    },
  ],
  DescribeClientQuotas: { values: { ...quota, match: either(0, 'user-0') }, invalid: ['filters', 'components'] },
  AlterClientQuotas: {
    values: quota,
    lengths: all('alterations entries', 1_000),
    invalid: ['entity', 'operations', 'ops'],
  },
  DescribeUserScramCredentials: { values: credential },
  AlterUserScramCredentials: [
    {
      values: { ...credential, deletions: null },
      lists: ['alterations', 'upsertions'],
      fillings: ['existing', 'repeated'],
      // Each user is committed separately, which can outlast the timeout on a busy machine.
      errors: ['REQUEST_TIMED_OUT'],
    },
    {
      label: 'absent credentials',
      values: { ...credential, upsertions: null, remove: true, mechanism: 2 },
      lists: ['alterations', 'deletions'],
      errors: ['RESOURCE_NOT_FOUND'],
    },
  ],
};

const ofTopics: Values = all('type resourceType', either('topic', 2));
const ofGroups: Values = {
  ...all('type resourceType', either('group', 32)),
  ...all('name resourceName', named('group')),
};

function setting(name: string, base: number): Values {
  const value = (entry: Entry): string => String(base + entry.serial);
  return {
    ...all('resources.configs.name topics.configs.name', (entry: Entry) => (entry.i > 0 ? `key-${entry.i}` : name)),
    ...all('remove listEdits', null),
    set: (entry: Entry) => ({ [name]: value(entry) }),
    value,
  };
}

const retention = setting('retention.ms', 1e9);
const alterConfigs: readonly Recipe[] = [
  { values: { ...ofTopics, ...retention, validateOnly: true }, invalid: ['configs', 'set', 'remove'] },
  { ...once, label: 'applied', values: { ...ofTopics, ...retention }, lists: ['resources'] },
  {
    ...once,
    label: 'groups',
    values: { ...ofGroups, ...setting('consumer.session.timeout.ms', 50_000), validateOnly: true },
    lists: ['resources'],
  },
];

const newTopics: Values = { ...retention, name: fresh, topicId: null, numPartitions: 2, replicationFactor: 1 };
const assigned: Values = { numPartitions: -1, replicationFactor: -1, partitionIndex: position };
const doomed = { ...all('name names[] topicNames[]', numbered('doomed')), topicId: null, expected: null };
const real = { ...once, lists: ['topics', 'names'] };
const sizes = [
  { label: 'many topics', lengths: all('topics names', 500), numPartitions: 1 },
  { label: 'one topic', lengths: all('topics names', 1), numPartitions: counts.partition },
];

const topics: Recipes = {
  Produce: { values: { acks: 1, transactionalId: null, records: batchOf(['value']) } },
  Metadata: [
    { values: { allowAutoTopicCreation: false } },
    { label: 'all topics', values: { allTopics: true }, lists: ['*'] },
  ],
  ListOffsets: [{ values: { timestamp: -1 } }, { label: 'by time', values: { timestamp: 1 } }],
  DeleteRecords: { values: all('offset beforeOffset', -1) },
  DescribeTopicPartitions: { values: { cursor: null } },
  DescribeConfigs: [
    { values: { ...ofTopics, includeDocumentation: true } },
    // The settings of all groups would exceed the largest response that the client accepts.
    { ...once, label: 'groups', values: ofGroups, lists: ['resources'], lengths: { resources: 20_000 } },
  ],
  ListConfigResources: { values: { 'resourceTypes[]': (entry: Entry) => (entry.i % 2 ? 32 : 2) } },
  ...all('AlterConfigs IncrementalAlterConfigs', alterConfigs),
  AlterReplicaLogDirs: {
    async before(call) {
      const { directories } = await call<broker.DescribeLogDirsResponse>('DescribeLogDirs');
      return { path: directories[0]?.path };
    },
    invalid: ['dirs'],
  },
  ElectLeaders: [
    { errors: ['ELECTION_NOT_NEEDED'] },
    { label: 'all partitions', values: { allPartitions: true }, lists: ['*'] },
  ],
  AlterPartitionReassignments: { invalid: ['target', 'replicas'] },
  AlterRebalance: {
    values: { id: fresh, throttle: 1e9, validateOnly: true, drain: null, include: null },
    invalid: ['from', 'to', 'drain', 'include'],
  },
  CreatePartitions: [
    {
      values: { count: (entry: Entry) => (entry.i > 0 ? 2 : counts.partition + 1), validateOnly: true },
      lengths: { topics: 10_000 },
      invalid: ['assignments', 'brokerIds'],
    },
  ],
  CreateTopics: [
    {
      values: { ...newTopics, validateOnly: true },
      lists: ['topics', 'topics.configs'],
      lengths: { topics: 10_000 },
      invalid: ['configs'],
    },
    {
      label: 'assigned',
      values: { ...newTopics, ...assigned, validateOnly: true },
      lists: ['topics.assignments', 'topics.assignments.brokerIds'],
      lengths: { assignments: 20_000 },
      invalid: ['brokerIds'],
    },
    ...sizes.map(({ numPartitions, ...size }) => ({ ...real, ...size, values: { ...newTopics, numPartitions } })),
  ],
  DeleteTopics: [
    {
      values: doomed,
      lengths: all('topics names topicNames', 10_000),
      errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_ID'],
    },
    ...sizes.map(({ numPartitions, ...size }) => ({
      ...real,
      ...size,
      values: doomed,
      before: async (call: Call) => {
        const shape = { list: 'topics', lengthMax: size.lengths.topics };
        await call('CreateTopics', { ...doomed, numPartitions, validateOnly: false }, shape);
      },
    })),
  ],
};

const inGroups = (kind: Kind): Values => all('groupId groupIds[]', named(kind));
const joining = (kind: Kind): Values => ({ ...inGroups(kind), memberId: fresh, owned: null, topicPartitions: [] });
const subscriptions = all('subscribedTopics subscribedTopicNames', 10_000);

/** Forms a classic group, and returns the values of its leader. */
async function formGroup(call: Call): Promise<Values> {
  const groupId = `classic-${randomUUID()}`;
  const join = (_: unknown, i: number) =>
    call('JoinGroup', { groupId, groupInstanceId: `member-${i}`, metadata: null });
  const [{ memberId = '', generationId = 0 } = {}] = await Promise.all(Array.from({ length: counts.member }, join));
  return { groupId, memberId, generationId };
}

const streamsMember: Values = {
  ...joining('streams'),
  ...all('sourceTopicRegex stateChangelogTopics repartitionSinkTopics repartitionSourceTopics', null),
  ...all('copartitionGroups topicConfigs userEndpoint', null),
  ...all('activeTasks standbyTasks warmupTasks', []),
  ...all('repartitionSinkTopics[] key', numbered('key')),
  ...all('topology.subtopologies.copartitionGroups.sourceTopics[] repartitionSourceTopics[] sourceTopicRegex[]', 0),
  'topology.subtopologies.sourceTopicRegex[]': topic,
  'sourceTopics[]': (entry: Entry) => entry.name('topic', entry.number('topic') || entry.outer),
  owned: { activeTasks: [], standbyTasks: [], warmupTasks: [] },
  subtopologyId: numbered('subtopology'),
  name: (entry: Entry) => entry.name('topic', entry.number('topic') + 1),
  groupId: fresh,
  processId: fresh,
};

const groups: Recipes = {
  OffsetFetch: [{}, { label: 'all offsets', values: { allPartitions: true, topics: null }, lists: ['*', 'groups'] }],
  JoinGroup: {
    values: {
      groupId: fresh,
      groupInstanceId: 'member-0',
      protocolType: 'consumer',
      sessionTimeoutMs: sessionMs,
      metadata: Buffer.alloc(10_000),
    },
    lengths: { protocols: 100 },
  },
  SyncGroup: {
    values: { 'assignments.memberId': named('member'), protocolType: 'consumer', protocolName: 'topic-0' },
    before: formGroup,
  },
  Heartbeat: { before: formGroup },
  LeaveGroup: { values: { 'members.memberId': '', groupInstanceId: named('member') }, before: formGroup },
  ConsumerGroupHeartbeat: {
    values: joining('consumers'),
    lengths: subscriptions,
    invalid: ['owned', 'topicPartitions', 'partitions'],
  },
  ConsumerGroupDescribe: { values: inGroups('consumers') },
  StreamsGroupHeartbeat: {
    values: streamsMember,
    fillings: ['existing', 'repeated'],
    lengths: { subtopologies: 1_000, copartitionGroups: 100, clientTags: 100 },
    invalid: ['activeTasks', 'standbyTasks', 'warmupTasks', 'partitions', 'sourceTopicRegex'],
    errors: ['STREAMS_INVALID_TOPOLOGY'],
  },
  StreamsGroupDescribe: { values: inGroups('streams') },
  OffsetDelete: {
    values: { groupId: 'passing' },
    async before(call) {
      await call('OffsetCommit', { groupId: 'passing' }, { list: 'offsets' });
    },
  },
};

const acknowledgements: Values = {
  ...inGroups('queue'),
  ...all('firstOffset lastOffset baseOffset', position),
  ...all('type acknowledgeTypes[] requestId', 1),
  ...all('acknowledgements batches held', null),
  memberId: 'member-0',
};
const notAcquired = { errors: ['INVALID_RECORD_STATE'], invalid: ['acknowledgeTypes'] } as const;
const schedule: Values = { sender: fresh, id: named('schedule'), partition: 0, delayMs: 1e9, headers: null };

const queues: Recipes = {
  ShareGroupHeartbeat: { values: joining('queue'), lengths: subscriptions },
  ...all('ShareGroupDescribe DescribeShareGroupOffsets', { values: inGroups('queue') }),
  ShareFetch: { values: acknowledgements, ...notAcquired },
  ShareAcknowledge: { values: acknowledgements, ...notAcquired },
  ...all('ListDeadJobs RetryDeadJobs', {
    values: { groupId: 'idle-queue', maxJobs: 2_000 },
    async before(call: Call) {
      for (const api of ['AlterShareGroupOffsets', 'RetryDeadJobs']) await call(api);
    },
    lengths: { offsets: 2_000 },
  }),
  ListBlockedKeys: { values: { groupId: 'queue', maxKeys: 100 } },
  AlterShareGroupOffsets: { values: { groupId: 'idle-queue' } },
  DeleteShareGroupOffsets: {
    values: { groupId: 'idle-queue' },
    async before(call) {
      await call('AlterShareGroupOffsets', { topic: named('topic'), partition: 0 }, { list: 'offsets' });
    },
  },
  ListSchedules: { values: { maxRecords: 1_000 } },
  AlterSchedules: { values: { ...schedule, recurrence: null }, lengths: { changes: 1_000 } },
};

async function initProducer(call: Call): Promise<Values> {
  const { producerId = 0, producerEpoch = 0 } = await call('InitProducerId');
  return { producerId, producerEpoch, producer: { id: producerId, epoch: producerEpoch } };
}

const transactions: Recipes = {
  WriteTxnMarkers: { values: { producerId: position } },
  InitProducerId: { values: { current: null } },
  ...all('AddOffsetsToTxn TxnOffsetCommit CommitTransactionOffsets', { before: initProducer }),
  AddPartitionsToTxn: { before: initProducer, invalid: ['transactions'] },
  ...all('EndTxn EndTransaction', {
    values: { committed: true },
    async before(call: Call) {
      const producer = await initProducer(call);
      await call('AddPartitionsToTxn', producer, { list: 'transactions.topics.partitions' });
      return producer;
    },
  }),
};

/** These only receive an error here. They concern a login, a disabled feature, or a single znode. */
const refused = [
  ...Object.keys(rejectedRequests),
  'Authenticate DescribePermissions SaslHandshake SaslAuthenticate UpdateFeatures DescribeQuorum UnregisterBroker',
  'EnableBackup DisableBackup RequestBackupPoint ResumeBackup MoveBackup HoldBackupPoint GiveUpBackupPoint',
].join(' ');

/** In the order of their runs, after the APIs that need no recipe. */
export const recipes: Recipes = {
  ...all<Recipe>(refused, { errors: 'any', fillings: ['padded'], values: all('stores[] successors[]', topic) }),
  ApiVersions: { values: all('clientSoftwareName clientSoftwareVersion', 'a') },
  ...security,
  ...transactions,
  ...groups,
  ...queues,
  ...topics,
  // The first request deletes the groups of the state.
  DeleteGroups: { errors: ['GROUP_ID_NOT_FOUND'] },
};

export function recipesOf(api: string): readonly Recipe[] {
  return [recipes[api] ?? {}].flat();
}
