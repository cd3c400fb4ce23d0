import type { Settings } from './definition.ts';

/** Settings of the process that runs a node, for brokers and coordinators. */
export const processSettings = {
  'max.open.files': {
    type: 'int',
    min: 128,
    doc: 'The number of file descriptors that this node may use for files and connections. The default and the maximum are the process limit (ulimit -n).',
  },
} as const satisfies Settings;
