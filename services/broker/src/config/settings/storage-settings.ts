import type { Settings } from '@naru/config';

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

export const storageSettings = {
  'node.dir': { type: 'string', doc: 'Directory of the files node.pid and node.log; default: log.dirs.' },
  'log.dirs': { type: 'string', default: 'data', doc: 'Data directory.' },
  'log.memory.bytes': {
    type: 'long',
    default: 64 * mebibyte,
    min: 0,
    doc: 'Memory for the newest batches of all partitions, bytes. Followers and consumers that keep up read from it.',
  },
  'log.flush.offset.checkpoint.interval.ms': {
    type: 'long',
    default: 60_000,
    min: 1,
    doc: 'Interval at which logs are flushed, and recovery points and high watermarks are written, milliseconds.',
  },
  'log.retention.check.interval.ms': {
    type: 'long',
    default: 300_000,
    min: 1,
    doc: 'Interval at which expired segments and producer ids are removed, milliseconds.',
  },
  'producer.id.expiration.ms': {
    type: 'long',
    default: 86_400_000,
    min: 1,
    doc: 'How long a partition keeps the state of an idempotent producer that sends nothing, milliseconds.',
  },
} as const satisfies Settings;

export const compactionSettings = {
  'log.cleaner.enable': {
    type: 'boolean',
    default: true,
    doc: 'Whether this broker compacts the logs of compacted topics.',
  },
  'log.cleaner.backoff.ms': {
    type: 'long',
    default: 15_000,
    min: 1,
    doc: 'Pause of the log cleaner when no log needs compaction, milliseconds.',
  },
  'log.cleaner.dedupe.buffer.size': {
    type: 'long',
    default: 128 * mebibyte,
    min: kibibyte,
    max: 4 * 1024 * mebibyte,
    doc: 'Memory of the log cleaner for the keys of one pass, bytes: 24 per key, allocated only during a pass.',
  },
  'log.cleaner.io.max.bytes.per.second': {
    type: 'double',
    default: Number.MAX_VALUE,
    min: 1,
    doc: 'Limit of what the log cleaner reads, bytes per second.',
  },
} as const satisfies Settings;

/** The background verification of stored records. */
export const scrubSettings = {
  'log.scrub.enable': {
    type: 'boolean',
    default: true,
    doc: 'Whether the broker verifies its log segments in the background and repairs corrupt ones from another replica.',
  },
  'log.scrub.interval.ms': {
    type: 'long',
    default: 3_600_000,
    min: 1,
    doc: 'Time from the start of one scrubbing pass over all logs to the start of the next, milliseconds.',
  },
  'log.scrub.io.max.bytes.per.second': {
    type: 'long',
    default: 4_194_304,
    min: 1_024,
    doc: 'Limit of what the scrubber reads, bytes per second.',
  },
} as const satisfies Settings;
