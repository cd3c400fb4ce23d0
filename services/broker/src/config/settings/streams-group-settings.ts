import type { Settings } from '@naru/config';

export const streamsGroupSettings = {
  'group.streams.session.timeout.ms': {
    type: 'int',
    default: 45_000,
    min: 1,
    doc: 'Time without a heartbeat after which a member is removed from a streams group, in milliseconds.',
  },
  'group.streams.min.session.timeout.ms': {
    type: 'int',
    default: 45_000,
    min: 1,
    doc: 'Lower limit of group.streams.session.timeout.ms.',
  },
  'group.streams.max.session.timeout.ms': {
    type: 'int',
    default: 60_000,
    min: 1,
    doc: 'Upper limit of group.streams.session.timeout.ms.',
  },
  'group.streams.heartbeat.interval.ms': {
    type: 'int',
    default: 5_000,
    min: 1,
    doc: 'Heartbeat interval for members of streams groups, in milliseconds.',
  },
  'group.streams.min.heartbeat.interval.ms': {
    type: 'int',
    default: 5_000,
    min: 1,
    doc: 'Lower limit of group.streams.heartbeat.interval.ms.',
  },
  'group.streams.max.heartbeat.interval.ms': {
    type: 'int',
    default: 15_000,
    min: 1,
    doc: 'Upper limit of group.streams.heartbeat.interval.ms.',
  },
  'group.streams.max.size': {
    type: 'int',
    default: 2_147_483_647,
    min: 1,
    doc: 'Maximum number of members in a streams group.',
  },
  'group.streams.num.standby.replicas': {
    type: 'int',
    default: 0,
    min: 0,
    doc: 'Number of standby replicas for each stateful task of a streams group.',
  },
  'group.streams.max.standby.replicas': {
    type: 'int',
    default: 2,
    min: 0,
    doc: 'Upper limit of group.streams.num.standby.replicas.',
  },
  'group.streams.initial.rebalance.delay.ms': {
    type: 'int',
    default: 3_000,
    min: 0,
    doc: 'How long the first assignment of an empty streams group waits for more members, in milliseconds.',
  },
} as const satisfies Settings;
