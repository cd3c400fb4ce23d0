import type { Settings } from '@naru/config';

const replicaListFormat = "it must be a comma-separated list of partition:broker, or '*' for all replicas";
const oneFormat = 'there is only one record format, v2';
const asProduced = 'batches are stored as the producer compressed them';
const notTiered = 'there is no tiered storage, so all segments are local';
const decidedByBroker = 'the broker decides this itself';
const flushed = 'flush.before.ack decides what a response waits for';

/**
 * Kafka's topic settings that have no effect in Naru. MirrorMaker, Terraform, Strimzi and other tools write them and
 * read them back, so they are validated, stored and returned. Only values that require an unsupported feature are
 * rejected.
 */
export const keptTopicSettings = {
  'compression.type': {
    type: 'string',
    default: 'producer',
    oneOf: ['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'],
    withoutEffect: asProduced,
    doc: 'Codec of the stored batches.',
  },
  'compression.gzip.level': {
    type: 'int',
    default: -1,
    min: -1,
    max: 9,
    refuse: (level) => (level === 0 ? 'it must be -1 or from 1 to 9' : undefined),
    withoutEffect: asProduced,
    doc: 'Level of gzip.',
  },
  'compression.lz4.level': {
    type: 'int',
    default: 9,
    min: 1,
    max: 17,
    withoutEffect: asProduced,
    doc: 'Level of lz4.',
  },
  'compression.zstd.level': {
    type: 'int',
    default: 3,
    min: -131_072,
    max: 22,
    withoutEffect: asProduced,
    doc: 'Level of zstd.',
  },
  'max.decompressed.message.bytes': {
    type: 'int',
    default: 2_147_483_639,
    min: 1,
    max: 2_147_483_639,
    withoutEffect: 'max.message.bytes limits the compressed batches',
    doc: 'Largest batch after decompression, bytes.',
  },
  'flush.messages': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 1,
    withoutEffect: flushed,
    doc: 'Records after which a log is synced.',
  },
  'flush.ms': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 0,
    withoutEffect: flushed,
    doc: 'Time after which a log is synced, milliseconds.',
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
    doc: 'Largest random time by which a segment is closed earlier than segment.ms, milliseconds.',
  },
  'leader.replication.throttled.replicas': {
    type: 'list',
    default: [],
    refuse: replicaListError,
    withoutEffect: 'the followers limit the rate, with follower.replication.throttled.replicas',
    doc: 'Replicas whose leaders send at the throttled rate.',
  },
  'remote.storage.enable': {
    type: 'boolean',
    default: false,
    refuse: (wanted) => (wanted ? 'there is no tiered storage' : undefined),
    withoutEffect: notTiered,
    doc: 'Whether old segments are moved to remote storage.',
  },
  'remote.log.copy.disable': {
    type: 'boolean',
    default: false,
    withoutEffect: notTiered,
    doc: 'Whether copying segments to remote storage is disabled.',
  },
  'remote.log.delete.on.disable': {
    type: 'boolean',
    default: false,
    withoutEffect: notTiered,
    doc: 'Whether remote segments are deleted when remote.storage.enable becomes false.',
  },
  'remote.copy.lag.ms': {
    type: 'long',
    default: 0,
    min: -1,
    withoutEffect: notTiered,
    doc: 'Age at which a segment is copied to remote storage, milliseconds.',
  },
  'remote.copy.lag.bytes': {
    type: 'long',
    default: -1,
    min: -1,
    withoutEffect: notTiered,
    doc: 'Bytes behind the end of the log at which a segment is copied to remote storage.',
  },
  'local.retention.ms': {
    type: 'long',
    default: -2,
    min: -2,
    withoutEffect: notTiered,
    doc: 'retention.ms of the local part of a log; -2: the same.',
  },
  'local.retention.bytes': {
    type: 'long',
    default: -2,
    min: -2,
    withoutEffect: notTiered,
    doc: 'retention.bytes of the local part of a log; -2: the same.',
  },
  'errors.deadletterqueue.group.enable': {
    type: 'boolean',
    default: false,
    refuse: (wanted) => (wanted ? 'there are no share groups' : undefined),
    withoutEffect: 'there are no share groups',
    doc: 'Whether share groups may write rejected records to this topic.',
  },
  'message.format.version': { type: 'string', isOutdated: true, withoutEffect: oneFormat, doc: 'Format of records.' },
  'message.downconversion.enable': {
    type: 'boolean',
    isOutdated: true,
    withoutEffect: oneFormat,
    doc: 'Whether old consumers get records in an older format.',
  },
  'internal.segment.bytes': {
    type: 'int',
    isOutdated: true,
    refuse: () => "it is only for Kafka's own tests; use segment.bytes",
    doc: 'Size of a segment in tests.',
  },
} as const satisfies Settings;

export function replicaListError(items: readonly string[]): string | undefined {
  if (items.length === 1 && items[0] === '*') return undefined;
  return items.every((item) => /^\d+:\d+$/.test(item)) ? undefined : replicaListFormat;
}
