import type { TopicImage } from '../../metadata/metadata-image.ts';
import type { PartitionSettings } from './leader-election.ts';

/** The settings of the controller, from the broker's configuration. */
export interface ControllerSettings {
  readonly numPartitions: number;
  readonly defaultReplicationFactor: number;
  /**
   * `offsets.topic.replication.factor`: `__consumer_offsets` grows to this replication factor as brokers join. If
   * undefined, the topic keeps its initial replicas.
   */
  readonly offsetsReplicationFactor?: number | undefined;
  readonly minInsyncReplicas: number;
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

/** The settings of a topic's partitions: its overrides, or else the defaults of this broker. */
export function partitionSettings(topic: TopicImage, defaults: ControllerSettings): PartitionSettings {
  const minInsyncReplicas = Number(topic.config.get('min.insync.replicas') ?? defaults.minInsyncReplicas);
  const unclean = topic.config.get('unclean.leader.election.enable');
  return {
    minInsyncReplicas:
      Number.isSafeInteger(minInsyncReplicas) && minInsyncReplicas > 0 ? minInsyncReplicas : defaults.minInsyncReplicas,
    uncleanLeaderElection: unclean === undefined ? defaults.uncleanLeaderElection : unclean === 'true',
  };
}
