import type { Settings } from '@naru/config';

const mebibyte = 1024 * 1024;
export const rackAwareSelector = 'org.apache.kafka.common.replica.RackAwareReplicaSelector';

export const replicationSettings = {
  'replica.lag.time.max.ms': {
    type: 'long',
    default: 30_000,
    min: 1,
    doc: 'Time after which a follower that has not caught up is removed from the ISR, in milliseconds.',
  },
  'fast.failover.enable': {
    type: 'boolean',
    default: true,
    doc: 'Whether this broker compares itself with other brokers, so that one that is much slower than the others, or silent, is set aside within seconds. With false, only session.timeout.ms, replica.handover.timeout.ms and replica.lag.time.max.ms remove this broker.',
  },
  'replica.handover.timeout.ms': {
    type: 'int',
    default: 5_000,
    min: 1_000,
    doc: 'How long a disk sync may hang, or a leader may fail to respond to fetches, before other replicas continue without the affected broker, in milliseconds. For a full disk, the limit is 40 % of this time. Unless this setting is specified, fast.failover.enable acts sooner on a fault of a single broker.',
  },
  'recovery.wait.max.ms': {
    type: 'int',
    default: 30_000,
    min: -1,
    doc: 'How long a restarted broker waits for a second log to compare, in milliseconds. When most replicas of a partition, or one of two, have waited this long, one eligible replica is enough for an election. -1 means no limit.',
  },
  'replica.fetch.max.bytes': {
    type: 'int',
    default: mebibyte,
    min: 0,
    doc: "Maximum size of one partition's data in a replica fetch, in bytes.",
  },
  'replica.fetch.response.max.bytes': {
    type: 'int',
    default: 10 * mebibyte,
    min: 0,
    doc: 'Maximum size of a replica fetch response, in bytes.',
  },
  'replica.fetch.wait.max.ms': {
    type: 'int',
    default: 500,
    min: 1,
    doc: 'How long a leader waits for records before it responds to a replica fetch, in milliseconds.',
  },
  'replica.fetch.backoff.ms': {
    type: 'int',
    default: 1_000,
    min: 1,
    doc: 'Maximum backoff after a failed replica fetch, in milliseconds.',
  },
  'replica.selector.class': {
    type: 'string',
    default: '',
    doc: `With ${rackAwareSelector}, consumers read from an in-sync replica whose broker.rack matches their client.rack. By default, they read from the leader.`,
  },
} as const satisfies Settings;

/** Controlled shutdown and the election of preferred leaders. */
export const leadershipSettings = {
  'controlled.shutdown.enable': {
    type: 'boolean',
    default: true,
    doc: 'Whether leadership moves to other brokers before this broker stops.',
  },
  'controlled.shutdown.timeout.ms': {
    type: 'int',
    default: 15_000,
    min: 0,
    doc: 'How long a stopping broker waits until other brokers lead its partitions, in milliseconds.',
  },
  'auto.leader.rebalance.enable': {
    type: 'boolean',
    default: true,
    doc: 'Whether the controller moves leadership back to preferred replicas.',
  },
  'leader.imbalance.per.broker.percentage': {
    type: 'int',
    default: 10,
    min: 0,
    max: 100,
    doc: 'Leadership moves back to a broker when more than this percentage of its preferred replicas are not leaders.',
  },
  'leader.imbalance.check.interval.seconds': {
    type: 'int',
    default: 300,
    min: 1,
    doc: 'Interval at which the controller checks the preferred leaders, in seconds.',
  },
} as const satisfies Settings;
