// The error codes that Apache Kafka sends in each response. Clients handle these, and many stop after any other.
// They come from Kafka's message definitions, request handlers and coordinators. `CODE@3` means from version 3 on.
import { errorCodes, type KafkaErrorName } from './errors.ts';

/** Kafka gives these for any request that is malformed, uses a disabled feature or meets an unexpected exception. */
const ofAll = 'NONE UNKNOWN_SERVER_ERROR INVALID_REQUEST UNSUPPORTED_VERSION';
const cluster = 'CLUSTER_AUTHORIZATION_FAILED';
const topic = 'TOPIC_AUTHORIZATION_FAILED UNKNOWN_TOPIC_OR_PARTITION';
const leader = `${topic} NOT_LEADER_OR_FOLLOWER`;
const append = 'NOT_ENOUGH_REPLICAS NOT_ENOUGH_REPLICAS_AFTER_APPEND REQUEST_TIMED_OUT INVALID_PRODUCER_EPOCH';
const controller = 'NOT_CONTROLLER REQUEST_TIMED_OUT POLICY_VIOLATION';
const placement = 'INVALID_REPLICA_ASSIGNMENT INVALID_REPLICATION_FACTOR';
const loading = 'COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE';
const groupId = 'GROUP_AUTHORIZATION_FAILED INVALID_GROUP_ID NOT_COORDINATOR';
const group = `${groupId} ${loading}`;
const existingGroup = `${group} GROUP_ID_NOT_FOUND`;
const generation = 'UNKNOWN_MEMBER_ID ILLEGAL_GENERATION REBALANCE_IN_PROGRESS';
const commit = `${topic} ${generation} OFFSET_METADATA_TOO_LARGE INVALID_COMMIT_OFFSET_SIZE REQUEST_TIMED_OUT`;
const member = `${existingGroup} TOPIC_AUTHORIZATION_FAILED UNKNOWN_MEMBER_ID FENCED_MEMBER_EPOCH GROUP_MAX_SIZE_REACHED`;
const producer = `TRANSACTIONAL_ID_AUTHORIZATION_FAILED INVALID_PRODUCER_EPOCH INVALID_PRODUCER_ID_MAPPING
  INVALID_TXN_STATE`;
const transaction = `${producer} ${loading} NOT_COORDINATOR CONCURRENT_TRANSACTIONS`;
const settings = `${cluster} ${topic} GROUP_AUTHORIZATION_FAILED INVALID_TOPIC_EXCEPTION`;
const shareSession = `${leader} GROUP_AUTHORIZATION_FAILED UNKNOWN_TOPIC_ID SHARE_SESSION_NOT_FOUND
  INVALID_SHARE_SESSION_EPOCH INVALID_RECORD_STATE KAFKA_STORAGE_ERROR FENCED_LEADER_EPOCH COORDINATOR_NOT_AVAILABLE
  GROUP_ID_NOT_FOUND`;

/** A key has the names of one or more APIs. */
const table: Readonly<Record<string, string>> = {
  // Only Kafka before 2.5 sends UNKNOWN_PRODUCER_ID.
  Produce: `${leader} ${append} ${producer} ${cluster} CORRUPT_MESSAGE INVALID_RECORD INVALID_TIMESTAMP
    INVALID_TOPIC_EXCEPTION INVALID_REQUIRED_ACKS MESSAGE_TOO_LARGE RECORD_LIST_TOO_LARGE UNSUPPORTED_FOR_MESSAGE_FORMAT
    UNSUPPORTED_COMPRESSION_TYPE OUT_OF_ORDER_SEQUENCE_NUMBER UNKNOWN_PRODUCER_ID KAFKA_STORAGE_ERROR@4
    TRANSACTION_ABORTABLE@11 CONCURRENT_TRANSACTIONS@12 UNKNOWN_TOPIC_ID@13`,
  Fetch: `${leader} OFFSET_OUT_OF_RANGE CORRUPT_MESSAGE UNSUPPORTED_COMPRESSION_TYPE KAFKA_STORAGE_ERROR@6
    FETCH_SESSION_ID_NOT_FOUND@7 INVALID_FETCH_SESSION_EPOCH@7 FETCH_SESSION_TOPIC_ID_ERROR@7 FENCED_LEADER_EPOCH@9
    UNKNOWN_LEADER_EPOCH@9 UNKNOWN_TOPIC_ID@13`,
  ListOffsets: `${leader} KAFKA_STORAGE_ERROR LEADER_NOT_AVAILABLE REQUEST_TIMED_OUT FENCED_LEADER_EPOCH@4
    UNKNOWN_LEADER_EPOCH@4 OFFSET_NOT_AVAILABLE@5`,
  OffsetForLeaderEpoch: `${leader} KAFKA_STORAGE_ERROR FENCED_LEADER_EPOCH UNKNOWN_LEADER_EPOCH`,
  // With ZooKeeper, Kafka also passes on why it could not create a topic.
  Metadata: `${topic} INVALID_TOPIC_EXCEPTION LEADER_NOT_AVAILABLE REPLICA_NOT_AVAILABLE INVALID_REPLICATION_FACTOR
    POLICY_VIOLATION LISTENER_NOT_FOUND@6 UNKNOWN_TOPIC_ID@12 REBOOTSTRAP_REQUIRED@13`,
  DescribeTopicPartitions: `${topic} INVALID_TOPIC_EXCEPTION`,
  DeleteRecords: `${leader} OFFSET_OUT_OF_RANGE REQUEST_TIMED_OUT KAFKA_STORAGE_ERROR INVALID_TOPIC_EXCEPTION
    POLICY_VIOLATION`,
  DescribeProducers: `${leader} KAFKA_STORAGE_ERROR INVALID_TOPIC_EXCEPTION`,

  FindCoordinator: `${loading} GROUP_AUTHORIZATION_FAILED TRANSACTIONAL_ID_AUTHORIZATION_FAILED@1 ${cluster}@6`,
  JoinGroup: `${group} UNKNOWN_MEMBER_ID REBALANCE_IN_PROGRESS INCONSISTENT_GROUP_PROTOCOL INVALID_SESSION_TIMEOUT
    GROUP_MAX_SIZE_REACHED MEMBER_ID_REQUIRED@4 FENCED_INSTANCE_ID@5`,
  // The coordinator of Kafka 4 can also say that it is loading, which the earlier one hides from older clients.
  SyncGroup: `${groupId} COORDINATOR_NOT_AVAILABLE ${generation} FENCED_INSTANCE_ID@3 INCONSISTENT_GROUP_PROTOCOL@5`,
  Heartbeat: `${groupId} COORDINATOR_NOT_AVAILABLE ${generation} FENCED_INSTANCE_ID@3`,
  LeaveGroup: `${group} UNKNOWN_MEMBER_ID FENCED_INSTANCE_ID@3`,
  OffsetCommit: `${group} ${commit} FENCED_INSTANCE_ID@7 FENCED_MEMBER_EPOCH@7 GROUP_ID_NOT_FOUND@9 STALE_MEMBER_EPOCH@9
    UNKNOWN_TOPIC_ID@10`,
  // A running coordinator of Kafka avoids COORDINATOR_NOT_AVAILABLE here.
  OffsetFetch: `${groupId} ${topic} COORDINATOR_LOAD_IN_PROGRESS GROUP_ID_NOT_FOUND UNSTABLE_OFFSET_COMMIT@7
    UNKNOWN_MEMBER_ID@9 STALE_MEMBER_EPOCH@9 UNKNOWN_TOPIC_ID@10`,
  OffsetDelete: `${existingGroup} ${topic} NON_EMPTY_GROUP GROUP_SUBSCRIBED_TO_TOPIC`,
  DescribeGroups: `${group} GROUP_ID_NOT_FOUND@6`,
  ListGroups: loading,
  DeleteGroups: `${existingGroup} NON_EMPTY_GROUP`,
  ConsumerGroupHeartbeat: `${member} UNSUPPORTED_ASSIGNOR UNRELEASED_INSTANCE_ID FENCED_INSTANCE_ID
    INVALID_REGULAR_EXPRESSION@1`,
  ShareGroupHeartbeat: member,
  StreamsGroupHeartbeat: `${member} ${cluster} UNRELEASED_INSTANCE_ID STREAMS_INVALID_TOPOLOGY
    STREAMS_INVALID_TOPOLOGY_EPOCH STREAMS_TOPOLOGY_FENCED`,
  'ConsumerGroupDescribe ShareGroupDescribe StreamsGroupDescribe': `${existingGroup} TOPIC_AUTHORIZATION_FAILED`,
  ShareFetch: `${shareSession} SHARE_SESSION_LIMIT_REACHED CORRUPT_MESSAGE`,
  ShareAcknowledge: shareSession,
  DescribeShareGroupOffsets: `${existingGroup} TOPIC_AUTHORIZATION_FAILED`,
  'AlterShareGroupOffsets DeleteShareGroupOffsets': `${existingGroup} ${topic} NON_EMPTY_GROUP KAFKA_STORAGE_ERROR`,

  InitProducerId: `${transaction} ${cluster} INVALID_TRANSACTION_TIMEOUT PRODUCER_FENCED@4 TRANSACTION_ABORTABLE@5`,
  AddPartitionsToTxn: `${transaction} ${topic} OPERATION_NOT_ATTEMPTED PRODUCER_FENCED@2 ${cluster}@4
    TRANSACTION_ABORTABLE@4`,
  AddOffsetsToTxn: `${transaction} GROUP_AUTHORIZATION_FAILED PRODUCER_FENCED@2 TRANSACTION_ABORTABLE@4`,
  EndTxn: `${transaction} PRODUCER_FENCED@2 TRANSACTION_ABORTABLE@4`,
  TxnOffsetCommit: `${groupId} ${commit} ${producer} COORDINATOR_NOT_AVAILABLE PRODUCER_FENCED
    COORDINATOR_LOAD_IN_PROGRESS@2 FENCED_INSTANCE_ID@3 TRANSACTION_ABORTABLE@4 CONCURRENT_TRANSACTIONS@5
    GROUP_ID_NOT_FOUND@6 STALE_MEMBER_EPOCH@6 UNKNOWN_TOPIC_ID@6`,
  WriteTxnMarkers: `${cluster} ${append} UNKNOWN_TOPIC_OR_PARTITION NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR
    TRANSACTION_COORDINATOR_FENCED`,
  DescribeTransactions: `${loading} NOT_COORDINATOR TRANSACTIONAL_ID_AUTHORIZATION_FAILED TRANSACTIONAL_ID_NOT_FOUND`,
  ListTransactions: `${loading} INVALID_REGULAR_EXPRESSION@2`,

  CreateTopics: `${controller} ${placement} TOPIC_AUTHORIZATION_FAILED TOPIC_ALREADY_EXISTS INVALID_TOPIC_EXCEPTION
    INVALID_PARTITIONS INVALID_CONFIG THROTTLING_QUOTA_EXCEEDED@6`,
  DeleteTopics: `${controller} ${topic} INVALID_TOPIC_EXCEPTION TOPIC_DELETION_DISABLED@3 THROTTLING_QUOTA_EXCEEDED@5
    UNKNOWN_TOPIC_ID@6`,
  CreatePartitions: `${controller} ${topic} ${placement} INVALID_PARTITIONS INVALID_TOPIC_EXCEPTION
    REASSIGNMENT_IN_PROGRESS THROTTLING_QUOTA_EXCEEDED@3`,
  DescribeConfigs: settings,
  'AlterConfigs IncrementalAlterConfigs': `${controller} ${settings} INVALID_CONFIG`,
  ElectLeaders: `${controller} ${cluster} UNKNOWN_TOPIC_OR_PARTITION ELECTION_NOT_NEEDED PREFERRED_LEADER_NOT_AVAILABLE
    ELIGIBLE_LEADERS_NOT_AVAILABLE`,
  AlterPartitionReassignments: `${controller} ${cluster} ${placement} UNKNOWN_TOPIC_OR_PARTITION
    NO_REASSIGNMENT_IN_PROGRESS`,
  AlterReplicaLogDirs: `${cluster} KAFKA_STORAGE_ERROR LOG_DIR_NOT_FOUND REPLICA_NOT_AVAILABLE INVALID_TOPIC_EXCEPTION
    INVALID_REPLICA_ASSIGNMENT UNKNOWN_TOPIC_OR_PARTITION`,
  DescribeLogDirs: `${cluster} KAFKA_STORAGE_ERROR`,
  DescribeAcls: `${cluster} SECURITY_DISABLED`,
  'CreateAcls DeleteAcls': `${controller} ${cluster} SECURITY_DISABLED`,
  'DescribeClientQuotas ListConfigResources': cluster,
  'AlterClientQuotas ListPartitionReassignments': `${controller} ${cluster}`,
  DescribeUserScramCredentials: `${cluster} RESOURCE_NOT_FOUND DUPLICATE_RESOURCE`,
  AlterUserScramCredentials: `${controller} ${cluster} RESOURCE_NOT_FOUND DUPLICATE_RESOURCE UNACCEPTABLE_CREDENTIAL
    UNSUPPORTED_SASL_MECHANISM`,
  DescribeQuorum: `${cluster} UNKNOWN_TOPIC_OR_PARTITION NOT_LEADER_OR_FOLLOWER REQUEST_TIMED_OUT`,
  UpdateFeatures: `${controller} ${cluster} INVALID_UPDATE_VERSION`,
  UnregisterBroker: `${controller} ${cluster} BROKER_ID_NOT_REGISTERED`,
  DescribeCluster: 'MISMATCHED_ENDPOINT_TYPE@1 UNSUPPORTED_ENDPOINT_TYPE@1',
  ApiVersions: 'REBOOTSTRAP_REQUIRED@5',
  SaslHandshake: 'ILLEGAL_SASL_STATE UNSUPPORTED_SASL_MECHANISM',
  SaslAuthenticate: 'ILLEGAL_SASL_STATE SASL_AUTHENTICATION_FAILED',

  // Brokers reject the remaining APIs, so only the codes of a disabled feature are listed.
  'CreateDelegationToken RenewDelegationToken ExpireDelegationToken': 'DELEGATION_TOKEN_AUTH_DISABLED',
  DescribeDelegationToken: 'DELEGATION_TOKEN_AUTH_DISABLED',
  'AddRaftVoter RemoveRaftVoter UnregisterController StreamsGroupTopologyDescriptionUpdate': '',
  'InitializeShareGroupState ReadShareGroupState ReadShareGroupStateSummary': '',
  'WriteShareGroupState DeleteShareGroupState': '',
};

/** FETCH_SESSION_TOPIC_ID_ERROR is not among `errorCodes`, because the SDK cannot receive it. */
const codes: Readonly<Record<string, number>> = { ...errorCodes, FETCH_SESSION_TOPIC_ID_ERROR: 106 };

/** Returns the codes that Kafka sends anywhere in a response. Throws `RangeError` for an API that the table lacks. */
export function errorCodesOf(api: string, version: number): Set<number> {
  const row = Object.entries(table).find(([names]) => names.split(' ').includes(api));
  if (row === undefined) throw new RangeError(`the error codes of ${api} are not listed`);
  const found = new Set<number>();
  for (const entry of `${ofAll} ${row[1]}`.trim().split(/\s+/)) {
    const [name, since = 0] = entry.split('@') as [KafkaErrorName, string?];
    const code = codes[name];
    if (code === undefined) throw new RangeError(`${name} is not an error code`);
    if (version >= Number(since)) found.add(code);
  }
  return found;
}
