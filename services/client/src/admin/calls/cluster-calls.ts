import type { AdminCallOptions } from '../admin-options.ts';
import { partsOf } from '../admin-parts.ts';
import type {
  AnyConfigResource,
  AnyConfigSource,
  ClusterDescription,
  ConfigAlteration,
  ConfigDescription,
  ConfigOutcome,
  ConfigResource,
  QuorumInfo,
} from '../admin-results.ts';
import type { ConditionsDescription, ConditionsQuery } from '../condition-results.ts';
import { applies, reads, validates } from '../declared-call.ts';
import type { ApiVersionRange, FeatureMetadata, FeatureUpdate } from '../feature-admin.ts';
import type { Outcomes } from '../outcomes.ts';

/** The calls of `Admin` for the cluster, its features and its settings. */
export abstract class ClusterCalls {
  /**
   * Returns the cluster id, the controller and the live brokers. `includeFencedBrokers` adds the brokers that are down
   * and have not been unregistered, and omits `hostId`.
   */
  describeCluster(
    options: AdminCallOptions & { readonly includeFencedBrokers?: boolean | undefined } = {},
  ): Promise<ClusterDescription> {
    const { calls, clusterAdmin } = partsOf(this);
    return calls.run(reads('describeCluster', 'includeFencedBrokers'), options, (limit) =>
      options?.includeFencedBrokers ? clusterAdmin.describeWithFenced(limit) : clusterAdmin.describe(limit),
    );
  }

  /**
   * Describes the quorum that stores the cluster's metadata: Naru's coordinators, or Kafka's KRaft controllers. Retries
   * while the quorum has no leader. Requires the Describe permission on the cluster.
   */
  describeMetadataQuorum(options: AdminCallOptions = {}): Promise<QuorumInfo> {
    const { calls, clusterAdmin } = partsOf(this);
    return calls.run(reads('describeMetadataQuorum'), options, (limit) => clusterAdmin.describeQuorum(limit));
  }

  /** Returns the versions of Kafka's APIs that a broker supports, sorted by API key. */
  describeApiVersions(brokerId: number, options: AdminCallOptions = {}): Promise<ApiVersionRange[]> {
    const { calls, featureAdmin } = partsOf(this);
    return calls.run(reads('describeApiVersions'), options, (limit) =>
      featureAdmin.describeApiVersions(brokerId, limit),
    );
  }

  /** Returns the supported and finalized levels of Kafka's features, as one broker reports them. */
  describeFeatures(
    options: AdminCallOptions & { readonly brokerId?: number | undefined } = {},
  ): Promise<FeatureMetadata> {
    const { calls, featureAdmin } = partsOf(this);
    return calls.run(reads('describeFeatures', 'brokerId'), options, (limit) =>
      featureAdmin.describe(options.brokerId, limit),
    );
  }

  /**
   * Changes the finalized levels of features, and throws the first error. Naru accepts only the levels that it already
   * has. Requires the Alter permission on the cluster.
   */
  updateFeatures(updates: readonly FeatureUpdate[], options: AdminCallOptions = {}): Promise<void> {
    const { calls, featureAdmin } = partsOf(this);
    return calls.run(validates('updateFeatures'), options, (limit) =>
      featureAdmin.update(updates, options.validateOnly ?? false, limit),
    );
  }

  /** Returns the current problems of one broker and of the coordinators. Kafka's protocol has no such request. */
  describeConditions(query: ConditionsQuery, options: AdminCallOptions = {}): Promise<ConditionsDescription> {
    const { calls, clusterAdmin } = partsOf(this);
    return calls.run(reads('describeConditions'), options, (limit) => clusterAdmin.describeConditions(query, limit));
  }

  /**
   * Unregisters a broker that is permanently gone, so that it receives no replicas of new partitions. Throws `ApiError`
   * if the broker is running or unknown.
   */
  unregisterBroker(brokerId: number, options: AdminCallOptions = {}): Promise<void> {
    const { calls, clusterAdmin } = partsOf(this);
    return calls.run(applies('unregisterBroker'), options, (limit) => clusterAdmin.unregisterBroker(brokerId, limit));
  }

  /**
   * Returns the settings of topics and brokers with the source of each value. Errors per resource:
   * `UnknownTopicOrPartitionError`, `InvalidConfigError`.
   */
  describeConfigs(resources: readonly ConfigResource[], options?: AdminCallOptions): Outcomes<ConfigDescription>;
  /** Also describes groups and client metrics subscriptions. */
  describeConfigs(
    resources: readonly AnyConfigResource[],
    options?: AdminCallOptions,
  ): Outcomes<ConfigDescription<AnyConfigResource, AnyConfigSource>>;
  describeConfigs(resources: readonly AnyConfigResource[], options: AdminCallOptions = {}): Outcomes<never> {
    const { calls, configAdmin } = partsOf(this);
    return calls.each(reads('describeConfigs'), options, (limit) =>
      configAdmin.describe(resources, limit),
    ) as Outcomes<never>;
  }

  /** Sets and resets individual settings. All other settings keep their values (KIP-339). */
  incrementalAlterConfigs(
    alterations: readonly ConfigAlteration[],
    options?: AdminCallOptions,
  ): Outcomes<ConfigOutcome>;
  /** Also changes the settings of groups and client metrics subscriptions. */
  incrementalAlterConfigs(
    alterations: readonly ConfigAlteration<AnyConfigResource>[],
    options?: AdminCallOptions,
  ): Outcomes<ConfigOutcome<AnyConfigResource>>;
  incrementalAlterConfigs(
    alterations: readonly ConfigAlteration<AnyConfigResource>[],
    options: AdminCallOptions = {},
  ): Outcomes<never> {
    const { calls, configAdmin } = partsOf(this);
    return calls.each(validates('incrementalAlterConfigs'), options, (limit) =>
      configAdmin.alter(alterations, options, limit),
    ) as Outcomes<never>;
  }
}
