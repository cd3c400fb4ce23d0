import {
  ConfigError,
  type ConfigValues,
  defineConfig,
  metricsTokenSettings,
  type Port,
  type Settings,
  sslSettings,
  trustedNetworkSetting,
} from '@naru/config';
import { type Address, formatAddress } from '@naru/runtime';
import type { SslValues } from '@naru/runtime/certificates';

/** The settings of a `RestServer` besides those of TLS. A service adds them to its own table. */
export const restSettings = {
  listeners: {
    type: 'list',
    doc: 'The addresses of the REST API, such as http://0.0.0.0:8083 or https://:8443. By default, only this machine can connect.',
  },
  'rest.users.file': {
    type: 'string',
    doc: 'A properties file with a line USER=PASSWORD for each user of HTTP Basic authentication. These users have all permissions. Changes apply at once.',
  },
  'rest.bearer.token': {
    type: 'string',
    isSecret: true,
    doc: 'A token that authenticates requests with the header Authorization: Bearer TOKEN.',
  },
  ...trustedNetworkSetting,
  'rest.host.names': {
    type: 'list',
    default: [],
    doc: 'Further DNS names by which browsers address this server, such as the name of a proxy.',
  },
  'rest.request.max.bytes': {
    type: 'int',
    default: 4_194_304,
    min: 1_024,
    doc: 'The maximum size of the body of a request.',
  },
  'access.control.allow.origin': {
    type: 'list',
    default: [],
    doc: 'The origins of web pages that may call the API, or * for all.',
  },
  'access.control.allow.methods': {
    type: 'list',
    default: [],
    doc: 'The methods that the pages of access.control.allow.origin may use. The default is GET, POST and HEAD.',
  },
} as const satisfies Settings;

/** The further settings of a `RestServer` that has probes, metrics and a connection to the brokers. */
export const clusterRestSettings = {
  'rest.cluster.users.enable': {
    type: 'boolean',
    default: false,
    doc: "Whether the API accepts the cluster's users, with the permissions that follow from their ACLs. This server's own user needs Describe on the cluster.",
  },
  'rest.http.probes.only': {
    type: 'boolean',
    default: true,
    doc: 'Whether an http listener beside an https listener serves only probes and metrics.',
  },
  ...metricsTokenSettings,
} as const satisfies Settings;

export type RestValues = ConfigValues<typeof restSettings> & Partial<ConfigValues<typeof clusterRestSettings>>;

/** Returns the listeners that serve more than probes and metrics. */
export function apiListeners(listeners: readonly Listener[], values: RestValues): readonly Listener[] {
  const encrypted = listeners.filter(({ isEncrypted }) => isEncrypted);
  return encrypted.length > 0 && values['rest.http.probes.only'] ? encrypted : listeners;
}

/** The ports of the API. `hasUsers` says whether each request needs credentials. Throws `ConfigError`. */
export function apiPorts(
  listeners: readonly Listener[],
  properties: Readonly<Record<string, unknown>>,
  hasUsers: boolean,
): readonly Port[] {
  return listeners.map(({ isEncrypted, ...address }) => ({
    key: 'listeners',
    name: `the listener ${isEncrypted ? 'https' : 'http'}://${formatAddress(address)}`,
    host: address.host,
    isAuthenticated: hasUsers || (isEncrypted && parseHttpsSettings(properties)['ssl.client.auth'] === 'required'),
    fix: "set 'rest.users.file' or 'rest.bearer.token', or bind it to localhost",
  }));
}

export interface Listener extends Address {
  readonly isEncrypted: boolean;
}

/** Parses `listeners`. An empty host stands for all interfaces. Throws `ConfigError`. */
export function parseListeners(listeners: readonly string[] | undefined, defaultPort: number): Listener[] {
  if (!listeners?.length) return [{ host: 'localhost', port: defaultPort, isEncrypted: false }];
  return listeners.map((text) => {
    const [, scheme, host = '', port] = /^(https?):\/\/(\[[^\]]+\]|[\w.-]*):(\d{1,5})\/?$/i.exec(text) ?? [];
    if (scheme === undefined || Number(port) > 65_535) {
      throw new ConfigError('listeners', `'listeners' has '${text}': write http://HOST:PORT or https://HOST:PORT`);
    }
    return { host: host.replace(/^\[|\]$/g, ''), port: Number(port), isEncrypted: scheme.length === 5 };
  });
}

/** The prefix of the TLS settings of a `RestServer`. */
export const httpsPrefix = 'listeners.https.';

/** The TLS settings of a `RestServer`, without their prefix. */
export const httpsSettings = {
  ...sslSettings,
  'ssl.client.auth': {
    type: 'string',
    oneOf: ['none', 'requested', 'required'],
    anyCase: true,
    default: 'none',
    doc: 'Whether clients must present a certificate that the truststore accepts.',
  },
} as const satisfies Settings;

/**
 * Returns the TLS settings of the API. As in Kafka Connect, they are the `listeners.https.ssl.*` settings if there are
 * any, and otherwise the `ssl.*` settings. Throws `ConfigError`.
 */
export function parseHttpsSettings(properties: Readonly<Record<string, unknown>>): SslValues {
  const prefix = Object.keys(properties).some((key) => key.startsWith(httpsPrefix)) ? httpsPrefix : '';
  const given = Object.keys(httpsSettings).map((key) => [key, properties[prefix + key]]);
  return defineConfig(httpsSettings).parse(Object.fromEntries(given));
}
