import type { Settings } from '@naru/config';

/** How this broker uses the object store. Its location is part of the cluster's metadata. */
export const backupSettings = {
  'backup.scrub.interval.ms': {
    type: 'long',
    default: 14 * 86_400_000,
    min: 1,
    doc: 'Time over which the background check spreads one download of all records in the backup, in milliseconds.',
  },
  'backup.spread.max.ms': {
    type: 'int',
    default: 75_000,
    min: 0,
    doc: 'Longest time over which the uploads of a scheduled restore point are spread, in milliseconds. With 0, a point is complete sooner, but slows the clients more.',
  },
  'remote.log.manager.copy.max.bytes.per.second': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 1,
    doc: 'Maximum rate at which the broker uploads records to the object store, in bytes per second.',
  },
  'remote.log.manager.fetch.max.bytes.per.second': {
    type: 'long',
    default: Number.MAX_SAFE_INTEGER,
    min: 1,
    doc: 'Maximum rate at which the broker downloads records from the object store, in bytes per second.',
  },
} as const satisfies Settings;
