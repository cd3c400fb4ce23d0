import { groupFlags } from '../consumer-groups/flags.ts';
import type { FlagValues } from '../flags.ts';

export const flags = {
  ...groupFlags,
  topic: {
    ...groupFlags.topic,
    doc: 'With --reset-offsets: a topic, or some of its partitions; with --delete-offsets: a topic',
  },
  keys: {
    kind: 'optional',
    value: 'count',
    doc: 'With --describe: show the keys that hold up the most jobs (20, at most 100), and the job that blocks each',
  },
  'all-topics': { kind: 'switch', doc: 'With --reset-offsets: all topics that the group has read' },
  'reset-offsets': { kind: 'switch', doc: 'Set the start offsets of a group without members' },
  'delete-offsets': { kind: 'switch', doc: 'Delete the progress in some topics of a group without members' },
  'dry-run': { kind: 'switch', doc: 'With --reset-offsets: show the new offsets without setting them' },
  'to-current': { kind: 'switch', doc: 'Reset to the start offset, so that finished records after it are repeated' },
  timeout: { ...groupFlags.timeout, default: '30000' },
} as const;

export type Values = FlagValues<typeof flags>;
