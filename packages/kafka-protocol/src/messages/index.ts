import type { Api } from '../api.ts';
import { createAcls, deleteAcls, describeAcls } from './acls.ts';
import { alterConfigs, incrementalAlterConfigs } from './alter-configs.ts';
import { apiVersions } from './api-versions.ts';
import { alterClientQuotas, describeClientQuotas } from './client-quotas.ts';
import { consumerGroupDescribe, consumerGroupHeartbeat } from './consumer-group.ts';
import { createPartitions } from './create-partitions.ts';
import { createTopics } from './create-topics.ts';
import {
  createDelegationToken,
  describeDelegationToken,
  expireDelegationToken,
  renewDelegationToken,
} from './delegation-tokens.ts';
import { deleteRecords } from './delete-records.ts';
import { deleteTopics } from './delete-topics.ts';
import { describeCluster } from './describe-cluster.ts';
import { describeConfigs } from './describe-configs.ts';
import { describeProducers } from './describe-producers.ts';
import { describeQuorum } from './describe-quorum.ts';
import { describeTopicPartitions } from './describe-topic-partitions.ts';
import { electLeaders } from './elect-leaders.ts';
import { fetch } from './fetch.ts';
import { findCoordinator } from './find-coordinator.ts';
import { deleteGroups, describeGroups, listGroups } from './group-administration.ts';
import { heartbeat, joinGroup, leaveGroup, syncGroup } from './group-membership.ts';
import { offsetCommit, offsetDelete, offsetFetch } from './group-offsets.ts';
import { initProducerId } from './init-producer-id.ts';
import { listConfigResources } from './list-config-resources.ts';
import { listOffsets } from './list-offsets.ts';
import { alterReplicaLogDirs, describeLogDirs } from './log-dirs.ts';
import { metadata } from './metadata.ts';
import { offsetForLeaderEpoch } from './offset-for-leader-epoch.ts';
import { alterPartitionReassignments, listPartitionReassignments } from './partition-reassignments.ts';
import { produce } from './produce.ts';
import { addRaftVoter, removeRaftVoter, unregisterController } from './quorum-members.ts';
import { alterUserScramCredentials, describeUserScramCredentials, saslAuthenticate, saslHandshake } from './sasl.ts';
import {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  describeShareGroupOffsets,
  shareAcknowledge,
  shareFetch,
  shareGroupDescribe,
  shareGroupHeartbeat,
  shareStateApis,
} from './share-groups.ts';
import { streamsGroupDescribe, streamsGroupHeartbeat, streamsGroupTopologyDescriptionUpdate } from './streams-group.ts';
import { describeTransactions, listTransactions, writeTxnMarkers } from './transaction-administration.ts';
import { addOffsetsToTxn, addPartitionsToTxn, endTxn, txnOffsetCommit } from './transactions.ts';
import { unregisterBroker } from './unregister-broker.ts';
import { updateFeatures } from './update-features.ts';

export { noAuthorizedOperations } from './metadata.ts';
export { streamsFields, streamsStatusCodes } from './streams-group.ts';

/** Every supported API by name. */
export const apis = {
  produce,
  fetch,
  listOffsets,
  metadata,
  apiVersions,
  createTopics,
  deleteTopics,
  initProducerId,
  offsetForLeaderEpoch,
  describeConfigs,
  alterConfigs,
  createPartitions,
  incrementalAlterConfigs,
  describeCluster,
  describeTopicPartitions,
  findCoordinator,
  joinGroup,
  syncGroup,
  heartbeat,
  leaveGroup,
  offsetCommit,
  offsetFetch,
  offsetDelete,
  describeGroups,
  listGroups,
  deleteGroups,
  consumerGroupHeartbeat,
  consumerGroupDescribe,
  streamsGroupHeartbeat,
  streamsGroupDescribe,
  electLeaders,
  alterPartitionReassignments,
  deleteRecords,
  describeLogDirs,
  alterReplicaLogDirs,
  describeProducers,
  listPartitionReassignments,
  saslHandshake,
  saslAuthenticate,
  describeAcls,
  createAcls,
  deleteAcls,
  describeClientQuotas,
  alterClientQuotas,
  describeUserScramCredentials,
  alterUserScramCredentials,
  describeQuorum,
  updateFeatures,
  unregisterBroker,
  addPartitionsToTxn,
  addOffsetsToTxn,
  endTxn,
  txnOffsetCommit,
  describeTransactions,
  listTransactions,
  writeTxnMarkers,
  listConfigResources,
  createDelegationToken,
  describeDelegationToken,
  expireDelegationToken,
  renewDelegationToken,
  addRaftVoter,
  removeRaftVoter,
  unregisterController,
  streamsGroupTopologyDescriptionUpdate,
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  describeShareGroupOffsets,
  shareAcknowledge,
  shareFetch,
  shareGroupDescribe,
  shareGroupHeartbeat,
  ...shareStateApis,
} as const;

export const allApis: readonly Api[] = Object.values(apis) as unknown as readonly Api[];
