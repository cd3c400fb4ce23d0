import { clientApis } from '../client-apis.ts';
import { shareFetchApis } from '../shares/kafka-share-fetch.ts';
import { addOffsetsApi, addPartitionsApi } from '../transactions/add-partitions.ts';
import { listConfigResourcesApi } from './admin/config-resources.ts';
import { updateFeaturesApi } from './admin/features.ts';
import { describeQuorumApi } from './admin/quorum.ts';
import { apiVersionsApi } from './api-versions.ts';
import { disabledFeatureApis } from './disabled-features.ts';
import { fetchApi } from './fetch/fetch.ts';
import { offsetForLeaderEpochApi } from './fetch/offset-for-leader-epoch.ts';
import type { KafkaApi } from './kafka-api.ts';
import type { KafkaDependencies } from './kafka-dependencies.ts';
import { describeClusterApi } from './metadata/cluster.ts';
import { describeTopicPartitionsApi } from './metadata/describe-topic-partitions.ts';
import { produceApi } from './produce.ts';
import { saslApis } from './sasl.ts';

/**
 * The APIs that this broker serves in Kafka's protocol, by API key. ApiVersions and `docs/reference/kafka-apis.md` are
 * derived from it.
 */
export type KafkaRegistry = ReadonlyMap<number, KafkaApi>;

export function kafkaRegistry(deps: KafkaDependencies): KafkaRegistry {
  const registry = new Map<number, KafkaApi>();
  const served = [
    ...clientApis.flatMap(({ translations }) => translations.map((translation) => translation(deps))),
    produceApi(deps),
    fetchApi(deps),
    ...shareFetchApis(deps),
    apiVersionsApi(deps, () => registry.values()),
    offsetForLeaderEpochApi(deps),
    describeClusterApi(deps),
    describeTopicPartitionsApi(deps),
    listConfigResourcesApi(deps),
    describeQuorumApi(deps),
    updateFeaturesApi(deps),
    addPartitionsApi(deps),
    addOffsetsApi(deps),
    ...saslApis(deps),
    ...disabledFeatureApis(),
  ];
  for (const one of served.sort((a, b) => a.api.key - b.api.key)) registry.set(one.api.key, one);
  return registry;
}
