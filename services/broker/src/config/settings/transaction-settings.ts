import type { Settings } from '@naru/config';

const mebibyte = 1024 * 1024;

export const transactionSettings = {
  'transaction.max.timeout.ms': {
    type: 'int',
    default: 900_000,
    min: 1,
    doc: 'Longest transaction.timeout.ms that a producer may ask for, milliseconds.',
  },
  'transactional.id.expiration.ms': {
    type: 'int',
    default: 604_800_000,
    min: 1,
    doc: 'How long a transactional id is remembered that no producer uses, milliseconds.',
  },
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': {
    type: 'int',
    default: 10_000,
    min: 1,
    doc: 'Interval at which transactions are aborted that took longer than their producer allows, milliseconds.',
  },
  'transaction.state.log.num.partitions': {
    type: 'int',
    default: 0,
    min: 0,
    doc: 'Partitions of __transaction_state. 0: one for each broker, and at least 3. Transactions of one partition share their syncs, so more partitions than brokers are slower. Only used when the topic is created.',
  },
  'transaction.state.log.replication.factor': {
    type: 'int',
    default: 3,
    min: 1,
    max: 32_767,
    doc: 'Replicas of __transaction_state. If set, the topic is only created when there are that many brokers. If not, one broker is enough, and the controller adds replicas as brokers join.',
  },
  'transaction.state.log.min.isr': {
    type: 'int',
    default: 2,
    min: 1,
    doc: 'min.insync.replicas of __transaction_state. Only used when the topic is created.',
  },
  'transaction.state.log.segment.bytes': {
    type: 'int',
    default: 100 * mebibyte,
    min: mebibyte,
    doc: 'segment.bytes of __transaction_state. Only used when the topic is created.',
  },
} as const satisfies Settings;
