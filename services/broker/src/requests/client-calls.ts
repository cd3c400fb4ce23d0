import {
  createAcls,
  createAclsRule,
  deleteAcls,
  deleteAclsRule,
  describeAcls,
  describeAclsRule,
} from './admin/acls.ts';
import { alterConfigs, alterConfigsRule } from './admin/alter-configs.ts';
import { alterReplicaLogDirs, alterReplicaLogDirsRule } from './admin/alter-replica-log-dirs.ts';
import {
  alterClientQuotas,
  alterClientQuotasRule,
  describeClientQuotas,
  describeClientQuotasRule,
} from './admin/client-quotas.ts';
import { createPartitions, createPartitionsRule } from './admin/create-partitions.ts';
import { createTopics, createTopicsRule } from './admin/create-topics.ts';
import { deleteRecords, deleteRecordsRule } from './admin/delete-records.ts';
import { deleteTopics, deleteTopicsRule } from './admin/delete-topics.ts';
import { describeConfigs, describeConfigsRule } from './admin/describe-configs.ts';
import { describeLogDirs, describeLogDirsRule } from './admin/describe-log-dirs.ts';
import { describeProducers, describeProducersRule } from './admin/describe-producers.ts';
import { electLeaders, electLeadersRule } from './admin/elect-leaders.ts';
import { mutationLimit, partitionCreation, topicCreation, topicDeletion } from './admin/mutation-quota.ts';
import { readReplica, readReplicaRule } from './admin/read-replica.ts';
import {
  alterPartitionReassignments,
  alterPartitionReassignmentsRule,
  listPartitionReassignments,
  listPartitionReassignmentsRule,
} from './admin/reassignments.ts';
import { alterRebalance, alterRebalanceRule, describeRebalance, describeRebalanceRule } from './admin/rebalance.ts';
import {
  alterScramCredentials,
  alterScramCredentialsRule,
  describeScramCredentials,
  describeScramCredentialsRule,
} from './admin/scram-credentials.ts';
import { unregisterBroker, unregisterBrokerRule } from './admin/unregister-broker.ts';
import { authenticate, authenticateRule } from './authenticate.ts';
import { checkWith } from './authorization/authorized-call.ts';
import { findCoordinator, findCoordinatorRule } from './find-coordinator.ts';
import { groupCalls } from './groups/group-calls.ts';
import { initProducerId, initProducerIdRule } from './init-producer-id.ts';
import { listOffsetsRule } from './list-offsets.ts';
import { metadata, metadataRule } from './metadata.ts';
import type { RequestDependencies } from './request-dependencies.ts';
import { transactionCalls } from './transactions/transaction-calls.ts';

/** The requests that both protocols serve, except produce and fetch. Each handler is combined with its ACL rule. */
export function clientCalls(deps: RequestDependencies) {
  const { authorizer, acls, admin, describe, groups, listOffsets, logs, producerIds, quotas, transactions } = deps;
  const check = checkWith(authorizer);
  const limited = mutationLimit(quotas, () => admin.publisher.image);
  return {
    authenticate: check(authenticateRule, authenticate),
    alterUserScramCredentials: check(alterScramCredentialsRule, (request) => alterScramCredentials(admin, request)),
    describeUserScramCredentials: check(describeScramCredentialsRule, (request) =>
      describeScramCredentials(admin, request),
    ),
    metadata: check(metadataRule, (request, { listener }) => metadata(admin, request, listener)),
    listOffsets: check(listOffsetsRule, (request) => listOffsets.handle(request)),
    initProducerId: check(initProducerIdRule, (request, _, variant?: { acceptsExpired: boolean }) =>
      initProducerId(producerIds, transactions, request, variant),
    ),
    createTopics: check(createTopicsRule, (request, caller, knowsError?: boolean) =>
      limited(topicCreation, request, { caller, knowsError }, (allowed) => createTopics(admin, allowed)),
    ),
    deleteTopics: check(deleteTopicsRule, (request, caller, knowsError?: boolean) =>
      limited(topicDeletion, request, { caller, knowsError }, (allowed) => deleteTopics(admin, allowed)),
    ),
    createPartitions: check(createPartitionsRule, (request, caller, knowsError?: boolean) =>
      limited(partitionCreation, request, { caller, knowsError }, (allowed) => createPartitions(admin, allowed)),
    ),
    describeConfigs: check(describeConfigsRule, (request) => describeConfigs(describe, request)),
    alterConfigs: check(alterConfigsRule, (request) => alterConfigs(admin, request, describe)),
    alterPartitionReassignments: check(alterPartitionReassignmentsRule, (request) =>
      alterPartitionReassignments(admin, request),
    ),
    listPartitionReassignments: check(listPartitionReassignmentsRule, (request) =>
      listPartitionReassignments(admin, request),
    ),
    alterRebalance: check(alterRebalanceRule, (request) => alterRebalance(admin, request)),
    describeRebalance: check(describeRebalanceRule, () => describeRebalance(admin)),
    deleteRecords: check(deleteRecordsRule, (request) => deleteRecords(logs, request)),
    describeLogDirs: check(describeLogDirsRule, (request) => describeLogDirs(logs, request)),
    alterReplicaLogDirs: check(alterReplicaLogDirsRule, (request) => alterReplicaLogDirs(logs, request)),
    describeProducers: check(describeProducersRule, (request) => describeProducers(logs.replicas, request)),
    readReplica: check(readReplicaRule, (request) => readReplica(logs.replicas, request)),
    electLeaders: check(electLeadersRule, (request) => electLeaders(admin, request)),
    unregisterBroker: check(unregisterBrokerRule, (request) => unregisterBroker(admin, request)),
    describeClientQuotas: check(describeClientQuotasRule, (request) => describeClientQuotas(admin, request)),
    alterClientQuotas: check(alterClientQuotasRule, (request) => alterClientQuotas(admin, request)),
    describeAcls: check(describeAclsRule, (request) => describeAcls(acls, request)),
    createAcls: check(createAclsRule, (request) => createAcls(acls, request)),
    deleteAcls: check(deleteAclsRule, (request) => deleteAcls(acls, request)),
    findCoordinator: check(findCoordinatorRule, (request, { listener }, hasNamelessGroup?: boolean) =>
      findCoordinator(
        { groups: groups.lookup, transactions: transactions.lookup },
        request,
        listener,
        hasNamelessGroup,
      ),
    ),
    ...groupCalls(groups, check, authorizer),
    ...transactionCalls(transactions, groups, check, () => admin.clock.wallMs()),
  };
}

export type ClientCalls = ReturnType<typeof clientCalls>;

export interface ServedRequests extends RequestDependencies {
  readonly calls: ClientCalls;
}
