import type { Settings } from '@naru/config';

/** Connection limits, and the measurement of client quotas. */
export const quotaSettings = {
  'max.connections.per.ip': {
    type: 'int',
    default: 10_000,
    min: 0,
    doc: 'Limit of open connections from one address.',
  },
  'max.connections.per.ip.overrides': {
    type: 'list',
    default: [],
    doc: 'address:count for addresses with another limit than max.connections.per.ip.',
  },
  'max.connections': {
    type: 'int',
    default: 10_000,
    min: 1,
    doc: 'Limit of open connections on all listeners. A listener that only brokers use accepts more.',
  },
  'max.connection.creation.rate': {
    type: 'int',
    default: 0x7fff_ffff,
    min: 1,
    doc: 'New connections that the broker accepts per second; further ones wait. A listener that only brokers use accepts more.',
  },
  'quota.window.num': {
    type: 'int',
    default: 11,
    min: 1,
    doc: 'With quota.window.size.seconds: how much of its quota a client can save up and use at once. One sample less than this counts.',
  },
  'quota.window.size.seconds': { type: 'int', default: 1, min: 1, doc: 'Length of a sample for quotas, seconds.' },
  'controller.quota.window.num': {
    type: 'int',
    default: 11,
    min: 1,
    doc: 'Like quota.window.num, for controller_mutation_rate. All samples count.',
  },
  'controller.quota.window.size.seconds': {
    type: 'int',
    default: 1,
    min: 1,
    doc: 'Length of a sample for controller_mutation_rate, seconds.',
  },
} as const satisfies Settings;
