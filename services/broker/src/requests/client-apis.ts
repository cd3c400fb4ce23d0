import { createAclsApi, deleteAclsApi, describeAclsApi } from './admin/acls.ts';
import { alterConfigsApi } from './admin/alter-configs.ts';
import { alterReplicaLogDirsApi } from './admin/alter-replica-log-dirs.ts';
import {
  describeBackupApi,
  disableBackupApi,
  enableBackupApi,
  giveUpBackupPointApi,
  holdBackupPointApi,
  moveBackupApi,
  requestBackupPointApi,
  resumeBackupApi,
} from './admin/backup.ts';
import { alterClientQuotasApi, describeClientQuotasApi } from './admin/client-quotas.ts';
import { createPartitionsApi } from './admin/create-partitions.ts';
import { createTopicsApi } from './admin/create-topics.ts';
import { deleteRecordsApi } from './admin/delete-records.ts';
import { deleteTopicsApi } from './admin/delete-topics.ts';
import { describeConditionsApi } from './admin/describe-conditions.ts';
import { describeConfigsApi } from './admin/describe-configs.ts';
import { describeLogDirsApi } from './admin/describe-log-dirs.ts';
import { describePermissionsApi } from './admin/describe-permissions.ts';
import { describeProducersApi } from './admin/describe-producers.ts';
import { electLeadersApi } from './admin/elect-leaders.ts';
import { readReplicaApi } from './admin/read-replica.ts';
import { alterPartitionReassignmentsApi, listPartitionReassignmentsApi } from './admin/reassignments.ts';
import { alterRebalanceApi, describeRebalanceApi } from './admin/rebalance.ts';
import { alterUserScramCredentialsApi, describeUserScramCredentialsApi } from './admin/scram-credentials.ts';
import { unregisterBrokerApi } from './admin/unregister-broker.ts';
import { authenticateApi } from './authenticate.ts';
import type { ClientApi } from './define-api.ts';
import { findCoordinatorApi } from './find-coordinator.ts';
import { consumerGroupDescribeApi } from './groups/consumer-group-describe.ts';
import { consumerGroupHeartbeatApi } from './groups/consumer-group-heartbeat.ts';
import { deleteGroupsApi } from './groups/delete-groups.ts';
import { describeGroupsApi } from './groups/describe-groups.ts';
import { clearGroupLossesApi, listGroupLossesApi } from './groups/group-losses.ts';
import { heartbeatApi } from './groups/heartbeat.ts';
import { joinGroupApi } from './groups/join-group.ts';
import { leaveGroupApi } from './groups/leave-group.ts';
import { listGroupsApi } from './groups/list-groups.ts';
import { offsetCommitApi } from './groups/offset-commit.ts';
import { offsetDeleteApi } from './groups/offset-delete.ts';
import { offsetFetchApi } from './groups/offset-fetch.ts';
import { shareGroupDescribeApi } from './groups/share-group-describe.ts';
import { shareGroupHeartbeatApi } from './groups/share-group-heartbeat.ts';
import {
  alterShareGroupOffsetsApi,
  deleteShareGroupOffsetsApi,
  describeShareGroupOffsetsApi,
} from './groups/share-group-offsets.ts';
import { streamsGroupDescribeApi } from './groups/streams-group-describe.ts';
import { streamsGroupHeartbeatApi } from './groups/streams-group-heartbeat.ts';
import { syncGroupApi } from './groups/sync-group.ts';
import { initProducerIdApi } from './init-producer-id.ts';
import { listOffsetsApi } from './list-offsets.ts';
import { metadataApi } from './metadata.ts';
import { alterSchedulesApi, clearScheduleLossesApi, describeSchedulesApi, listSchedulesApi } from './schedules.ts';
import { listBlockedKeysApi } from './shares/blocked-keys.ts';
import { listDeadJobsApi, retryDeadJobsApi } from './shares/dead-jobs.ts';
import { commitTransactionOffsetsApi } from './transactions/commit-offsets.ts';
import { describeTransactionsApi } from './transactions/describe-transactions.ts';
import { endTransactionApi } from './transactions/end-transaction.ts';
import { listTransactionsApi } from './transactions/list-transactions.ts';
import { writeMarkersApi } from './transactions/write-markers.ts';

/** The APIs that brokers serve to clients, except produce, fetch and those that exist only in Kafka's protocol. */
export const clientApis = [
  alterClientQuotasApi,
  alterConfigsApi,
  alterPartitionReassignmentsApi,
  alterRebalanceApi,
  alterReplicaLogDirsApi,
  alterSchedulesApi,
  alterShareGroupOffsetsApi,
  alterUserScramCredentialsApi,
  authenticateApi,
  clearGroupLossesApi,
  clearScheduleLossesApi,
  commitTransactionOffsetsApi,
  consumerGroupDescribeApi,
  consumerGroupHeartbeatApi,
  createAclsApi,
  createPartitionsApi,
  createTopicsApi,
  deleteAclsApi,
  deleteGroupsApi,
  deleteRecordsApi,
  deleteShareGroupOffsetsApi,
  listDeadJobsApi,
  retryDeadJobsApi,
  listBlockedKeysApi,
  deleteTopicsApi,
  describeAclsApi,
  describeBackupApi,
  describeClientQuotasApi,
  describeConfigsApi,
  describeGroupsApi,
  describeConditionsApi,
  describeLogDirsApi,
  describePermissionsApi,
  describeProducersApi,
  describeRebalanceApi,
  describeSchedulesApi,
  describeShareGroupOffsetsApi,
  describeTransactionsApi,
  describeUserScramCredentialsApi,
  disableBackupApi,
  electLeadersApi,
  enableBackupApi,
  endTransactionApi,
  findCoordinatorApi,
  heartbeatApi,
  initProducerIdApi,
  joinGroupApi,
  leaveGroupApi,
  listGroupLossesApi,
  listGroupsApi,
  listOffsetsApi,
  listPartitionReassignmentsApi,
  listSchedulesApi,
  listTransactionsApi,
  metadataApi,
  offsetCommitApi,
  offsetDeleteApi,
  offsetFetchApi,
  readReplicaApi,
  requestBackupPointApi,
  resumeBackupApi,
  moveBackupApi,
  holdBackupPointApi,
  giveUpBackupPointApi,
  shareGroupDescribeApi,
  shareGroupHeartbeatApi,
  streamsGroupDescribeApi,
  streamsGroupHeartbeatApi,
  syncGroupApi,
  unregisterBrokerApi,
  writeMarkersApi,
] as unknown as readonly ClientApi[];

const describingApis: ReadonlySet<string> = new Set([
  'Fetch',
  ...clientApis.filter(({ limitsRepeats }) => limitsRepeats).map(({ name }) => name),
]);

/** APIs that return the full state of an entry each time it is named. The other APIs merge or reject duplicates. */
export function respondsToRepeats(api: string): boolean {
  return describingApis.has(api);
}
