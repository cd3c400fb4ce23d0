import type { Settings } from '@naru/config';

/** The broker's session with the coordinators. */
export const coordinatorSettings = {
  'coordinator.connect': {
    type: 'list',
    default: ['127.0.0.1:2181'],
    doc: "host:port of each coordinator's client port, separated by commas. The broker also remembers the members that the coordinators report.",
  },
  'coordinator.transport': {
    type: 'string',
    oneOf: ['grpc-js', 'built-in'],
    default: 'grpc-js',
    doc: 'The gRPC implementation of the session with the coordinators. It need not match the value of the coordinators.',
  },
  'metadata.backup.delay.ms': {
    type: 'int',
    default: 1_000,
    min: -1,
    doc: 'Time after a change until the broker saves the addresses of the coordinators and the assignments and settings of topics in its data directories, in milliseconds. A recovery of the coordinators uses this backup. -1 disables it.',
  },
  'session.timeout.ms': {
    type: 'int',
    default: 6_000,
    min: 500,
    doc: 'Time without a heartbeat after which the coordinators consider this broker dead, in milliseconds. Unless this setting is specified, fast.failover.enable replaces a silent broker sooner.',
  },
} as const satisfies Settings;
