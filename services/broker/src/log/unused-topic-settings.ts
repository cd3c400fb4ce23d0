import type { Settings } from '@naru/config';

const replicaListFormat = "it must be a comma-separated list of partition:broker, or '*' for all replicas";
const oneFormat = 'there is only one record format, v2';
const savedByRounds = 'every round of the backup copies all committed records';
const decidedByBroker = 'the broker manages this automatically';
const flushed = 'flush.before.ack controls whether a response waits for a flush';

/**
 * Kafka's topic settings that have no effect in Naru. MirrorMaker, Terraform, Strimzi and other tools write them and
 * read them back, so they are validated, stored and returned. Only values that require an unsupported feature are
 * rejected.
 */
export const unusedTopicSettings = {
  'compression.lz4.level': {
    type: 'int',
    default: 9,
    min: 1,
    max: 17,
    withoutEffect: 'lz4 has only one level here',
    doc: 'The lz4 compression level.',
  },
  'max.decompressed.message.bytes': {
    type: 'int',
    default: 2_147_483_639,
    min: 1,
    max: 2_147_483_639,
    withoutEffect: 'max.message.bytes limits the compressed batches',
    doc: 'The maximum size of a batch after decompression, in bytes.',
  },
  'flush.messages': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 1,
    withoutEffect: flushed,
    doc: 'The number of records after which a log is flushed.',
  },
  'flush.ms': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 0,
    withoutEffect: flushed,
    doc: 'The time after which a log is flushed, in milliseconds.',
  },
  preallocate: {
    type: 'boolean',
    default: false,
    withoutEffect: decidedByBroker,
    doc: 'Whether a segment file is created with its full size.',
  },
  'segment.jitter.ms': {
    type: 'long',
    default: 0,
    min: 0,
    withoutEffect: decidedByBroker,
    doc: 'The maximum random jitter that is subtracted from segment.ms, in milliseconds.',
  },
  'leader.replication.throttled.replicas': {
    type: 'list',
    default: [],
    refuse: replicaListError,
    withoutEffect: 'the followers limit the rate, with follower.replication.throttled.replicas',
    doc: 'The replicas whose replication is throttled on the leader.',
  },
  'remote.copy.lag.ms': {
    type: 'long',
    default: 0,
    min: -1,
    withoutEffect: savedByRounds,
    doc: 'The age at which a segment is copied to remote storage, in milliseconds.',
  },
  'remote.copy.lag.bytes': {
    type: 'long',
    default: -1,
    min: -1,
    withoutEffect: savedByRounds,
    doc: 'The distance from the log end at which a segment is copied to remote storage, in bytes.',
  },
  'message.format.version': {
    type: 'string',
    isOutdated: true,
    withoutEffect: oneFormat,
    doc: 'The record format version.',
  },
  'message.downconversion.enable': {
    type: 'boolean',
    isOutdated: true,
    withoutEffect: oneFormat,
    doc: 'Whether records are converted to an older format for old consumers.',
  },
  'internal.segment.bytes': {
    type: 'int',
    isOutdated: true,
    refuse: () => "it is only for Kafka's own tests; use segment.bytes",
    doc: 'The segment size for tests.',
  },
} as const satisfies Settings;

export function replicaListError(items: readonly string[]): string | undefined {
  if (items.length === 1 && items[0] === '*') return undefined;
  return items.every((item) => /^\d+:\d+$/.test(item)) ? undefined : replicaListFormat;
}
