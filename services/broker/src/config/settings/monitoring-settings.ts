import type { Settings } from '@naru/config';

/** The HTTP port for metrics, readiness and the console. */
export const httpSettings = {
  'metrics.host': { type: 'string', default: '127.0.0.1', doc: 'Address that metrics.port is bound to.' },
  'metrics.port': {
    type: 'int',
    default: -1,
    min: -1,
    max: 65_535,
    doc: 'Port of the HTTP endpoints /metrics and /readyz; -1: none.',
  },
  'console.enable': {
    type: 'boolean',
    doc: 'Whether metrics.port serves the console, which shows the records of all topics without a login. Unset: only if metrics.host is an address that other machines cannot reach, and there is no TLS, SASL or access control.',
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
    doc: "File for this broker's log messages; default: node.log in node.dir; '-': standard output.",
  },
  'log.level': {
    type: 'string',
    default: 'info',
    oneOf: ['debug', 'info', 'warn', 'error', 'silent'],
    doc: 'Lowest level of log messages that are written.',
  },
} as const satisfies Settings;
