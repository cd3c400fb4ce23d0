import type { Settings } from '@naru/config';

/** The broker's session with the coordinators. */
export const coordinatorSettings = {
  'coordinator.connect': {
    type: 'list',
    default: ['127.0.0.1:2181'],
    doc: "host:port of each coordinator's client port, separated by commas.",
  },
  'coordinator.transport': {
    type: 'string',
    oneOf: ['grpc-js', 'built-in'],
    default: 'grpc-js',
    doc: 'The gRPC implementation of the session with the coordinators. It need not match the value of the coordinators.',
  },
  'session.timeout.ms': {
    type: 'int',
    default: 6_000,
    min: 500,
    doc: 'Time without a heartbeat after which the coordinators consider this broker dead, in milliseconds.',
  },
} as const satisfies Settings;
