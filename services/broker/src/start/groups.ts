import type { Metrics } from '@naru/observability';
import { peerMethods } from '@naru/rpc';
import { workersOf } from '@naru/runtime';
import type { BrokerConfig } from '../config/broker-config.ts';
import { isInternalTopic } from '../controller/core/topic-name.ts';
import type { GroupCoordinatorSettings } from '../groups/coordinator/coordinator-settings.ts';
import { GroupCoordinator } from '../groups/coordinator/group-coordinator.ts';
import { offsetsTopic } from '../groups/coordinator/offsets-topic.ts';
import { countDeleted } from '../groups/losses/loss-monitor.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { oversizedGroups } from '../observability/conditions/oversized-groups.ts';
import { removedGroups } from '../observability/conditions/removed-groups.ts';
import { serverAssignedGroupTimes, shareSettingsReader, streamsSettingsOf } from '../requests/admin/group-configs.ts';
import type { GroupDependencies } from '../requests/groups/group-dependencies.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';
import type { Control } from './controller.ts';
import { lookUpCoordinators } from './internal-topics.ts';
import type { Replication } from './replication.ts';

const describeTimeoutMs = 3_000;

/** Creates the coordinator of the consumer groups whose partitions of `__consumer_offsets` this broker leads. */
export function coordinateGroups(
  context: BrokerContext,
  cluster: Cluster,
  { replicas, leaders, peers, deadlines, turnEnd, witnesses }: Replication,
  control: Control,
): GroupDependencies {
  const { publisher } = cluster;
  const { config, runtime, logger, metrics, parts } = context;
  const { timers, random } = runtime;
  const coordinator = new GroupCoordinator({
    brokerId: config['broker.id'],
    replicas,
    publisher,
    settings: coordinatorSettings(config, publisher),
    leaders,
    describeShares: async (brokerId, request) =>
      brokerId === config['broker.id']
        ? context.late.shares?.describe(request)
        : peers.call(brokerId, peerMethods.describeSharePartitions, request, describeTimeoutMs),
    countDeleted: async (brokerId, request) =>
      brokerId === config['broker.id']
        ? countDeleted(replicas, request)
        : peers.call(brokerId, peerMethods.countDeleted, request, describeTimeoutMs),
    memory: context.memory,
    isInternalTopic,
    hasAcls: config.access !== undefined,
    clock: runtime.clock,
    agreedMs: () => witnesses.agreedMs(),
    timers,
    deadlines,
    turnEnd,
    workers: workersOf(runtime),
    random,
    logger,
  });
  context.late.shareProgress = coordinator.shareProgress;
  parts.started('groups', () => coordinator.close());
  const lookup = lookUpCoordinators(context, cluster, control, {
    name: offsetsTopic,
    partitions: config['offsets.topic.num.partitions'],
    replicationFactor: config['offsets.topic.replication.factor'],
    isFactorGiven: config.isOffsetsFactorGiven,
    segmentBytes: config['offsets.topic.segment.bytes'],
  });
  registerGroupMetrics(metrics, coordinator);
  context.health.conditions.inspect('group-too-large', oversizedGroups(coordinator));
  context.health.conditions.inspect('idle-groups-removed', removedGroups(coordinator.idleGroups));
  return { coordinator, lookup, brokerId: config['broker.id'] };
}

function registerGroupMetrics(metrics: Metrics, coordinator: GroupCoordinator): void {
  const groups = () => coordinator.shards.flatMap((shard) => [...shard.groups, ...shard.shareGroups.values()]);
  metrics.gauge('naru_groups', 'Groups with members that this broker coordinates', () => {
    return groups().filter((group) => group.membersCount > 0).length;
  });
  metrics.gauge('naru_groups_rebalancing', 'Groups that this broker coordinates and that are not stable', () => {
    return groups().filter((group) => group.membersCount > 0 && group.name !== 'Stable').length;
  });
  metrics.gauge('naru_group_members', 'Members of those groups', () => {
    return groups().reduce((sum, group) => sum + group.membersCount, 0);
  });
}

const minuteMs = 60_000;

function coordinatorSettings(config: BrokerConfig, publisher: MetadataPublisher): GroupCoordinatorSettings {
  return {
    initialRebalanceDelayMs: config['group.initial.rebalance.delay.ms'],
    sessionTimeoutMsMin: config['group.min.session.timeout.ms'],
    sessionTimeoutMsMax: config['group.max.session.timeout.ms'],
    membersMax: config['group.max.size'],
    serverAssigned: {
      sessionTimeoutMs: config['group.consumer.session.timeout.ms'],
      heartbeatIntervalMs: config['group.consumer.heartbeat.interval.ms'],
      membersMax: config['group.consumer.max.size'],
      assignors: config['group.consumer.assignors'],
      migrationPolicy: config['group.consumer.migration.policy'],
      timesOf: (groupId) => serverAssignedGroupTimes(publisher.image, groupId, config),
    },
    streams: (groupId) => streamsSettingsOf(publisher.image, groupId, config),
    share: shareSettingsReader(publisher, config),
    offsetMetadataBytesMax: config['offset.metadata.max.bytes'],
    offsetsRetentionMs: config['offsets.retention.minutes'] * minuteMs,
    keepsOffsets: !config.givenSettings.has('offsets.retention.minutes'),
    offsetsRetentionCheckIntervalMs: config['offsets.retention.check.interval.ms'],
    offsetsCommitTimeoutMs: config['offsets.commit.timeout.ms'],
  };
}
