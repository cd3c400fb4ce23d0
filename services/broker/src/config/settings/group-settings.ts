import type { Settings } from '@naru/config';

const mebibyte = 1024 * 1024;

/** Consumer groups, with the classic protocol and with server-side assignment. */
export const groupSettings = {
  'group.initial.rebalance.delay.ms': {
    type: 'int',
    default: 3_000,
    min: 0,
    doc: 'How long the first rebalance of a new group waits for more members, in milliseconds.',
  },
  'group.min.session.timeout.ms': {
    type: 'int',
    default: 6_000,
    min: 1,
    doc: 'Minimum session timeout that a member may request, in milliseconds.',
  },
  'group.max.session.timeout.ms': {
    type: 'int',
    default: 1_800_000,
    min: 1,
    doc: 'Maximum session timeout that a member may request, in milliseconds.',
  },
  'group.max.size': { type: 'int', default: 2_147_483_647, min: 1, doc: 'Maximum number of members in a group.' },
  'group.consumer.session.timeout.ms': {
    type: 'int',
    default: 45_000,
    min: 1,
    doc: 'Time without a heartbeat after which a member is removed from a group with server-side assignment, in milliseconds.',
  },
  'group.consumer.min.session.timeout.ms': {
    type: 'int',
    default: 45_000,
    min: 1,
    doc: 'Lower limit of group.consumer.session.timeout.ms.',
  },
  'group.consumer.max.session.timeout.ms': {
    type: 'int',
    default: 60_000,
    min: 1,
    doc: 'Upper limit of group.consumer.session.timeout.ms.',
  },
  'group.consumer.heartbeat.interval.ms': {
    type: 'int',
    default: 5_000,
    min: 1,
    doc: 'Heartbeat interval for members of groups with server-side assignment, in milliseconds.',
  },
  'group.consumer.min.heartbeat.interval.ms': {
    type: 'int',
    default: 5_000,
    min: 1,
    doc: 'Lower limit of group.consumer.heartbeat.interval.ms.',
  },
  'group.consumer.max.heartbeat.interval.ms': {
    type: 'int',
    default: 15_000,
    min: 1,
    doc: 'Upper limit of group.consumer.heartbeat.interval.ms.',
  },
  'group.consumer.max.size': {
    type: 'int',
    default: 2_147_483_647,
    min: 1,
    doc: 'Maximum number of members in a group with server-side assignment.',
  },
  'group.consumer.assignors': {
    type: 'list',
    default: ['uniform', 'range'],
    oneOf: ['uniform', 'range'],
    isUnsupported: (name: string) => name.includes('.'),
    doc: 'Server-side assignors that members may request. The first is the default.',
  },
  'group.consumer.migration.policy': {
    type: 'string',
    default: 'bidirectional',
    oneOf: ['bidirectional', 'upgrade', 'downgrade', 'disabled'],
    anyCase: true,
    doc: 'Whether a group with members may change from the classic protocol to server-side assignment (upgrade), back (downgrade), or both.',
  },
} as const satisfies Settings;

/** Committed offsets and `__consumer_offsets`. */
export const offsetSettings = {
  'offset.metadata.max.bytes': {
    type: 'int',
    default: 4_096,
    min: 0,
    max: 32_767,
    doc: 'Maximum size of the metadata of a committed offset, in bytes.',
  },
  'offsets.retention.minutes': {
    type: 'int',
    default: 10_080,
    min: 1,
    doc: 'How long the offsets of a group without members are retained, in minutes. If it is not set, offsets last as long as their topic, and only groups that have been idle for longer than the default can be removed for lack of memory.',
  },
  'offsets.retention.check.interval.ms': {
    type: 'long',
    default: 600_000,
    min: 1,
    doc: 'Interval at which expired offsets are removed, in milliseconds.',
  },
  'offsets.commit.timeout.ms': {
    type: 'int',
    default: 5_000,
    min: 1,
    doc: 'How long an offset commit waits for its replication before it fails, in milliseconds.',
  },
  'offsets.topic.num.partitions': {
    type: 'int',
    default: 50,
    min: 1,
    doc: 'Number of partitions of __consumer_offsets. Used only when the topic is created.',
  },
  'offsets.topic.replication.factor': {
    type: 'int',
    default: 3,
    min: 1,
    max: 32_767,
    doc: 'Replication factor of __consumer_offsets. If set, the topic is created only when that many brokers exist. Otherwise one broker is sufficient, and the controller adds replicas as brokers join.',
  },
  'offsets.topic.segment.bytes': {
    type: 'int',
    default: 100 * mebibyte,
    min: mebibyte,
    doc: 'segment.bytes of __consumer_offsets. Used only when the topic is created.',
  },
} as const satisfies Settings;
