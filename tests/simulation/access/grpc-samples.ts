import { topologyOf } from '../../../services/broker/src/groups/streams/testing/topologies.ts';
import { names, type Sample, type Samples } from './samples.ts';

const { topic, group, offsets, transaction } = names;
const partitions = [{ topic, partition: 0 }];
const producer = { id: 1, epoch: 0 };
const noBytes = new Uint8Array();
const removal = { user: 'absent', mechanism: 1, remove: true, iterations: 0, salt: noBytes, saltedPassword: noBytes };
const pattern = { resourceType: 'topic', resourceName: 'x', patternType: 'literal' };
const acl = { ...pattern, principal: 'User:x', host: '*', operation: 'read', permission: 'allow' };

/** For topics, groups and brokers. */
function ofEachType(request: (resource: object) => object): readonly Sample[] {
  return [
    { request: request({ type: 'topic', name: topic }), type: 'topic' },
    { request: request({ type: 'group', name: group }), type: 'group' },
    { request: request({ type: 'broker', name: '1' }), type: 'cluster' },
  ];
}

/** One or more requests for each call of Naru's gRPC protocol. Omitted fields have their defaults. */
export const grpcSamples: Samples = {
  Metadata: [{ request: { topics: [topic] } }, { request: { allTopics: true }, shows: topic }],
  ListOffsets: [{ request: { partitions: [{ topic, partition: 0, currentLeaderEpoch: -1, timestamp: -1 }] } }],
  InitProducerId: [
    { request: {}, when: ['without a transactional id'] },
    { request: { transactionalId: transaction }, when: ['with a transactional id'] },
  ],
  CreateTopics: [
    {
      request: {
        topics: [{ name: 'new', numPartitions: 1, replicationFactor: 1, assignments: [], configs: {}, topicId: '' }],
        validateOnly: true,
      },
    },
  ],
  DeleteTopics: [{ request: { names: ['absent'] } }],
  CreatePartitions: [{ request: { topics: [{ name: topic, count: 9, assignments: [] }], validateOnly: true } }],
  AlterPartitionReassignments: [{ request: { partitions: [{ topic, partition: 0, target: [], cancel: true }] } }],
  ListPartitionReassignments: [{ request: {} }],
  AlterRebalance: [{ request: { id: 'absent', cancel: true } }],
  EnableBackup: [{ request: {} }],
  DisableBackup: [{ request: {} }],
  RequestBackupPoint: [{ request: {} }],
  ResumeBackup: [{ request: {} }],
  MoveBackup: [{ request: {} }],
  HoldBackupPoint: [{ request: {} }],
  GiveUpBackupPoint: [{ request: {} }],
  DescribeBackup: [{ request: {} }],
  DescribeRebalance: [{ request: {} }],
  ElectLeaders: [{ request: { partitions } }],
  UnregisterBroker: [
    { request: { brokerId: 99 }, when: ['from a client'] },
    { request: { brokerId: 99, toController: true }, when: ['from a broker'] },
  ],
  DescribeConfigs: ofEachType((resource) => ({ resources: [resource] })),
  AlterConfigs: ofEachType((resource) => ({ resources: [{ resource, set: {}, remove: [] }], validateOnly: true })),
  DescribeClientQuotas: [{ request: {} }],
  AlterClientQuotas: [{ request: { alterations: [{ entity: [{ type: 'user', name: 'x' }], operations: [] }] } }],
  DescribePermissions: [{ request: {} }],
  DescribeAcls: [{ request: {} }],
  CreateAcls: [{ request: { acls: [acl] } }],
  DeleteAcls: [{ request: { filters: [{ principal: 'User:nobody' }] } }],
  DeleteRecords: [{ request: { partitions: [{ topic, partition: 0, beforeOffset: 0 }] } }],
  Authenticate: [{ request: {} }],
  AlterUserScramCredentials: [{ request: { alterations: [removal] } }],
  DescribeUserScramCredentials: [{ request: {} }],
  AlterReplicaLogDirs: [{ request: { replicas: [{ topic: 'unknown', partition: 0, path: '/data' }] } }],
  DescribeConditions: [{ request: {} }],
  DescribeLogDirs: [{ request: {} }],
  DescribeProducers: [{ request: { partitions } }],
  ReadReplica: [{ request: { topic, partition: 0 } }],
  EndTransaction: [{ request: { transactionalId: transaction, producer, committed: true } }],
  CommitTransactionOffsets: [
    {
      request: {
        transactionalId: transaction,
        producer,
        commit: {
          groupId: offsets,
          generationId: -1,
          memberId: '',
          groupInstanceId: '',
          offsets: [{ topic, partition: 0, offset: 1, leaderEpoch: -1, metadata: '' }],
        },
      },
    },
  ],
  ListTransactions: [{ request: {}, shows: transaction }],
  DescribeTransactions: [{ request: { transactionalIds: [transaction] } }],
  WriteMarkers: [
    {
      request: {
        markers: [{ topic, partition: 0, producer, committed: false, coordinatorEpoch: 0, raisesEpoch: false }],
      },
    },
  ],
  FindCoordinator: [
    { request: { keyType: 0, keys: [group] }, type: 'group' },
    { request: { keyType: 1, keys: [transaction] }, type: 'transactional-id' },
  ],
  JoinGroup: [{ request: { groupId: offsets, protocolType: 'consumer', sessionTimeoutMs: 10_000 } }],
  SyncGroup: [{ request: { groupId: group, memberId: 'unknown' } }],
  Heartbeat: [{ request: { groupId: group, memberId: 'unknown' } }],
  LeaveGroup: [{ request: { groupId: group, members: [{ memberId: 'unknown', groupInstanceId: '', reason: '' }] } }],
  OffsetCommit: [
    {
      request: {
        groupId: offsets,
        generationId: -1,
        offsets: [{ topic, partition: 0, offset: 1, leaderEpoch: -1, metadata: '' }],
      },
    },
  ],
  OffsetFetch: [
    { request: { groupId: offsets, partitions } },
    { request: { groupId: offsets, allPartitions: true }, shows: topic },
  ],
  ListGroups: [{ request: {}, shows: group }],
  DescribeGroups: [{ request: { groupIds: [group] } }],
  DeleteGroups: [{ request: { groupIds: ['absent'] } }],
  ListGroupLosses: [{ request: { groupId: offsets } }],
  ClearGroupLosses: [{ request: { groupId: offsets } }],
  OffsetDelete: [{ request: { groupId: offsets, partitions: [{ topic, partition: 1 }] } }],
  ShareGroupHeartbeat: [
    { request: { groupId: names.queue, memberId: 'unknown', memberEpoch: 5 } },
    {
      request: { groupId: names.queue, memberId: 'unknown', memberEpoch: 5, subscribedTopics: [topic] },
      when: ['of its subscription'],
    },
  ],
  ShareGroupDescribe: [{ request: { groupIds: [names.queue] }, when: ['of its members'] }],
  DescribeShareGroupOffsets: [
    { request: { groupId: names.queue, topics: [{ topic, topicId: '', partitions: [0] }] } },
    { request: { groupId: names.queue }, shows: topic },
  ],
  AlterShareGroupOffsets: [{ request: { groupId: names.queue, offsets: [{ topic, partition: 0, startOffset: 0 }] } }],
  ListDeadJobs: [{ request: { groupId: names.queue, topic, maxJobs: 1 } }],
  ListBlockedKeys: [{ request: { groupId: names.queue, partitions: [{ topic, partition: 0 }], maxKeys: 1 } }],
  RetryDeadJobs: [{ request: { groupId: names.queue, topic, offsets: [0] } }],
  DeleteShareGroupOffsets: [{ request: { groupId: names.queue, topics: [topic] } }],
  AlterSchedules: [{ request: { topic, sender: 'sample', changes: [{ id: 'absent', sendNow: false }] } }],
  ListSchedules: [{ request: { topic, maxRecords: 1 } }],
  DescribeSchedules: [{ request: {}, shows: topic }],
  ClearScheduleLosses: [{ request: { topic } }],
  StreamsGroupHeartbeat: [
    { request: { groupId: group, memberId: 'unknown', memberEpoch: 5 } },
    {
      request: { groupId: group, memberId: 'unknown', memberEpoch: 5, topology: topologyOf({ sourceTopics: [topic] }) },
      when: ['of its topology'],
    },
  ],
  StreamsGroupDescribe: [{ request: { groupIds: [group] } }],
  ConsumerGroupHeartbeat: [
    { request: { groupId: group, memberId: 'unknown', memberEpoch: 5 } },
    {
      request: { groupId: group, memberId: 'unknown', memberEpoch: 5, subscribedTopics: [topic] },
      when: ['of its subscription'],
    },
  ],
  ConsumerGroupDescribe: [{ request: { groupIds: [group] }, when: ['of its members'] }],
};
