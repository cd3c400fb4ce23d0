import { type ConfigValues, defineConfig, type Settings } from '@naru/config';
import { replicaListError, unusedTopicSettings } from './unused-topic-settings.ts';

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
    doc: 'The maximum size of a segment file, in bytes. Retention deletes whole segments.',
  },
  'segment.ms': {
    type: 'long',
    default: 7 * 24 * 60 * 60 * 1000,
    min: 1,
    doc: 'The age at which a segment is rolled even if it is not full, in milliseconds.',
  },
  'segment.index.bytes': {
    type: 'int',
    default: 10 * 1024 * 1024,
    min: 4,
    doc: 'The maximum size of an index file, in bytes. A segment is rolled when its index is full.',
  },
  'index.interval.bytes': {
    type: 'int',
    default: 4096,
    min: 0,
    doc: 'The number of log bytes between two entries of the offset index.',
  },
  'retention.ms': {
    type: 'long',
    default: 7 * 24 * 60 * 60 * 1000,
    min: -1,
    doc: 'A segment is deleted once its newest record is older than this, in milliseconds. -1 means no limit. If neither the topic nor the broker sets it, it also counts from the arrival of a record, and keeps the unfinished and dead jobs of share groups.',
  },
  'retention.bytes': {
    type: 'long',
    default: -1,
    min: -1,
    doc: 'The oldest segments are deleted while a partition is larger than this, in bytes. -1 means no limit.',
  },
  'remote.storage.enable': {
    type: 'boolean',
    default: false,
    doc: 'Whether old records leave the disks and are read from the object store of the backup, which must be enabled.',
  },
  'local.retention.ms': {
    type: 'long',
    default: -2,
    min: -2,
    doc: 'With remote.storage.enable, how long saved records also stay on the disks, in milliseconds. -2 means the value of retention.ms.',
  },
  'local.retention.bytes': {
    type: 'long',
    default: -2,
    min: -2,
    doc: 'With remote.storage.enable, how much of a partition stays on the disks, in bytes. -2 means the value of retention.bytes.',
  },
  'remote.log.copy.disable': {
    type: 'boolean',
    default: false,
    doc: 'With remote.storage.enable, whether all further records stay on the disks. Remote records remain readable.',
  },
  'remote.log.delete.on.disable': {
    type: 'boolean',
    default: false,
    doc: 'Whether remote.storage.enable may become false, which deletes the records that are no longer on the disks.',
  },
  'max.message.bytes': {
    type: 'int',
    default: 1024 * 1024 + 12,
    min: 0,
    doc: 'The maximum size of a record batch after compression, in bytes.',
  },
  'flush.before.ack': {
    type: 'boolean',
    default: true,
    doc: 'Whether acks=all waits until the records are on disk (fdatasync) on every in-sync replica.',
  },
  'check.records': {
    type: 'boolean',
    default: false,
    doc: 'Whether the broker parses every record before it appends a batch, and rejects malformed batches. This requires decompressing the batch. Batches for compacted topics are always checked.',
  },
  'message.timestamp.type': {
    type: 'string',
    default: 'CreateTime',
    oneOf: ['CreateTime', 'LogAppendTime'],
    doc: 'Whether the timestamp of a record is set by the producer or is the time at which the broker appended it.',
  },
  'cleanup.policy': {
    type: 'list',
    default: ['delete'],
    oneOf: ['delete', 'compact'],
    allowsEmpty: true,
    doc: 'How old records are removed: delete (by retention), compact (the last record of every key is kept), or both. An empty list keeps all records.',
  },
  'min.cleanable.dirty.ratio': {
    type: 'double',
    default: 0.5,
    min: 0,
    max: 1,
    doc: 'A compacted log is cleaned when more than this fraction of its bytes has not been cleaned yet.',
  },
  'min.compaction.lag.ms': {
    type: 'long',
    default: 0,
    min: 0,
    doc: 'Records newer than this are not compacted, in milliseconds.',
  },
  'max.compaction.lag.ms': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 1,
    doc: 'Records older than this are compacted regardless of the dirty ratio, in milliseconds.',
  },
  'delete.retention.ms': {
    type: 'long',
    default: 24 * 60 * 60 * 1000,
    min: 0,
    doc: 'How long a compacted log retains a tombstone (a record without a value) after it is first cleaned, in milliseconds.',
  },
  'file.delete.delay.ms': {
    type: 'long',
    default: 60_000,
    min: 0,
    doc: 'How long a deleted segment stays on disk for readers that have it open, in milliseconds.',
  },
  'min.insync.replicas': {
    type: 'int',
    min: 1,
    doc: 'The minimum number of in-sync replicas that is required to accept a write with acks=all. If unset, it is 2 for a partition with three or more replicas, and otherwise 1.',
  },
  'unclean.leader.election.enable': {
    type: 'boolean',
    default: false,
    doc: 'Whether a replica outside the ISR can become leader when no other replica can. Such an election can lose acknowledged records.',
  },
  'message.timestamp.before.max.ms': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 0,
    doc: "How much earlier than the broker's clock the timestamp of a record may be, in milliseconds. A batch that exceeds the limit is rejected. Ignored with LogAppendTime.",
  },
  'message.timestamp.after.max.ms': {
    type: 'long',
    default: 60 * 60 * 1000,
    min: 0,
    doc: "How much later than the broker's clock the timestamp of a record may be, in milliseconds. A batch that exceeds the limit is rejected. Ignored with LogAppendTime.",
  },
  'compression.type': {
    type: 'string',
    default: 'producer',
    oneOf: ['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'],
    doc: "The codec with which the leader stores produced batches; 'producer' keeps their own. It applies only if the brokers have log.recompression.enable=true.",
  },
  'compression.gzip.level': {
    type: 'int',
    default: -1,
    min: -1,
    max: 9,
    refuse: (level) => (level === 0 ? 'it must be -1 or from 1 to 9' : undefined),
    doc: 'The level for compression.type=gzip.',
  },
  'compression.zstd.level': {
    type: 'int',
    default: 3,
    min: -131_072,
    max: 22,
    doc: 'The level for compression.type=zstd.',
  },
  'follower.replication.throttled.replicas': {
    type: 'list',
    default: [],
    refuse: replicaListError,
    doc: "The replicas that are throttled to their broker's follower.replication.throttled.rate while they are not in the ISR, as a list of partition:broker. '*' means all replicas.",
  },
  'errors.deadletterqueue.group.enable': {
    type: 'boolean',
    default: false,
    doc: 'Whether brokers may write the dead letters of share groups to this topic.',
  },
  'message.timestamp.difference.max.ms': {
    type: 'long',
    min: 0,
    isOutdated: true,
    doc: 'The former name of message.timestamp.before.max.ms and message.timestamp.after.max.ms. It applies where those settings are not set.',
  },
} as const satisfies Settings;

/** All settings that a topic accepts, including those that have no effect. */
export const logConfigDefinition = defineConfig({ ...logSettings, ...unusedTopicSettings });

export type LogConfig = ConfigValues<typeof logSettings> & {
  /**
   * Neither the topic nor the broker states `retention.ms`. It then also counts from the arrival of a record, and
   * spares the jobs of share groups.
   */
  readonly isRetentionUnset?: boolean;
};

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

/** The value of `local.retention.*` that stands for the total retention. */
export const sameAsTotal = -2;

/** The configuration by which the local segments of a tiered log expire. */
export function localRetentionOf(config: LogConfig): LogConfig {
  const limit = (unit: 'ms' | 'bytes'): number => {
    if (config[`local.retention.${unit}`] !== sameAsTotal) return config[`local.retention.${unit}`];
    return config[`retention.${unit}`];
  };
  const limits = { 'retention.ms': limit('ms'), 'retention.bytes': limit('bytes') };
  return { ...config, ...limits, 'cleanup.policy': ['delete'], isRetentionUnset: false };
}

/** Only whole segments leave the disk, so those of a tiered log are a fraction of its local retention. */
export function segmentBytesMax(config: LogConfig): number {
  const localBytes = config['remote.storage.enable'] ? config['local.retention.bytes'] : unlimited;
  if (localBytes < 0) return config['segment.bytes'];
  return Math.min(config['segment.bytes'], Math.max(localBytes / 4, logSettings['segment.bytes'].min));
}

export const defaultLogConfig: LogConfig = logConfigDefinition.parse({});

/** The value of `retention.ms` and `retention.bytes` for "no limit". */
export const unlimited = -1;

/** Relative offsets in index files are 32 bits. */
export const relativeOffsetMax = 0x7fffffff;
