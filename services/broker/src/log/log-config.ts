import { type ConfigValues, defineConfig, type Settings } from '@naru/config';
import { keptTopicSettings, replicaListError } from './unused-topic-settings.ts';

/**
 * The topic settings that have an effect, with Kafka's names and the defaults of Kafka 4. `check.records` and
 * `flush.before.ack` exist only in Naru. With `flush.before.ack`, an acks=all response means that the records are on
 * disk on every in-sync replica. Without it, as in Kafka, the response means that they are in the page cache of every
 * in-sync replica.
 */
const logSettings = {
  'segment.bytes': {
    type: 'int',
    default: 1024 * 1024 * 1024,
    min: 1024 * 1024,
    doc: 'Largest segment file, bytes. Retention works by whole segments.',
  },
  'segment.ms': {
    type: 'long',
    default: 7 * 24 * 60 * 60 * 1000,
    min: 1,
    doc: 'A segment that is this old is closed even when it is not full, milliseconds.',
  },
  'segment.index.bytes': {
    type: 'int',
    default: 10 * 1024 * 1024,
    min: 4,
    doc: 'Largest index file, bytes; a full index closes its segment.',
  },
  'index.interval.bytes': {
    type: 'int',
    default: 4096,
    min: 0,
    doc: 'Bytes of log between two entries of the offset index.',
  },
  'retention.ms': {
    type: 'long',
    default: 7 * 24 * 60 * 60 * 1000,
    min: -1,
    doc: 'Segments whose newest record is older than this are deleted, milliseconds; -1: never.',
  },
  'retention.bytes': {
    type: 'long',
    default: -1,
    min: -1,
    doc: 'The oldest segments are deleted while a partition is larger than this, bytes; -1: no limit.',
  },
  'max.message.bytes': {
    type: 'int',
    default: 1024 * 1024 + 12,
    min: 0,
    doc: 'Largest record batch (after compression), bytes.',
  },
  'flush.before.ack': {
    type: 'boolean',
    default: true,
    doc: 'Whether acks=all waits until the records are on disk (fdatasync) on every in-sync replica.',
  },
  'check.records': {
    type: 'boolean',
    default: false,
    doc: 'Whether every record of a batch is read before the append; a malformed batch is refused. Always so for compacted topics. Costs the decompression.',
  },
  'message.timestamp.type': {
    type: 'string',
    default: 'CreateTime',
    oneOf: ['CreateTime', 'LogAppendTime'],
    doc: "Whether the timestamp of a record is the producer's or the time of its append.",
  },
  'cleanup.policy': {
    type: 'list',
    default: ['delete'],
    oneOf: ['delete', 'compact'],
    doc: 'How old records are removed: delete (by retention), compact (the last record of every key is kept), or both.',
  },
  'min.cleanable.dirty.ratio': {
    type: 'double',
    default: 0.5,
    min: 0,
    max: 1,
    doc: 'A compacted log is cleaned when more than this share of its bytes was not cleaned yet.',
  },
  'min.compaction.lag.ms': {
    type: 'long',
    default: 0,
    min: 0,
    doc: 'Records newer than this are not compacted, milliseconds.',
  },
  'max.compaction.lag.ms': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 1,
    doc: 'Records older than this are compacted regardless of the dirty ratio, milliseconds.',
  },
  'delete.retention.ms': {
    type: 'long',
    default: 24 * 60 * 60 * 1000,
    min: 0,
    doc: 'How long a compacted log keeps a tombstone (a record without a value) after its first cleaning, milliseconds.',
  },
  'file.delete.delay.ms': {
    type: 'long',
    default: 60_000,
    min: 0,
    doc: 'How long a deleted segment stays on disk for readers that have it open, milliseconds.',
  },
  'min.insync.replicas': {
    type: 'int',
    default: 1,
    min: 1,
    doc: 'Fewest in-sync replicas with which acks=all writes are accepted.',
  },
  'unclean.leader.election.enable': {
    type: 'boolean',
    default: false,
    doc: 'Whether a replica outside the ISR can become leader when no other replica can. Loses acknowledged records.',
  },
  'message.timestamp.before.max.ms': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 0,
    doc: "How far the timestamp of a record may be behind the broker's clock, milliseconds; beyond it the batch is refused. Not for LogAppendTime.",
  },
  'message.timestamp.after.max.ms': {
    type: 'long',
    default: 60 * 60 * 1000,
    min: 0,
    doc: "How far the timestamp of a record may be ahead of the broker's clock, milliseconds; beyond it the batch is refused. Not for LogAppendTime.",
  },
  'follower.replication.throttled.replicas': {
    type: 'list',
    default: [],
    refuse: replicaListError,
    doc: "Replicas that fetch at follower.replication.throttled.rate of their brokers while they are not in the ISR, as partition:broker; '*': all.",
  },
  'message.timestamp.difference.max.ms': {
    type: 'long',
    min: 0,
    isOutdated: true,
    doc: 'Older name of message.timestamp.before.max.ms and message.timestamp.after.max.ms; used where these are not set.',
  },
} as const satisfies Settings;

/** All settings that a topic accepts, including those that have no effect. */
export const logConfigDefinition = defineConfig({ ...logSettings, ...keptTopicSettings });

export type LogConfig = ConfigValues<typeof logSettings>;

/** A compacted log keeps the last record of every key, so every record needs a key. */
export function isCompacted(config: Pick<LogConfig, 'cleanup.policy'>): boolean {
  return config['cleanup.policy'].includes('compact');
}

/**
 * The age at which a segment is rolled. Only closed segments can be cleaned, so a compacted log also rolls after
 * `max.compaction.lag.ms`.
 */
export function segmentAgeMaxMs(config: LogConfig): number {
  if (!isCompacted(config)) return config['segment.ms'];
  return Math.min(config['segment.ms'], config['max.compaction.lag.ms']);
}

export const defaultLogConfig: LogConfig = logConfigDefinition.parse({});

/** The value of `retention.ms` and `retention.bytes` for "no limit". */
export const unlimited = -1;

/** Relative offsets in index files are 32 bits. */
export const relativeOffsetMax = 0x7fffffff;
