import type { Settings } from '@naru/config';

const mebibyte = 1024 * 1024;

export const transactionSettings = {
  'transaction.max.timeout.ms': {
    type: 'int',
    default: 900_000,
    min: 1,
    doc: 'Maximum transaction.timeout.ms that a producer may request, in milliseconds.',
  },
  'transactional.id.expiration.ms': {
    type: 'int',
    default: 604_800_000,
    min: 1,
    doc: 'How long an unused transactional id is retained, in milliseconds.',
  },
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': {
    type: 'int',
    default: 10_000,
    min: 1,
    doc: 'Interval at which timed-out transactions are aborted, in milliseconds.',
  },
  'transaction.state.log.num.partitions': {
    type: 'int',
    default: 0,
    min: 0,
    doc: 'Number of partitions of __transaction_state. 0 selects one partition per broker, and at least 3. Transactions in one partition share disk syncs, so more partitions than brokers are slower. Used only when the topic is created.',
  },
  'transaction.state.log.replication.factor': {
    type: 'int',
    default: 3,
    min: 1,
    max: 32_767,
    doc: 'Replication factor of __transaction_state. If set, the topic is created only when that many brokers exist. Otherwise one broker is sufficient, and the controller adds replicas as brokers join.',
  },
  'transaction.state.log.min.isr': {
    type: 'int',
    default: 2,
    min: 1,
    doc: 'min.insync.replicas of __transaction_state. Used only when the topic is created.',
  },
  'transaction.state.log.segment.bytes': {
    type: 'int',
    default: 100 * mebibyte,
    min: mebibyte,
    doc: 'segment.bytes of __transaction_state. Used only when the topic is created.',
  },
} as const satisfies Settings;
