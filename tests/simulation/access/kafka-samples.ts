import { apis } from '@naru/kafka-protocol';
import { topologyOf } from '../../../services/broker/src/groups/streams/testing/topologies.ts';
import { rejectedRequests } from '../../harness/rejected-requests.ts';
import { names, type Sample, type Samples } from './samples.ts';

const { topic, group, offsets, transaction } = names;
const ofTransaction = { transactionalId: transaction, producerId: 1, producerEpoch: 0 };
const partition = 0;
const addition = { ...ofTransaction, topics: [{ name: topic, partitions: [partition] }] };
const abortMarker = {
  producerId: 1,
  producerEpoch: 0,
  transactionResult: false,
  topics: [{ name: topic, partitionIndexes: [partition] }],
  coordinatorEpoch: 0,
};

const anyAcl = { resourceTypeFilter: 1, resourceNameFilter: null, principalFilter: null, hostFilter: null };
const aclFilter = { ...anyAcl, operation: 1, permissionType: 1 };
const acl = { resourceType: 2, resourceName: 'x', principal: 'User:x', host: '*', operation: 3, permissionType: 3 };
const unlimited = {
  entity: [{ entityType: 'user', entityName: 'x' }],
  ops: [{ key: 'request_percentage', remove: true }],
};

/** For topics, groups and brokers. */
function ofEachType(request: (resource: object) => object): readonly Sample[] {
  return [
    { request: request({ resourceType: 2, resourceName: topic }), type: 'topic' },
    { request: request({ resourceType: 32, resourceName: group }), type: 'group' },
    { request: request({ resourceType: 4, resourceName: '1' }), type: 'cluster' },
  ];
}

const deadLetterSetting = { name: 'errors.deadletterqueue.topic.name', configOperation: 0, value: topic };
const alterSamples: readonly Sample[] = [
  ...ofEachType((resource) => ({ resources: [{ ...resource, configs: [] }], validateOnly: true })),
  {
    request: {
      resources: [{ resourceType: 32, resourceName: group, configs: [deadLetterSetting] }],
      validateOnly: true,
    },
    type: 'group',
    when: ["for a group's dead-letter topic"],
  },
];

const groupSamples: Samples = {
  FindCoordinator: [
    { request: { keyType: 0, coordinatorKeys: [group] }, type: 'group' },
    { request: { keyType: 1, coordinatorKeys: [transaction] }, type: 'transactional-id' },
  ],
  JoinGroup: [
    {
      request: {
        groupId: offsets,
        sessionTimeoutMs: 10_000,
        memberId: '',
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
      },
    },
  ],
  Heartbeat: [{ request: { groupId: group, generationId: 1, memberId: 'unknown' } }],
  LeaveGroup: [{ request: { groupId: group, members: [{ memberId: 'unknown' }] } }],
  SyncGroup: [{ request: { groupId: group, generationId: 1, memberId: 'unknown', assignments: [] } }],
  DescribeGroups: [{ request: { groups: [group] } }],
  ListGroups: [{ request: {}, shows: group }],
  DeleteGroups: [{ request: { groupsNames: ['absent'] } }],
  OffsetDelete: [{ request: { groupId: offsets, topics: [{ name: topic, partitions: [{ partitionIndex: 1 }] }] } }],
  ShareGroupHeartbeat: [
    { request: { groupId: names.queue, memberId: 'unknown', memberEpoch: 5 } },
    {
      request: { groupId: names.queue, memberId: 'unknown', memberEpoch: 5, subscribedTopicNames: [topic] },
      when: ['of its subscription'],
    },
  ],
  ShareGroupDescribe: [{ request: { groupIds: [names.queue] }, when: ['of its members'] }],
  DescribeShareGroupOffsets: [
    { request: { groups: [{ groupId: names.queue, topics: [{ name: topic, partitions: [0] }] }] } },
    { request: { groups: [{ groupId: names.queue }] }, shows: topic },
  ],
  AlterShareGroupOffsets: [
    {
      request: { groupId: names.queue, topics: [{ name: topic, partitions: [{ partitionIndex: 0, startOffset: 0 }] }] },
    },
  ],
  DeleteShareGroupOffsets: [{ request: { groupId: names.queue, topics: [{ name: topic }] } }],
  StreamsGroupHeartbeat: [
    { request: { groupId: group, memberId: 'unknown', memberEpoch: 5 } },
    {
      request: { groupId: group, memberId: 'unknown', memberEpoch: 5, topology: topologyOf({ sourceTopics: [topic] }) },
      when: ['of its topology'],
    },
  ],
  StreamsGroupDescribe: [{ request: { groupIds: [group], includeAuthorizedOperations: false } }],
  ConsumerGroupHeartbeat: [
    { request: { groupId: group, memberId: 'unknown', memberEpoch: 5 } },
    {
      request: { groupId: group, memberId: 'unknown', memberEpoch: 5, subscribedTopicNames: [topic] },
      when: ['of its subscription'],
    },
  ],
  ConsumerGroupDescribe: [
    { request: { groupIds: [group], includeAuthorizedOperations: false }, when: ['of its members'] },
  ],
};

const topicSamples: Samples = {
  CreateTopics: [
    // Later versions also report whether the settings may be described.
    { request: { topics: [{ name: 'new', numPartitions: 1, replicationFactor: 1 }], validateOnly: true }, version: 4 },
  ],
  // This topic exists, but no permission lets a client delete it.
  DeleteTopics: [{ request: { topics: [{ name: '__consumer_offsets' }], timeoutMs: 100 } }],
  DeleteRecords: [
    {
      request: { topics: [{ name: topic, partitions: [{ partitionIndex: partition, offset: 0 }] }], timeoutMs: 100 },
    },
  ],
  InitProducerId: [
    { request: { transactionalId: null, transactionTimeoutMs: 1 }, when: ['without a transactional id'] },
    { request: { transactionalId: transaction, transactionTimeoutMs: 1 }, when: ['with a transactional id'] },
  ],
  AddPartitionsToTxn: [
    { request: addition, version: 3, when: ['in versions 0 to 3'] },
    { request: { transactions: [addition] }, when: ['from version 4'] },
  ],
  AddOffsetsToTxn: [{ request: { ...ofTransaction, groupId: group } }],
  EndTxn: [{ request: { ...ofTransaction, committed: true } }],
  OffsetForLeaderEpoch: [{ request: { topics: [{ topic, partitions: [{ partition, leaderEpoch: 0 }] }] } }],
  WriteTxnMarkers: [{ request: { markers: [abortMarker] } }],
  ListTransactions: [{ request: { stateFilters: [], producerIdFilters: [] }, shows: transaction }],
  DescribeConfigs: ofEachType((resource) => ({ resources: [resource] })),
  AlterConfigs: alterSamples,
  IncrementalAlterConfigs: alterSamples,
  CreatePartitions: [{ request: { topics: [{ name: topic, count: 9 }], timeoutMs: 100, validateOnly: true } }],
  DescribeProducers: [{ request: { topics: [{ name: topic, partitionIndexes: [partition] }] } }],
  DescribeTransactions: [{ request: { transactionalIds: [transaction] } }],
  DescribeTopicPartitions: [{ request: { topics: [{ name: topic }] } }, { request: { topics: [] }, shows: topic }],
};

const clusterSamples: Samples = {
  SaslHandshake: [{ request: { mechanism: 'PLAIN' } }],
  ApiVersions: [{ request: { clientSoftwareName: 'n', clientSoftwareVersion: '1' } }],
  DescribeAcls: [{ request: aclFilter }],
  CreateAcls: [{ request: { creations: [acl] } }],
  DeleteAcls: [{ request: { filters: [{ ...aclFilter, principalFilter: 'User:nobody' }] } }],
  DescribeClientQuotas: [{ request: { components: [], strict: false } }],
  AlterClientQuotas: [{ request: { entries: [unlimited], validateOnly: true } }],
  SaslAuthenticate: [{ request: { authBytes: Buffer.alloc(0) } }],
  AlterUserScramCredentials: [{ request: { deletions: [{ name: 'absent', mechanism: 1 }], upsertions: [] } }],
  DescribeUserScramCredentials: [{ request: { users: null } }],
  AlterReplicaLogDirs: [
    { request: { dirs: [{ path: '/other', topics: [{ name: topic, partitions: [partition] }] }] } },
  ],
  DescribeLogDirs: [{ request: { topics: null } }],
  ...Object.fromEntries(Object.entries(rejectedRequests).map(([name, request]) => [name, [{ request }]])),
  ElectLeaders: [{ request: { topicPartitions: [{ topic, partitions: [partition] }] } }],
  AlterPartitionReassignments: [
    { request: { topics: [{ name: topic, partitions: [{ partitionIndex: partition, replicas: null }] }] } },
  ],
  ListPartitionReassignments: [{ request: { topics: null } }],
  DescribeQuorum: [{ request: { topics: [] } }],
  UpdateFeatures: [{ request: { featureUpdates: [] } }],
  DescribeCluster: [{ request: {} }],
  UnregisterBroker: [{ request: { brokerId: 99 }, when: ['from a client'] }],
  ListConfigResources: [{ request: {} }],
};

/** One or more requests for each API of Kafka's protocol, in its newest version. */
export function kafkaSamples(topicId: string, records: Uint8Array): Samples {
  const produce = { acks: 1, timeoutMs: 100, topics: [{ topicId, partitions: [{ index: partition, records }] }] };
  const fetched = { topicId, partitions: [{ partition, fetchOffset: 0, partitionMaxBytes: 1_000 }] };
  const committed = { partitionIndex: partition, committedOffset: 1, committedMetadata: '' };
  return {
    ...groupSamples,
    ...topicSamples,
    ...clusterSamples,
    ...shareSessionSamples(topicId),
    Produce: [
      { request: produce },
      { request: { ...produce, transactionalId: transaction }, when: ['with a transactional id'] },
    ],
    Fetch: [{ request: { maxWaitMs: 0, minBytes: 0, topics: [fetched] } }],
    ListOffsets: [
      { request: { topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: -1 }] }] } },
    ],
    Metadata: [
      { request: { topics: [{ name: topic }] } },
      { request: { topics: [{ name: null, topicId }] } },
      { request: { topics: null }, shows: topic },
      { request: { topics: [{ name: 'created-by-metadata' }] }, when: ['if it creates the topic'] },
    ],
    OffsetCommit: [{ request: { groupId: offsets, topics: [{ topicId, partitions: [committed] }] } }],
    TxnOffsetCommit: [
      { request: { ...ofTransaction, groupId: group, topics: [{ name: topic, partitions: [committed] }] }, version: 5 },
      { request: { ...ofTransaction, groupId: group, topics: [{ topicId, partitions: [committed] }] } },
    ],
    OffsetFetch: [
      { request: { groups: [{ groupId: offsets, topics: [{ topicId, partitionIndexes: [partition] }] }] } },
      { request: { groups: [{ groupId: offsets, topics: null }] }, shows: topicId },
    ],
  };
}

function shareSessionSamples(topicId: string): Samples {
  const requestOf = (shareSessionEpoch: number, batches: object[]): object => {
    const topics = [{ topicId, partitions: [{ partitionIndex: partition, batches }] }];
    return { groupId: names.queue, memberId: 'member', shareSessionEpoch, topics };
  };
  const opener = { api: apis.shareFetch, request: { ...requestOf(0, []), maxRecords: 1 } };
  const acknowledgement = { opener, request: requestOf(1, [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [1] }]) };
  return { ShareFetch: [{ request: opener.request }, acknowledgement], ShareAcknowledge: [acknowledgement] };
}
