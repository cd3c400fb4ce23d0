import { defineConfig, type Settings } from '@naru/config';
import {
  type BrokerValues,
  boundedGroupSettings,
  boundedShareSettings,
  boundsProblem,
  groupBounds,
} from '../../config/group-bounds.ts';
import { shareGroupSettings } from '../../config/settings/share-group-settings.ts';
import { streamsGroupSettings } from '../../config/settings/streams-group-settings.ts';
import { topicNameProblem } from '../../controller/core/topic-name.ts';
import type { ServerAssignedGroupTimes } from '../../groups/server-assigned/group-types.ts';
import { parseShareReset, type ShareSettings } from '../../groups/share/share-settings.ts';
import type { StreamsGroupSettings } from '../../groups/streams/group-types.ts';
import { type ConfigOverrides, type MetadataImage, noConfig } from '../../metadata/metadata-image.ts';

const ownPace = 'the group coordinator chooses these times itself';
const retryDelayMsMax = 12 * 60 * 60 * 1_000;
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
    refuse: deadLetterTopicError,
    doc: 'Topic that receives a dead letter for each rejected or exhausted record of a share group. Setting it requires Write on that topic.',
  },
  'errors.deadletterqueue.copy.record.enable': {
    type: 'boolean',
    default: true,
    doc: "Whether a dead letter contains the key, value and headers of its record. Kafka's default is false.",
  },
  ...Object.fromEntries(boundedShareSettings.map((name) => [name, shareGroupSettings[`group.${name}`]])),
  'share.auto.offset.reset': {
    type: 'string',
    default: 'earliest',
    refuse: (value) => (parseShareReset(value) ? undefined : 'it must be latest, earliest or by_duration:PnDTnHnMn.nS'),
    doc: "The offset at which a share group starts in a topic. Kafka's default is latest.",
  },
  'share.isolation.level': {
    type: 'string',
    default: 'read_committed',
    oneOf: ['read_committed', 'read_uncommitted'],
    doc: "Whether records of open and aborted transactions are delivered. Kafka's default is read_uncommitted.",
  },
  'share.key.concurrency': {
    type: 'int',
    default: 0,
    min: 0,
    doc: "A job is delivered only while it is among this many first unfinished jobs of its key. 1 delivers the jobs of each key in order, and 0 is no limit. If it is not set, a worker with orderBy: 'key' makes it 1.",
  },
  'share.renew.acknowledge.enable': { type: 'boolean', default: true, doc: 'Whether locks can be renewed.' },
  'share.retry.backoff.ms': {
    type: 'int',
    default: 0,
    min: 0,
    max: retryDelayMsMax,
    doc: 'Delay before a released record is delivered again, in milliseconds. It doubles with each delivery.',
  },
  'share.retry.backoff.max.ms': {
    type: 'int',
    default: retryDelayMsMax,
    min: 0,
    max: retryDelayMsMax,
    doc: 'Upper limit of the delay that follows from share.retry.backoff.ms.',
  },
  ...without('share.', ownPace, {
    'assignment.interval.ms': { type: 'int', default: 1_000, min: 0, doc: 'Minimum time between two assignments.' },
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

function deadLetterTopicError(name: string): string | undefined {
  if (name.startsWith('__')) return "names that start with '__' are reserved for internal topics";
  return name === '' ? undefined : topicNameProblem(name);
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

/**
 * Returns a function that gives the current settings of a share group. It returns the same object until they change.
 */
export function shareSettingsReader(
  metadata: { readonly image: MetadataImage },
  broker: BrokerValues,
): (groupId: string) => ShareSettings {
  const cache = new WeakMap<ConfigOverrides, ShareSettings>();
  return (groupId) => {
    const { image } = metadata;
    const overrides = image.resourceConfigs.get(groupConfigKey(groupId)) ?? noConfig;
    const cached = cache.get(overrides);
    if (cached !== undefined) return cached;
    // Another release may have stored a value that is invalid here. `check` replaces it with the default.
    const { values } = groupConfigDefinition.check(Object.fromEntries(overrides));
    const sessionTimeoutMs = numberOf(image, groupId, 'share.session.timeout.ms', broker);
    const intervalMs = numberOf(image, groupId, 'share.heartbeat.interval.ms', broker);
    const settings: ShareSettings = {
      sessionTimeoutMs,
      heartbeatIntervalMs: Math.min(intervalMs, Math.ceil(sessionTimeoutMs / 2)),
      membersMax: Number(broker['group.share.max.size']),
      lockDurationMs: numberOf(image, groupId, 'share.record.lock.duration.ms', broker),
      deliveryCountLimit: numberOf(image, groupId, 'share.delivery.count.limit', broker),
      locksMax: numberOf(image, groupId, 'share.partition.max.record.locks', broker),
      reset: parseShareReset(overrides.get('share.auto.offset.reset')?.trim() ?? '') ?? { kind: 'earliest' },
      isReadCommitted: overrides.has('share.isolation.level')
        ? values['share.isolation.level'] === 'read_committed'
        : undefined,
      canRenew: values['share.renew.acknowledge.enable'],
      retryBackoffMs: values['share.retry.backoff.ms'],
      retryBackoffMaxMs: values['share.retry.backoff.max.ms'],
      // An invalid name is kept, so that records wait for its correction and are not discarded.
      deadLetterTopic: overrides.get('errors.deadletterqueue.topic.name')?.trim() || undefined,
      keyConcurrency: overrides.has('share.key.concurrency') ? values['share.key.concurrency'] : undefined,
      copiesDeadRecords: values['errors.deadletterqueue.copy.record.enable'],
    };
    cache.set(overrides, settings);
    return settings;
  };
}

/** Checks the settings of a group against the broker's limits. Returns undefined when they are valid. */
export function groupBoundsError(set: ConfigOverrides, broker: BrokerValues): string | undefined {
  for (const name of [...boundedGroupSettings, ...boundedShareSettings]) {
    const problem = set.has(name) ? boundsProblem(name, Number(set.get(name)), broker) : undefined;
    if (problem !== undefined) return `${name} ${problem}`;
  }
  return undefined;
}
