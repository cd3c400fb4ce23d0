// What the survey asks of each API. The values that are not given here are those of ../requests/recipes.ts.
import type { KafkaErrorName } from '@naru/kafka-protocol';
import { batchOf } from '../../tests/harness/aged/requests.ts';
import { range } from '../../tests/harness/expensive-requests.ts';
import type { Entry, Values } from '../requests/generator.ts';
import type { ApiClient, Length } from './api-client.ts';

type Call = ApiClient['call'];

export interface ApiCase {
  readonly label?: string;
  /** What the size counts, the last name of its list in both protocols, and the sizes. */
  readonly input?: readonly [name: string, list: RegExp, sizes: readonly number[]];
  readonly values?: Values;
  /** The errors that are the expected response. With `any`, the API is refused here, and only that is timed. */
  readonly errors?: readonly KafkaErrorName[] | 'any';
  /** Creates what one request uses up, and returns further values. */
  readonly prepare?: (call: Call, size: number) => Promise<Values | undefined>;
}

/** The first topic has `partitionsMax` partitions. The state has `itemsMax` of everything else. */
export const partitionsMax = 300;
export const itemsMax = 100;

export const partitionList = /^(partitions|partitionIndexes|offsets|replicas|added)$/;
const partitions = ['partitions', partitionList, [1, 30, partitionsMax]] as const;
const items = (name: string, list = /./) => [name, list, [1, 10, itemsMax]] as const;
/** For requests that change the metadata or the disks for each item. */
const few = (name: string, list = /./) => [name, list, [1, 3, 30]] as const;
const all = (names: string, one: ApiCase): Record<string, ApiCase> =>
  Object.fromEntries(names.split(' ').map((name) => [name, one]));

let serial = 0;
const unique = (): string => `passing-${++serial}`;
const numbered = (prefix: string) => (entry: Entry) => `${prefix}-${entry.i}`;
const inPartitions = (size: number): Length => [partitionList, size];

async function formGroup(call: Call): Promise<Values> {
  const groupId = unique();
  const { memberId = '', generationId = 0 } = await call('JoinGroup', { groupId, metadata: null });
  return { groupId, memberId, generationId, groupInstanceId: 'member-0', 'assignments.memberId': memberId };
}

async function initProducer(call: Call): Promise<Values> {
  const transactionalId = unique();
  const { producerId = 0, producerEpoch = 0 } = await call('InitProducerId', { transactionalId });
  return { transactionalId, producerId, producerEpoch, producer: { id: producerId, epoch: producerEpoch } };
}

async function createTopic(call: Call, numPartitions: number): Promise<Values> {
  const name = unique();
  await call('CreateTopics', { name, numPartitions, replicationFactor: 3, validateOnly: false }, [/^topics$/, 1]);
  return { name, 'names[]': name, 'topicNames[]': name };
}

const acls = (): Values => {
  const resourceName = numbered(unique());
  return { resourceName, resourceNameFilter: resourceName };
};
const subscription = items('topics', /^subscribedTopic/);
const settings: ApiCase = { input: items('topics'), values: { validateOnly: false } };
const queue = { groupId: 'queue-0' };
const shareSession = { ...queue, shareSessionEpoch: 0, maxWaitMs: 0, maxRecords: 500, batchSize: 500 };

interface Acquired {
  readonly partitionIndex: number;
  readonly acquiredRecords: readonly { readonly firstOffset: number; readonly lastOffset: number }[];
}

/** Acquires a new job in each partition, and returns the values that accept them. */
async function acquireJobs(call: Call, size: number): Promise<Values> {
  const acquired = new Map<number, object[]>();
  for (let shareSessionEpoch = 0; shareSessionEpoch < 1_000; shareSessionEpoch++) {
    // A share partition begins at the end of its log when it is first fetched.
    if (shareSessionEpoch % 10 === 0) await call('Produce', { acks: -1 }, inPartitions(size));
    const values = { ...shareSession, shareSessionEpoch, maxWaitMs: 20, maxRecords: 100_000 };
    const { responses } = await call<{ responses: { partitions: Acquired[] }[] }>(
      'ShareFetch',
      values,
      inPartitions(size),
    );
    for (const { partitionIndex, acquiredRecords } of responses[0]?.partitions ?? []) {
      const batches = acquiredRecords.map((one) => ({ ...one, acknowledgeTypes: [1] }));
      if (batches.length > 0) acquired.set(partitionIndex, [...(acquired.get(partitionIndex) ?? []), ...batches]);
    }
    if (acquired.size < size) continue;
    const partitions = Array.from(acquired, ([partitionIndex, batches]) => ({ partitionIndex, batches }));
    return { ...queue, shareSessionEpoch: shareSessionEpoch + 1, partitions };
  }
  throw new Error('the partitions have no jobs');
}

const reads: Record<string, ApiCase | ApiCase[]> = {
  ...all('ApiVersions DescribeCluster ListGroups ListTransactions DescribeAcls DescribeClientQuotas', {}),
  ...all('ListConfigResources DescribeConditions DescribeRebalance DescribeSchedules ListSchedules', {}),
  ...all('DescribeBackup ListGroupLosses ClearGroupLosses ClearScheduleLosses', {}),
  ...all('Metadata DescribeTopicPartitions DescribePermissions', { input: items('topics') }),
  ...all('DescribeLogDirs DescribeProducers ListPartitionReassignments', { input: partitions }),
  ...all('DescribeGroups ConsumerGroupDescribe ShareGroupDescribe StreamsGroupDescribe', { input: items('groups') }),
  DescribeConfigs: { input: items('topics'), values: { includeDocumentation: false, includeSynonyms: false } },
  DescribeQuorum: { values: { topicName: '__cluster_metadata' } },
  DescribeTransactions: { input: items('transactional ids') },
  DescribeUserScramCredentials: { input: items('users') },
  DescribeShareGroupOffsets: { input: partitions, values: { groupId: 'idle-queue' } },
  FindCoordinator: { input: items('groups') },
  OffsetFetch: [{ input: partitions }, { label: 'groups', input: items('groups', /^groups$/) }],
  OffsetForLeaderEpoch: { input: partitions, values: { leaderEpoch: 0 } },
  ListOffsets: [
    { label: 'latest', input: partitions },
    { label: 'earliest', input: partitions, values: { timestamp: -2 } },
    { label: 'by time', input: partitions, values: { timestamp: 1 } },
  ],
  Fetch: { input: partitions, values: { sessionEpoch: -1, replicaEpoch: -1, logStartOffset: -1 } },
  ReadReplica: { values: { maxBytes: 16_384 } },
  ElectLeaders: { input: partitions, errors: ['ELECTION_NOT_NEEDED'] },
};

const groups: Record<string, ApiCase> = {
  OffsetCommit: { input: partitions },
  OffsetDelete: {
    input: partitions,
    prepare: (call, size) => call('OffsetCommit', { groupId: 'passing' }, inPartitions(size)).then(() => ({})),
  },
  DeleteGroups: {
    input: few('groups'),
    async prepare(call, size) {
      const name = unique();
      for (const i of range(size)) await call('OffsetCommit', { groupId: `${name}-${i}` });
      return { 'groupIds[]': numbered(name), 'groupsNames[]': numbered(name) };
    },
  },
  JoinGroup: { values: { metadata: null } },
  SyncGroup: { prepare: formGroup },
  LeaveGroup: { prepare: async (call) => ({ ...(await formGroup(call)), 'members.memberId': '' }) },
  Heartbeat: {
    async prepare(call) {
      const member = await formGroup(call);
      await call('SyncGroup', member);
      return member;
    },
  },
  ...all('ConsumerGroupHeartbeat ShareGroupHeartbeat', {
    input: subscription,
    prepare: async () => ({ groupId: unique() }),
  }),
  StreamsGroupHeartbeat: { input: items('subtopologies', /^subtopologies$/) },
};

const queues: Record<string, ApiCase> = {
  ShareFetch: { input: partitions, values: shareSession },
  ShareAcknowledge: { input: ['partitions', /^$/, partitions[2]], prepare: acquireJobs },
  ...all('ListDeadJobs RetryDeadJobs', {}),
  ListBlockedKeys: { input: partitions },
  AlterShareGroupOffsets: { input: partitions },
  DeleteShareGroupOffsets: {
    values: { groupId: 'passing-queue' },
    prepare: (call) => call('AlterShareGroupOffsets', { groupId: 'passing-queue' }).then(() => ({})),
  },
  AlterSchedules: { input: items('records') },
};

const transactions: Record<string, ApiCase> = {
  InitProducerId: { prepare: async () => ({ transactionalId: unique() }) },
  AddOffsetsToTxn: { prepare: initProducer },
  AddPartitionsToTxn: { input: partitions, prepare: initProducer },
  ...all('TxnOffsetCommit CommitTransactionOffsets', {
    input: partitions,
    async prepare(call) {
      const producer = { ...(await initProducer(call)), groupId: unique() };
      await call('AddOffsetsToTxn', producer);
      return producer;
    },
  }),
  ...all('EndTxn EndTransaction', {
    async prepare(call) {
      const producer = await initProducer(call);
      await call('AddPartitionsToTxn', producer, inPartitions(1));
      return producer;
    },
  }),
  ...all('WriteTxnMarkers WriteMarkers', { input: partitions, values: { producerId: 1e9 } }),
};

const changes: Record<string, ApiCase> = {
  Produce: { input: partitions, values: { acks: -1, records: () => batchOf(['value']) } },
  DeleteRecords: {
    input: partitions,
    prepare: (call, size) => call('Produce', { acks: -1 }, inPartitions(size)).then(() => ({})),
  },
  CreateAcls: { input: items('ACLs'), prepare: async () => acls() },
  DeleteAcls: {
    input: items('ACLs'),
    async prepare(call, size) {
      const values = acls();
      await call('CreateAcls', values, [/./, size]);
      return values;
    },
  },
  AlterClientQuotas: { input: items('users') },
  AlterUserScramCredentials: { input: items('users', /^(alterations|upsertions)$/) },
  ...all('AlterConfigs IncrementalAlterConfigs', settings),
  AlterReplicaLogDirs: {
    input: partitions,
    async prepare(call) {
      const { results } = await call<{ results: { logDir: string }[] }>('DescribeLogDirs');
      return { path: results[0]?.logDir ?? '' };
    },
  },
  AlterPartitionReassignments: {
    input: partitions,
    // Another order of the followers changes the metadata, and copies nothing.
    async prepare() {
      const replicas = ++serial % 2 === 0 ? [1, 2, 3] : [1, 3, 2];
      return { replicas, target: replicas };
    },
  },
  AlterRebalance: {},
  CreateTopics: { input: few('topics'), values: { numPartitions: 1, replicationFactor: 3, validateOnly: false } },
  CreatePartitions: {
    input: ['partitions', /^$/, [1, 3, 30]],
    prepare: async (call, size) => ({ ...(await createTopic(call, 1)), count: 1 + size, validateOnly: false }),
  },
  DeleteTopics: { input: ['partitions', /^$/, [1, 3, 30]], prepare: createTopic },
};

/** In the order of their runs, so that the state which the changes leave behind does not reach the reads. */
export const apiCases: Readonly<Record<string, ApiCase | ApiCase[]>> = {
  ...reads,
  ...groups,
  ...queues,
  ...transactions,
  ...changes,
};
