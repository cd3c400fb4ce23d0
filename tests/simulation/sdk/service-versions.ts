// The highest request versions of services that implement Kafka's protocol themselves.

/** From the handlers in Redpanda's source, `src/v/kafka/server/handlers/`. */
export const redpanda24 = {
  ...{ Produce: 7, Fetch: 11, ListOffsets: 4, Metadata: 8, ApiVersions: 3, SaslHandshake: 1, SaslAuthenticate: 2 },
  ...{ FindCoordinator: 3, JoinGroup: 6, SyncGroup: 4, Heartbeat: 4, LeaveGroup: 4, OffsetCommit: 8, OffsetFetch: 7 },
  ...{ DescribeGroups: 5, ListGroups: 4, DeleteGroups: 2, OffsetDelete: 0, DescribeLogDirs: 2 },
  ...{ CreateTopics: 6, DeleteTopics: 5, CreatePartitions: 3, DeleteRecords: 2 },
  ...{ InitProducerId: 3, AddPartitionsToTxn: 3, AddOffsetsToTxn: 1, EndTxn: 3, TxnOffsetCommit: 3 },
  ...{ DescribeProducers: 0, DescribeTransactions: 0, ListTransactions: 0 },
  ...{ DescribeConfigs: 4, IncrementalAlterConfigs: 1, DescribeClientQuotas: 1, AlterClientQuotas: 1 },
  ...{ DescribeAcls: 2, CreateAcls: 2, DeleteAcls: 2, AlterPartitionReassignments: 0, ListPartitionReassignments: 0 },
};

/** Release 25.2 adds SCRAM users. The other versions are assumed to be those of 24.3. */
export const redpanda25 = { ...redpanda24, DescribeUserScramCredentials: 0, AlterUserScramCredentials: 0 };

/** The lowest versions in the client logs that users of Event Hubs have published between 2019 and 2022. */
export const eventHubsEarly = {
  ...{ Produce: 5, Fetch: 6, ListOffsets: 2, Metadata: 5, ApiVersions: 1, SaslHandshake: 1, SaslAuthenticate: 1 },
  ...{ FindCoordinator: 1, JoinGroup: 2, SyncGroup: 1, Heartbeat: 1, LeaveGroup: 1, OffsetCommit: 3, OffsetFetch: 3 },
  ...{ DescribeGroups: 1, ListGroups: 1, DeleteGroups: 0, DescribeConfigs: 2 },
  ...{ CreateTopics: 2, DeleteTopics: 2, CreatePartitions: 1, InitProducerId: 0 },
};

/**
 * The first two rows are from a later log. That log does not show the transaction APIs, which are assumed to have the
 * versions of Kafka 2.5, the first release that supports exactly-once processing in today's Streams.
 */
export const eventHubs = {
  ...eventHubsEarly,
  ...{ Produce: 7, Fetch: 6, ListOffsets: 8, Metadata: 5, OffsetCommit: 8, OffsetFetch: 8 },
  ...{ FindCoordinator: 4, JoinGroup: 9, Heartbeat: 4, LeaveGroup: 5 },
  ...{ InitProducerId: 3, AddPartitionsToTxn: 1, AddOffsetsToTxn: 1, EndTxn: 1, TxnOffsetCommit: 3 },
};
