import { metricsTokenSettings, type Settings } from '@naru/config';
import { consoleServiceSettings } from './console-service-settings.ts';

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
  ...metricsTokenSettings,
  'console.enable': {
    type: 'boolean',
    doc: 'Whether metrics.port serves the console. If unset, it is served if users can sign in, or if other machines cannot reach metrics.host and neither TLS, SASL nor authorization is enabled.',
  },
  'console.write.enable': {
    type: 'boolean',
    doc: 'Whether the console may write records and change the cluster. If unset, it may do so only for users who have signed in.',
  },
  'console.authentication.enable': {
    type: 'boolean',
    default: true,
    doc: 'Whether users must sign in to the console of a broker that has a SASL listener. Without authentication, the console shows all records to every visitor.',
  },
  'console.listener.name': {
    type: 'string',
    doc: 'The SASL listener whose mechanisms and certificate the console uses. Connect and the schema registry accept the same users. Defaults to the first that requires no client certificate, preferably with TLS.',
  },
  'console.trusted.proxies': {
    type: 'list',
    doc: 'The IP addresses or CIDR ranges of the proxies whose X-Forwarded-Proto and X-Forwarded-For headers the console believes.',
  },
  'console.host.names': {
    type: 'list',
    doc: 'Further DNS names by which browsers may address a console without authentication, such as the name of a proxy.',
  },
  'console.session.timeout.ms': {
    type: 'int',
    default: 28_800_000,
    min: 1_000,
    doc: 'The time after which a user of the console must sign in again.',
  },
  'console.history.interval.ms': {
    type: 'int',
    default: 10_000,
    min: 100,
    doc: "The time between the samples of the console's charts, which show 360 samples. Use the same value on all brokers.",
  },
  ...consoleServiceSettings,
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
