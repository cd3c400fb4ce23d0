import type { Settings } from '@naru/config';

/** The HTTP port for metrics, readiness and the console. */
export const httpSettings = {
  'metrics.host': {
    type: 'string',
    default: '127.0.0.1',
    doc: 'Address that metrics.port is bound to. An empty value binds all IPv4 and IPv6 interfaces.',
  },
  'metrics.port': {
    type: 'int',
    default: -1,
    min: -1,
    max: 65_535,
    doc: 'Port of the HTTP endpoints /metrics and /readyz. -1 disables them.',
  },
  'console.enable': {
    type: 'boolean',
    doc: 'Whether metrics.port serves the console, which shows the records of all topics without authentication. If unset, the console is served only if other machines cannot reach metrics.host and neither TLS, SASL nor authorization is enabled.',
  },
  'console.write.enable': {
    type: 'boolean',
    default: false,
    doc: 'Whether the console on metrics.port may write records, create topics and reset the offsets of groups.',
  },
} as const satisfies Settings;

export const loggingSettings = {
  'log.file': {
    type: 'string',
    doc: "File for this broker's log messages. Defaults to node.log in node.dir. '-' selects standard output.",
  },
  'log.level': {
    type: 'string',
    default: 'info',
    oneOf: ['debug', 'info', 'warn', 'error', 'silent'],
    doc: 'Minimum level of the messages that are logged.',
  },
} as const satisfies Settings;
