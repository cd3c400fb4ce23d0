import type { Settings } from '@naru/config';

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

export const storageSettings = {
  'node.dir': {
    type: 'string',
    doc: 'Directory for the files node.pid and node.log. Defaults to the first writable directory of log.dirs.',
  },
  'log.dirs': {
    type: 'string',
    default: 'data',
    doc: 'Data directories, separated by commas. Use one directory for each disk.',
  },
  'cordoned.log.dirs': {
    type: 'list',
    default: [],
    doc: 'Data directories that receive no new replicas while another directory of the broker works.',
  },
  'log.dir.failure.timeout.ms': {
    type: 'long',
    default: 30_000,
    min: 1,
    doc: 'How long one of several data directories may hang before it goes offline, in milliseconds. Values below replica.handover.timeout.ms are raised to it.',
  },
  'log.dir.min.free.bytes': {
    type: 'long',
    min: 0,
    doc: 'With less free space on the disk of a data directory, the broker rejects records, and keeps the rest for offsets and metadata. The default is a sixteenth of the disk, but at least 1 MiB and at most 8 MiB.',
  },
  'replica.alter.log.dirs.io.max.bytes.per.second': {
    type: 'long',
    default: 64 * mebibyte,
    min: 0,
    doc: 'Maximum rate at which replicas are copied between the data directories of the broker, in bytes per second.',
  },
  'log.memory.bytes': {
    type: 'long',
    default: 32 * mebibyte,
    min: 0,
    doc: 'Memory for the newest batches of the partitions that the broker leads, in bytes. Followers and consumers that keep up read from it. Appends that wait for their sync can use the same amount again, or up to 64 MiB if this is not set.',
  },
  'log.journal.bytes': {
    type: 'long',
    default: 256 * mebibyte,
    min: 0,
    doc: 'Maximum size of the journal of each data directory, in bytes. The journal makes the small appends of all partitions durable with one sync. It takes at least 8 KiB and otherwise at most 1/32 of the disk. With 0, there is no journal, and each log syncs its own files.',
  },
  'log.flush.offset.checkpoint.interval.ms': {
    type: 'long',
    default: 60_000,
    min: 1,
    doc: 'Interval at which logs are flushed, and recovery points and high watermarks are written, in milliseconds.',
  },
  'log.retention.check.interval.ms': {
    type: 'long',
    default: 300_000,
    min: 1,
    doc: 'Interval at which expired segments and producer ids are removed, in milliseconds.',
  },
  'producer.id.expiration.ms': {
    type: 'long',
    default: 86_400_000,
    min: 1,
    doc: 'How long a partition retains the state of an inactive idempotent producer, in milliseconds.',
  },
  'producer.id.eviction.min.idle.ms': {
    type: 'long',
    default: 600_000,
    min: 1,
    doc: 'How long a producer must have been idle before a broker that lacks memory may remove its state, in milliseconds. Keep it above the `delivery.timeout.ms` of all producers.',
  },
  'memory.budget.bytes': {
    type: 'long',
    min: -1,
    doc: 'The memory by which the broker decides when to warn, evict idle producers and refuse new state, in bytes. The default is the limit of its heap. With -1, the broker does none of these, and exits when its heap is full.',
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
    doc: 'How long the log cleaner sleeps when no log needs compaction, in milliseconds.',
  },
  'log.cleaner.dedupe.buffer.size': {
    type: 'long',
    default: 128 * mebibyte,
    min: kibibyte,
    max: 4 * 1024 * mebibyte,
    doc: 'Memory that the log cleaner uses for the keys of one pass, in bytes. Each key takes 24 bytes. The memory is allocated only during a pass.',
  },
  'log.cleaner.state.min.bytes': {
    type: 'long',
    default: mebibyte,
    min: kibibyte,
    doc: 'How much history a partition of an internal topic may hold before the log cleaner rolls and cleans it, in bytes. With more tombstones and transaction markers than this, they are kept for only four times log.cleaner.backoff.ms. A larger value makes the failover of a coordinator slower.',
  },
  'log.cleaner.io.max.bytes.per.second': {
    type: 'double',
    default: Number.MAX_VALUE,
    min: 1,
    doc: 'Maximum read rate of the log cleaner, in bytes per second.',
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
    doc: 'Time from the start of one scrubbing pass over all logs to the start of the next, in milliseconds.',
  },
  'log.scrub.io.max.bytes.per.second': {
    type: 'long',
    default: 4_194_304,
    min: 1_024,
    doc: 'Maximum read rate of the scrubber, in bytes per second.',
  },
} as const satisfies Settings;
