import { defineConfig, type Settings } from '@naru/config';
import { type BrokerValues, boundedGroupSettings, boundsProblem, groupBounds } from '../../config/group-bounds.ts';
import { streamsGroupSettings } from '../../config/settings/streams-group-settings.ts';
import type { ServerAssignedGroupTimes } from '../../groups/server-assigned/group-types.ts';
import type { StreamsGroupSettings } from '../../groups/streams/group-types.ts';
import type { ConfigOverrides, MetadataImage } from '../../metadata/metadata-image.ts';

const ownPace = 'the group coordinator chooses these times itself';
const noShare = 'there are no share groups';
const onlySticky = 'streams groups have one sticky assignor, which runs immediately and has no warm-up tasks or tags';

/**
 * Settings of a single group (KIP-848, KIP-932, KIP-1071), with Kafka's names. Most of them default to the broker's
 * setting `group.NAME`.
 */
export const groupConfigDefinition = defineConfig({
  'consumer.session.timeout.ms': {
    type: 'int',
    default: 45_000,
    min: 1,
    doc: 'Time without heartbeats after which a member is removed from the group, in milliseconds. Applies to the consumer protocol.',
  },
  'consumer.heartbeat.interval.ms': {
    type: 'int',
    default: 5_000,
    min: 1,
    doc: 'Interval at which members send heartbeats, in milliseconds. Applies to the consumer protocol.',
  },
  'consumer.assignment.interval.ms': {
    type: 'int',
    default: 1_000,
    min: 0,
    withoutEffect: ownPace,
    doc: 'Minimum time between two assignments, in milliseconds.',
  },
  'consumer.assignor.offload.enable': {
    type: 'boolean',
    isOutdated: true,
    withoutEffect: ownPace,
    doc: 'Whether assignments are computed in other threads.',
  },
  'errors.deadletterqueue.topic.name': {
    type: 'string',
    default: '',
    withoutEffect: noShare,
    doc: 'Topic for rejected records.',
  },
  'errors.deadletterqueue.copy.record.enable': {
    type: 'boolean',
    default: false,
    withoutEffect: noShare,
    doc: 'Whether the records themselves are copied to it.',
  },
  ...without('share.', noShare, {
    'session.timeout.ms': {
      type: 'int',
      default: 45_000,
      min: 1,
      doc: 'Time without heartbeats after which a member is removed.',
    },
    'heartbeat.interval.ms': { type: 'int', default: 5_000, min: 1, doc: 'Time between heartbeats.' },
    'assignment.interval.ms': { type: 'int', default: 1_000, min: 0, doc: 'Minimum time between two assignments.' },
    'record.lock.duration.ms': { type: 'int', default: 30_000, min: 1_000, doc: 'How long a record is locked.' },
    'delivery.count.limit': { type: 'int', default: 5, min: 2, doc: 'Maximum number of deliveries of a record.' },
    'partition.max.record.locks': { type: 'int', default: 2_000, min: 100, doc: 'Maximum number of locked records.' },
    'auto.offset.reset': {
      type: 'string',
      default: 'latest',
      refuse: shareResetError,
      doc: 'The offset at which a new group starts.',
    },
    'isolation.level': {
      type: 'string',
      default: 'read_uncommitted',
      oneOf: ['read_committed', 'read_uncommitted'],
      doc: 'Whether records of open transactions are read.',
    },
    'renew.acknowledge.enable': { type: 'boolean', default: true, doc: 'Whether locks can be renewed.' },
    'assignor.offload.enable': {
      type: 'boolean',
      isOutdated: true,
      doc: 'Whether assignments have their own threads.',
    },
  }),
  'streams.session.timeout.ms': streamsGroupSettings['group.streams.session.timeout.ms'],
  'streams.heartbeat.interval.ms': streamsGroupSettings['group.streams.heartbeat.interval.ms'],
  'streams.initial.rebalance.delay.ms': streamsGroupSettings['group.streams.initial.rebalance.delay.ms'],
  'streams.num.standby.replicas': streamsGroupSettings['group.streams.num.standby.replicas'],
  ...without('streams.', onlySticky, {
    'assignment.interval.ms': { type: 'int', default: 1_000, min: 0, doc: 'Minimum time between two assignments.' },
    'num.warmup.replicas': {
      type: 'int',
      isOutdated: true,
      min: 0,
      doc: 'Number of replicas that are being restored.',
    },
    'acceptable.recovery.lag': {
      type: 'long',
      isOutdated: true,
      min: 0,
      doc: 'Maximum lag at which a task may be moved.',
    },
    'task.offset.interval.ms': {
      type: 'int',
      isOutdated: true,
      min: 1,
      doc: 'Interval at which offsets are reported.',
    },
    'rack.aware.assignment.tags': { type: 'list', default: [], doc: 'Tags over which standbys are distributed.' },
    'assignor.name': { type: 'string', default: 'sticky', doc: 'Task assignor.' },
    'assignor.offload.enable': {
      type: 'boolean',
      isOutdated: true,
      doc: 'Whether assignments have their own threads.',
    },
  }),
});

function without(prefix: string, withoutEffect: string, settings: Settings): Settings {
  return Object.fromEntries(
    Object.entries(settings).map(([name, setting]) => [`${prefix}${name}`, { ...setting, withoutEffect }]),
  );
}

function shareResetError(value: string): string | undefined {
  return /^(latest|earliest|by_duration:P.+)$/.test(value)
    ? undefined
    : 'it must be latest, earliest or by_duration:PnDTnHnMn.nS';
}

/** Key of a group's settings in `MetadataImage.resourceConfigs`. */
export function groupConfigKey(groupId: string): string {
  return `group:${groupId}`;
}

/** A numeric setting of a group: the group's override within the broker's limits, or else the broker's default. */
function numberOf(image: MetadataImage, groupId: string, name: string, broker: BrokerValues): number {
  const own = Number(image.resourceConfigs.get(groupConfigKey(groupId))?.get(name));
  if (!Number.isSafeInteger(own)) return Number(broker[`group.${name}`]);
  const { min, max } = groupBounds(name, broker);
  return Math.min(Math.max(own, min), max);
}

export function serverAssignedGroupTimes(
  image: MetadataImage,
  groupId: string,
  broker: BrokerValues,
): ServerAssignedGroupTimes {
  return {
    sessionTimeoutMs: numberOf(image, groupId, 'consumer.session.timeout.ms', broker),
    heartbeatIntervalMs: numberOf(image, groupId, 'consumer.heartbeat.interval.ms', broker),
  };
}

export function streamsSettingsOf(image: MetadataImage, groupId: string, broker: BrokerValues): StreamsGroupSettings {
  return {
    sessionTimeoutMs: numberOf(image, groupId, 'streams.session.timeout.ms', broker),
    heartbeatIntervalMs: numberOf(image, groupId, 'streams.heartbeat.interval.ms', broker),
    initialRebalanceDelayMs: numberOf(image, groupId, 'streams.initial.rebalance.delay.ms', broker),
    standbyReplicas: numberOf(image, groupId, 'streams.num.standby.replicas', broker),
    membersMax: Number(broker['group.streams.max.size']),
  };
}

/** Checks the settings of a group against the broker's limits. Returns undefined when they are valid. */
export function groupBoundsError(set: ConfigOverrides, broker: BrokerValues): string | undefined {
  for (const name of boundedGroupSettings) {
    const problem = set.has(name) ? boundsProblem(name, Number(set.get(name)), broker) : undefined;
    if (problem !== undefined) return `${name} ${problem}`;
  }
  return undefined;
}
