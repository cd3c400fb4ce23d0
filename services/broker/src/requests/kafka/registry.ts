import { aclApis } from './admin/acls.ts';
import { clientQuotaApis } from './admin/client-quotas.ts';
import { listConfigResourcesApi } from './admin/config-resources.ts';
import { alterConfigsApi, describeConfigsApi, incrementalAlterConfigsApi } from './admin/configs.ts';
import { updateFeaturesApi } from './admin/features.ts';
import {
  alterReplicaLogDirsApi,
  deleteRecordsApi,
  describeLogDirsApi,
  describeProducersApi,
} from './admin/log-administration.ts';
import { describeQuorumApi } from './admin/quorum.ts';
import {
  alterPartitionReassignmentsApi,
  electLeadersApi,
  listPartitionReassignmentsApi,
} from './admin/reassignments.ts';
import { scramCredentialApis } from './admin/scram-credentials.ts';
import { createPartitionsApi, createTopicsApi, deleteTopicsApi } from './admin/topics.ts';
import { unregisterBrokerApi } from './admin/unregister-broker.ts';
import { apiVersionsApi } from './api-versions.ts';
import { disabledFeatureApis } from './disabled-features.ts';
import { fetchApi } from './fetch/fetch.ts';
import { listOffsetsApi } from './fetch/list-offsets.ts';
import { offsetForLeaderEpochApi } from './fetch/offset-for-leader-epoch.ts';
import { groupApis } from './groups/groups.ts';
import type { KafkaApi } from './kafka-api.ts';
import type { KafkaDependencies } from './kafka-dependencies.ts';
import { describeClusterApi } from './metadata/cluster.ts';
import { describeTopicPartitionsApi } from './metadata/describe-topic-partitions.ts';
import { metadataApi } from './metadata/metadata.ts';
import { produceApi } from './produce.ts';
import { saslApis } from './sasl.ts';
import { initProducerIdApi } from './transactions/init-producer-id.ts';
import { transactionApis } from './transactions/transactions.ts';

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
    ...saslApis(deps),
    ...scramCredentialApis(deps),
    ...transactionApis(deps),
    unregisterBrokerApi(deps),
    ...groupApis(deps),
    ...disabledFeatureApis(),
  ];
  for (const one of served.sort((a, b) => a.api.key - b.api.key)) registry.set(one.api.key, one);
  return registry;
}
