import type { LogConfig } from '../../log/log-config.ts';
import {
  type ConfigOverrides,
  defaultBrokerConfig,
  type MetadataImage,
  type TopicImage,
} from '../../metadata/metadata-image.ts';
import type { PartitionSettings } from './leader-election.ts';

/** The settings of the controller, from the broker's configuration. */
export interface ControllerSettings {
  /** The current configuration of a topic without overrides. */
  readonly topicDefaults?: () => LogConfig;
  readonly numPartitions: number;
  readonly defaultReplicationFactor: number | undefined;
  /** The replication factor to which each internal topic grows as brokers join. */
  readonly internalFactors?: ReadonlyMap<string, number> | undefined;
  readonly minInsyncReplicas: number | undefined;
  readonly uncleanLeaderElection: boolean;
  readonly deleteTopicEnable: boolean;
  readonly autoLeaderRebalance: boolean;
  /**
   * `leader.imbalance.per.broker.percentage`: leadership moves back to a broker's preferred replicas when the share of
   * them that are not leaders exceeds this percentage.
   */
  readonly leaderImbalancePercentage: number;
  /** Milliseconds between two checks of the preferred leaders. */
  readonly leaderImbalanceCheckIntervalMs: number;
}

/** The topic settings on which the controller and all partition leaders must agree. */
export const partitionSettingNames: readonly string[] = ['min.insync.replicas', 'unclean.leader.election.enable'];

/** The settings of a topic's partitions: its overrides, else the cluster's defaults, else this broker's defaults. */
export function partitionSettings(
  topic: TopicImage,
  { brokerConfigs }: Pick<MetadataImage, 'brokerConfigs'>,
  defaults: PartitionSettings,
): PartitionSettings {
  return overridden(overridden(defaults, brokerConfigs.get(defaultBrokerConfig)), topic.config);
}

function overridden(defaults: PartitionSettings, config: ConfigOverrides | undefined): PartitionSettings {
  if (config === undefined || config.size === 0) return defaults;
  const minInsyncReplicas = Number(config.get('min.insync.replicas'));
  const unclean = config.get('unclean.leader.election.enable')?.trim().toLowerCase();
  return {
    minInsyncReplicas:
      Number.isSafeInteger(minInsyncReplicas) && minInsyncReplicas > 0 ? minInsyncReplicas : defaults.minInsyncReplicas,
    uncleanLeaderElection: unclean === undefined ? defaults.uncleanLeaderElection : unclean === 'true',
  };
}
