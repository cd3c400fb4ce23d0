import type { Settings } from '@naru/config';

/** Connection limits, and the measurement of client quotas. */
export const quotaSettings = {
  'max.connections.per.ip': {
    type: 'int',
    default: 10_000,
    min: 0,
    doc: 'Maximum number of open connections from one address.',
  },
  'max.connections.per.ip.overrides': {
    type: 'list',
    default: [],
    doc: 'A list of address:count entries that override max.connections.per.ip.',
  },
  'max.connections': {
    type: 'int',
    default: 10_000,
    min: 1,
    doc: 'Maximum number of open connections on all listeners. A listener that only brokers use is exempt.',
  },
  'max.connection.creation.rate': {
    type: 'int',
    default: 0x7fff_ffff,
    min: 1,
    doc: 'Maximum number of new connections that the broker accepts per second. Further connections are delayed. A listener that only brokers use is exempt.',
  },
  'quota.window.num': {
    type: 'int',
    default: 11,
    min: 1,
    doc: 'Number of samples for client quotas. A client can accumulate unused quota for one sample fewer than this number, and use it in a burst.',
  },
  'quota.window.size.seconds': {
    type: 'int',
    default: 1,
    min: 1,
    doc: 'Duration of a sample for client quotas, in seconds.',
  },
  'controller.quota.window.num': {
    type: 'int',
    default: 11,
    min: 1,
    doc: 'Number of samples for controller_mutation_rate. A client can accumulate unused quota for all of them.',
  },
  'controller.quota.window.size.seconds': {
    type: 'int',
    default: 1,
    min: 1,
    doc: 'Duration of a sample for controller_mutation_rate, in seconds.',
  },
} as const satisfies Settings;
