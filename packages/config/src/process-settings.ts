import type { Settings } from './definition.ts';

/** Settings of the process that runs a node, for brokers and coordinators. */
export const processSettings = {
  'host.id': {
    type: 'string',
    lengthMax: 255,
    doc: 'The name of the machine on which this node runs. Nodes with the same value count as one in the fault model. Set it on all nodes of a machine or on none. By default, nodes that share a running kernel have the same value, also in containers.',
  },
  'max.open.files': {
    type: 'int',
    min: 128,
    doc: 'The number of file descriptors that this node may use for files and connections. The default and the maximum are the process limit (ulimit -n).',
  },
  'process.freeze.timeout.ms': {
    type: 'int',
    default: 60_000,
    min: 0,
    doc: 'The CPU time that the main thread may use without a turn of the event loop. The node then logs a stack trace and ends, so that it can be restarted. 0 disables the limit. It applies on Linux once the node is ready, and not to a node that is embedded in another program.',
  },
} as const satisfies Settings;

export const metricsTokenSettings = {
  'metrics.token.file': {
    type: 'string',
    doc: 'A file with a bearer token. If it is set, metrics and probes name topics, groups, users and connectors only to clients that send the token. If it is not set, a secured node names them only to its own host. Changes apply at once, and no token is valid while the file is missing.',
  },
} as const satisfies Settings;
