import type { ConfigDefinition, Settings } from '@naru/config';
import type { Random } from '@naru/runtime';
import type { LogConfig } from '../../log/log-config.ts';
import type { ConfigOverrides } from '../../metadata/metadata-image.ts';
import type { ControllerGuard } from './planner.ts';

/** The inputs to a topic change other than the request and the cluster state. */
export interface TopicRules {
  readonly guard: ControllerGuard;
  readonly random: Random;
  /** The settings that a topic may override. Other keys are rejected. */
  readonly topicConfig: ConfigDefinition<Settings>;
  readonly topicDefaults?: LogConfig | undefined;
  readonly numPartitions: number;
  readonly defaultReplicationFactor: number | undefined;
}

/** A request to create a topic. */
export interface TopicSpec {
  readonly name: string;
  /** The id of the new topic. */
  readonly topicId: string;
  /** -1 selects the default. */
  readonly numPartitions: number;
  readonly replicationFactor: number;
  /** The replicas of each partition. If empty, the controller assigns them. */
  readonly assignments: readonly (readonly number[])[];
  readonly configs: ConfigOverrides;
  /** The request comes from a broker, which may create internal topics. */
  readonly forBrokers?: boolean;
  /** Skips planning the writes, which is most of the work. */
  readonly validateOnly?: boolean;
}

/** A request to increase the number of partitions. */
export interface PartitionsSpec {
  /** The new total. */
  readonly count: number;
  /** The replicas of the added partitions. If empty, the controller assigns them. */
  readonly assignments: readonly (readonly number[])[];
  /** Identifies the request, so that a retry finds the result of the first attempt. */
  readonly requestId?: string | undefined;
  /** Skips planning the writes, which is most of the work. */
  readonly validateOnly?: boolean;
}
