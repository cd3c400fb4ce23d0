import type { Settings } from '@naru/config';

type Limited<Name extends string> = Record<
  `group.share.${'' | 'min.' | 'max.'}${Name}`,
  { readonly type: 'int'; readonly default: number; readonly doc: string }
>;

/** A default that each group can override, and the two settings that limit the overrides. */
function limited<Name extends string>(
  name: Name,
  [lower, preset, upper]: readonly [number, number, number],
  setting: { readonly min: number; readonly max?: number; readonly doc: string },
): Limited<Name> {
  const int = { ...setting, type: 'int' };
  return {
    [`group.share.${name}`]: { ...int, default: preset },
    [`group.share.min.${name}`]: { ...int, default: lower, doc: `Lower limit of a group's share.${name}.` },
    [`group.share.max.${name}`]: { ...int, default: upper, doc: `Upper limit of a group's share.${name}.` },
  } as Limited<string>;
}

export const shareGroupSettings = {
  ...limited('session.timeout.ms', [45_000, 45_000, 60_000], {
    min: 1,
    doc: 'Time without a heartbeat after which a member is removed from a share group, in milliseconds.',
  }),
  ...limited('heartbeat.interval.ms', [5_000, 5_000, 15_000], {
    min: 1,
    doc: 'Heartbeat interval for members of share groups, in milliseconds. At most half of the session timeout is used.',
  }),
  ...limited('record.lock.duration.ms', [15_000, 30_000, 60_000], {
    min: 1,
    doc: 'How long a member of a share group can hold a record without renewing its lock, in milliseconds.',
  }),
  ...limited('delivery.count.limit', [2, 5, 10], {
    min: 2,
    max: 32_767,
    doc: 'Maximum number of deliveries of a record to a share group.',
  }),
  ...limited('partition.max.record.locks', [100, 2_000, 4_000], {
    min: 1,
    max: 10_000,
    doc: 'Maximum number of records that a share group can lock in one partition.',
  }),
  'group.share.max.size': { type: 'int', default: 200, min: 1, doc: 'Maximum number of members in a share group.' },
  'group.share.max.share.sessions': {
    type: 'int',
    default: 2_000,
    min: 1,
    doc: 'Maximum number of share sessions on this broker.',
  },
  'errors.deadletterqueue.topic.name.prefix': {
    type: 'string',
    default: 'dlq.',
    doc: 'Required prefix of the topics to which brokers write the dead letters of share groups.',
  },
  'errors.deadletterqueue.auto.create.topics.enable': {
    type: 'boolean',
    default: false,
    doc: 'Whether brokers create the dead-letter topic of a share group if it is missing.',
  },
} as const satisfies Settings;
