import type { ConfigValues, Settings } from '@naru/config';
import { type LogConfig, logConfigDefinition } from '../../log/log-config.ts';

const mebibyte = 1024 * 1024;
const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

export const localRetentionSettings = {
  'log.local.retention.ms': { type: 'long', default: -2, min: -2, doc: 'Topic default: local.retention.ms.' },
  'log.local.retention.bytes': { type: 'long', default: -2, min: -2, doc: 'Topic default: local.retention.bytes.' },
} as const satisfies Settings;

/** The creation of topics, and the defaults of the settings that a topic can override (`log/log-config.ts`). */
export const topicDefaultSettings = {
  'num.partitions': { type: 'int', default: 1, min: 1, doc: 'Default number of partitions of a new topic.' },
  'default.replication.factor': {
    type: 'int',
    min: 1,
    max: 32_767,
    doc: 'Replication factor of a new topic that states none. If unset, such a topic has one replica for each broker, at most 3, and gains the missing ones as brokers join.',
  },
  'min.insync.replicas': {
    type: 'int',
    min: 1,
    doc: 'Topic default: minimum number of in-sync replicas that acks=all requires. If unset, it is 2 for a partition with three or more replicas, and otherwise 1.',
  },
  'flush.before.ack': {
    type: 'boolean',
    default: true,
    doc: 'Topic default: whether acks=all waits until the records are synced to disk.',
  },
  'message.max.bytes': {
    type: 'int',
    default: mebibyte + 12,
    min: 0,
    doc: 'Topic default: maximum size of a record batch, in bytes.',
  },
  'unclean.leader.election.enable': {
    type: 'boolean',
    default: false,
    doc: 'Topic default: whether a replica outside the ISR may be elected when no other replica is available. Acknowledged records may be lost.',
  },
  'log.segment.bytes': { type: 'int', default: 1024 * mebibyte, min: mebibyte, doc: 'Topic default: segment.bytes.' },
  'log.roll.ms': { type: 'long', min: 1, doc: 'Topic default: segment.ms.' },
  'log.roll.hours': { type: 'int', default: 168, min: 1, doc: 'Topic default: segment.ms, in hours.' },
  'log.retention.ms': { type: 'long', min: -1, doc: 'Topic default: retention.ms.' },
  'log.retention.minutes': { type: 'int', min: -1, doc: 'Topic default: retention.ms, in minutes.' },
  'log.retention.hours': { type: 'int', default: 168, min: -1, doc: 'Topic default: retention.ms, in hours.' },
  'log.retention.bytes': { type: 'long', default: -1, min: -1, doc: 'Topic default: retention.bytes.' },
  ...localRetentionSettings,
  'log.index.interval.bytes': { type: 'int', default: 4_096, min: 0, doc: 'Topic default: index.interval.bytes.' },
  'log.index.size.max.bytes': {
    type: 'int',
    default: 10 * mebibyte,
    min: 4,
    doc: 'Topic default: segment.index.bytes.',
  },
  'log.segment.delete.delay.ms': { type: 'long', default: 60_000, min: 0, doc: 'Topic default: file.delete.delay.ms.' },
  'log.cleanup.policy': {
    type: 'list',
    default: ['delete'],
    oneOf: ['delete', 'compact'],
    allowsEmpty: true,
    doc: 'Topic default: cleanup.policy.',
  },
  'log.cleaner.min.cleanable.ratio': {
    type: 'double',
    default: 0.5,
    min: 0,
    max: 1,
    doc: 'Topic default: min.cleanable.dirty.ratio.',
  },
  'log.cleaner.min.compaction.lag.ms': {
    type: 'long',
    default: 0,
    min: 0,
    doc: 'Topic default: min.compaction.lag.ms.',
  },
  'log.cleaner.max.compaction.lag.ms': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 1,
    doc: 'Topic default: max.compaction.lag.ms.',
  },
  'log.cleaner.delete.retention.ms': {
    type: 'long',
    default: 86_400_000,
    min: 0,
    doc: 'Topic default: delete.retention.ms.',
  },
  'log.message.timestamp.type': {
    type: 'string',
    default: 'CreateTime',
    oneOf: ['CreateTime', 'LogAppendTime'],
    doc: 'Topic default: message.timestamp.type.',
  },
  'log.message.timestamp.before.max.ms': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 0,
    doc: 'Topic default: message.timestamp.before.max.ms.',
  },
  'log.message.timestamp.after.max.ms': {
    type: 'long',
    default: 3_600_000,
    min: 0,
    doc: 'Topic default: message.timestamp.after.max.ms.',
  },
  'log.check.records': { type: 'boolean', default: false, doc: 'Topic default: check.records.' },
  'log.recompression.enable': {
    type: 'boolean',
    default: false,
    doc: 'Whether the compression.type of a topic applies to new batches. Enable it once all consumers can read the codecs of their topics.',
  },
  'auto.create.topics.enable': {
    type: 'boolean',
    default: true,
    doc: 'Whether a metadata request for an unknown topic creates it.',
  },
  'delete.topic.enable': { type: 'boolean', default: true, doc: 'Whether topics may be deleted.' },
} as const satisfies Settings;

/** The finer unit takes precedence, as in Kafka: milliseconds, then minutes, then hours. */
export function topicDefaultsOf(
  parsed: ConfigValues<typeof topicDefaultSettings>,
  given: ReadonlyMap<string, string>,
): LogConfig {
  const hours = parsed['log.retention.hours'];
  const minutes = parsed['log.retention.minutes'];
  const retentionMs = minutes === undefined ? scaled(hours, hourMs) : scaled(minutes, minuteMs);
  const isRetentionUnset = (parsed['log.retention.ms'] ?? minutes) === undefined && !given.has('log.retention.hours');
  const config = logConfigDefinition.parse({
    'segment.bytes': parsed['log.segment.bytes'],
    'segment.ms': parsed['log.roll.ms'] ?? parsed['log.roll.hours'] * hourMs,
    'segment.index.bytes': parsed['log.index.size.max.bytes'],
    'index.interval.bytes': parsed['log.index.interval.bytes'],
    'retention.ms': parsed['log.retention.ms'] ?? retentionMs,
    'retention.bytes': parsed['log.retention.bytes'],
    'local.retention.ms': parsed['log.local.retention.ms'],
    'local.retention.bytes': parsed['log.local.retention.bytes'],
    'max.message.bytes': parsed['message.max.bytes'],
    'flush.before.ack': parsed['flush.before.ack'],
    'message.timestamp.type': parsed['log.message.timestamp.type'],
    'message.timestamp.before.max.ms': parsed['log.message.timestamp.before.max.ms'],
    'message.timestamp.after.max.ms': parsed['log.message.timestamp.after.max.ms'],
    'check.records': parsed['log.check.records'],
    'cleanup.policy': parsed['log.cleanup.policy'],
    'min.cleanable.dirty.ratio': parsed['log.cleaner.min.cleanable.ratio'],
    'min.compaction.lag.ms': parsed['log.cleaner.min.compaction.lag.ms'],
    'max.compaction.lag.ms': parsed['log.cleaner.max.compaction.lag.ms'],
    'delete.retention.ms': parsed['log.cleaner.delete.retention.ms'],
    'file.delete.delay.ms': parsed['log.segment.delete.delay.ms'],
    'min.insync.replicas': parsed['min.insync.replicas'],
    'unclean.leader.election.enable': parsed['unclean.leader.election.enable'],
  });
  return { ...config, isRetentionUnset };
}

function scaled(value: number, unitMs: number): number {
  return value < 0 ? value : value * unitMs;
}
