import { aclApis } from './acls.ts';
import { apiVersionsApi } from './api-versions.ts';
import { clientQuotaApis } from './client-quotas.ts';
import { describeClusterApi } from './cluster.ts';
import { listConfigResourcesApi } from './config-resources.ts';
import { alterConfigsApi, describeConfigsApi, incrementalAlterConfigsApi } from './configs.ts';
import { describeTopicPartitionsApi } from './describe-topic-partitions.ts';
import { updateFeaturesApi } from './features.ts';
import { fetchApi } from './fetch.ts';
import { groupApis } from './groups.ts';
import { initProducerIdApi } from './init-producer-id.ts';
import type { KafkaApi } from './kafka-api.ts';
import type { KafkaDependencies } from './kafka-dependencies.ts';
import { listOffsetsApi } from './list-offsets.ts';
import {
  alterReplicaLogDirsApi,
  deleteRecordsApi,
  describeLogDirsApi,
  describeProducersApi,
} from './log-administration.ts';
import { loginApis } from './logins.ts';
import { metadataApi } from './metadata.ts';
import { offsetForLeaderEpochApi } from './offset-for-leader-epoch.ts';
import { produceApi } from './produce.ts';
import { describeQuorumApi } from './quorum.ts';
import { alterPartitionReassignmentsApi, electLeadersApi, listPartitionReassignmentsApi } from './reassignments.ts';
import { scramCredentialApis } from './scram-credentials.ts';
import { createPartitionsApi, createTopicsApi, deleteTopicsApi } from './topics.ts';
import { transactionApis } from './transactions.ts';
import { unregisterBrokerApi } from './unregister-broker.ts';

/**
 * The APIs that this broker serves in Kafka's protocol, by API key. ApiVersions and `docs/reference/kafka-apis.md` are
 * derived from it.
 */
export type KafkaRegistry = ReadonlyMap<number, KafkaApi>;

export function kafkaRegistry(deps: KafkaDependencies): KafkaRegistry {
  const registry = new Map<number, KafkaApi>();
  const served = [
    produceApi(deps),
    fetchApi(deps),
    listOffsetsApi(deps),
    metadataApi(deps),
    apiVersionsApi(deps, () => registry.values()),
    createTopicsApi(deps),
    deleteTopicsApi(deps),
    initProducerIdApi(deps),
    offsetForLeaderEpochApi(deps),
    describeConfigsApi(deps),
    alterConfigsApi(deps),
    createPartitionsApi(deps),
    incrementalAlterConfigsApi(deps),
    describeClusterApi(deps),
    describeTopicPartitionsApi(deps),
    electLeadersApi(deps),
    alterPartitionReassignmentsApi(deps),
    deleteRecordsApi(deps),
    describeLogDirsApi(deps),
    alterReplicaLogDirsApi(deps),
    describeProducersApi(deps),
    listPartitionReassignmentsApi(deps),
    listConfigResourcesApi(deps),
    describeQuorumApi(deps),
    updateFeaturesApi(deps),
    ...aclApis(deps),
    ...clientQuotaApis(deps),
    ...loginApis(deps),
    ...scramCredentialApis(deps),
    ...transactionApis(deps),
    unregisterBrokerApi(deps),
    ...groupApis(deps),
  ];
  for (const one of served.sort((a, b) => a.api.key - b.api.key)) registry.set(one.api.key, one);
  return registry;
}
