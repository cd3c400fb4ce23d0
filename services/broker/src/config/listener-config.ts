import { ConfigError } from '@naru/config';
import { type Endpoint, parseEndpointUri, type SecurityProtocol, securityProtocols } from '../metadata/endpoint.ts';

/** The settings that describe a broker's listeners (KIP-103, KIP-291). */
export interface ListenerSettings {
  readonly listeners: readonly string[];
  readonly 'advertised.listeners': readonly string[] | undefined;
  readonly 'listener.security.protocol.map': readonly string[];
  readonly 'inter.broker.listener.name': string | undefined;
  readonly 'security.inter.broker.protocol': SecurityProtocol | undefined;
  readonly 'inter.broker.former.listener.name'?: string | undefined;
  readonly 'authorizer.class.name'?: string | undefined;
}

export const listenerKeys: readonly (keyof ListenerSettings)[] = [
  'listeners',
  'advertised.listeners',
  'listener.security.protocol.map',
  'inter.broker.listener.name',
  'security.inter.broker.protocol',
  'inter.broker.former.listener.name',
];

export interface Listeners {
  /** The addresses to bind. Port 0 selects a free port. */
  readonly bound: readonly Endpoint[];
  /**
   * The addresses for clients and other brokers. Port 0 stands for the bound port, and an empty host for the name of
   * the machine.
   */
  readonly advertised: readonly Endpoint[];
  /** The name of the listener that brokers use to reach each other. */
  readonly interBroker: string;
  /** A second listener that accepts brokers while the cluster migrates to `interBroker`. */
  readonly formerInterBroker?: string | undefined;
  /** Says so if `interBroker` is not the listener that the settings name. */
  readonly remarks?: readonly string[];
}

/** Applies Kafka's rules (`SocketServerConfigs`, `KafkaConfig.validateValues`). Throws `ConfigError`. */
export function parseListeners(settings: ListenerSettings, hasNoPeers = false): Listeners {
  const protocols = protocolsByName(settings['listener.security.protocol.map']);
  const bound = endpointsOf('listeners', settings.listeners, protocols);
  requireDistinctPorts(bound, settings.listeners);
  const given = settings['advertised.listeners'];
  const advertised = given === undefined ? bound : endpointsOf('advertised.listeners', given, protocols);
  requireAdvertisable(bound, advertised);
  const named = interBrokerOf(settings, advertised);
  const interBroker = substituteFor(named, settings, advertised) ?? named;
  if (!hasNoPeers) rejectSasl(interBroker, settings, bound);
  const listeners = {
    bound,
    advertised,
    interBroker,
    formerInterBroker: formerInterBrokerOf(settings, interBroker, bound),
  };
  if (interBroker === named) return listeners;
  return {
    ...listeners,
    remarks: [`brokers do not use SASL with each other, so they use listener ${interBroker} instead of ${named}`],
  };
}

/**
 * Returns a PLAINTEXT listener that can replace a SASL_PLAINTEXT listener between brokers. Without an authorizer, Kafka
 * already lets every client of that listener send the requests of a broker, so no protection is lost.
 */
function substituteFor(name: string, settings: ListenerSettings, advertised: readonly Endpoint[]): string | undefined {
  const usesSasl = advertised.some(({ listener, protocol }) => listener === name && protocol === 'SASL_PLAINTEXT');
  if (!usesSasl || settings['authorizer.class.name']) return undefined;
  return advertised.find(({ protocol }) => protocol === 'PLAINTEXT')?.listener;
}

function fail(key: string, message: string): never {
  throw new ConfigError(key, message);
}

function namesOf(endpoints: readonly Endpoint[]): string {
  return endpoints.map(({ listener }) => listener).join(',');
}

function protocolsByName(items: readonly string[]): ReadonlyMap<string, SecurityProtocol> {
  const key = 'listener.security.protocol.map';
  const protocols = new Map<string, SecurityProtocol>();
  for (const item of items) {
    const [name = '', value, ...rest] = item.split(':').map((part) => part.trim().toUpperCase());
    const protocol = securityProtocols.find((known) => known === value);
    if (name === '' || value === undefined || rest.length > 0)
      fail(key, `'${key}' has '${item}', which is not NAME:PROTOCOL`);
    if (protocol === undefined) {
      fail(
        key,
        `'${key}' has the unknown security protocol ${value}; valid protocols are ${securityProtocols.join(', ')}`,
      );
    }
    if (protocols.has(name)) fail(key, `'${key}' names listener ${name} twice`);
    protocols.set(name, protocol);
  }
  return protocols;
}

function endpointsOf(
  key: string,
  uris: readonly string[],
  protocols: ReadonlyMap<string, SecurityProtocol>,
): readonly Endpoint[] {
  if (uris.length === 0) fail(key, `'${key}' must name at least one listener, such as PLAINTEXT://host:9092`);
  const endpoints = uris.map((uri) => {
    const parsed = parseEndpointUri(uri);
    if (parsed === undefined)
      fail(key, `'${key}' has '${uri}', which is not NAME://host:port, such as PLAINTEXT://host:9092`);
    const protocol = protocols.get(parsed.listener);
    if (protocol === undefined) {
      const map = 'listener.security.protocol.map';
      fail(
        key,
        `no security protocol is defined for listener ${parsed.listener}; add ${parsed.listener}:PLAINTEXT to ${map}`,
      );
    }
    return { ...parsed, protocol };
  });
  if (new Set(endpoints.map(({ listener }) => listener)).size < endpoints.length) {
    fail(key, `each listener must have a different name, ${key}: ${uris.join(',')}`);
  }
  return endpoints;
}

/** Two listeners may share a port when one has an IPv4 and the other an IPv6 address (KIP-797). */
function requireDistinctPorts(bound: readonly Endpoint[], uris: readonly string[]): void {
  for (const [i, { address: one }] of bound.entries()) {
    for (const { address: other } of bound.slice(i + 1)) {
      if (one.port === 0 || one.port !== other.port) continue;
      const isIpv4 = [one, other].filter(({ host }) => /^[\d.]+$/.test(host)).length;
      const isIpv6 = [one, other].filter(({ host }) => host.includes(':')).length;
      if (isIpv4 === 1 && isIpv6 === 1) continue;
      fail(
        'listeners',
        `each listener must have a different port, unless one has an IPv4 and the other an IPv6 address, listeners: ${uris.join(',')}`,
      );
    }
  }
}

function requireAdvertisable(bound: readonly Endpoint[], advertised: readonly Endpoint[]): void {
  const key = 'advertised.listeners';
  for (const { listener, address } of advertised) {
    if (!bound.some((endpoint) => endpoint.listener === listener)) {
      fail(
        key,
        `${key} must be a subset of the listeners that are defined in listeners: found ${namesOf(advertised)}, but listeners defines ${namesOf(bound)}`,
      );
    }
    if (address.host === '0.0.0.0' || address.host === '::') {
      fail(
        key,
        `${key} cannot use the nonroutable meta-address ${address.host} (listener ${listener}); use an address or a name that clients can reach`,
      );
    }
  }
}

/** Brokers authenticate with certificates, not with SASL. */
function rejectSasl(interBroker: string, settings: ListenerSettings, bound: readonly Endpoint[]): void {
  const protocol = bound.find(({ listener }) => listener === interBroker)?.protocol;
  if (protocol === 'PLAINTEXT' || protocol === 'SSL') return;
  const port = Math.max(9_100, ...bound.map(({ address }) => address.port)) + 100;
  const uri = `BROKERS://127.0.0.1:${port > 65_535 ? 9_200 : port}`;
  const changes = [
    `add ${uri} to listeners${settings['advertised.listeners'] === undefined ? '' : ' and advertised.listeners'}`,
    `set listener.security.protocol.map=${[...settings['listener.security.protocol.map'], 'BROKERS:PLAINTEXT'].join(',')}`,
    ...(settings['security.inter.broker.protocol'] === undefined ? [] : ['remove security.inter.broker.protocol']),
    'set inter.broker.listener.name=BROKERS',
  ];
  const withTls =
    'map it as BROKERS:SSL and set inter.broker.listener.name=BROKERS, broker.principals and listener.name.brokers.ssl.client.auth=required';
  // With an authorizer, anonymous brokers would need permissions that every other anonymous client would share.
  const fix = settings['authorizer.class.name']
    ? `add ${uri} to the listeners, ${withTls}`
    : `${changes.join(', ')}. That listener does not authenticate; for several hosts, replace 127.0.0.1 by an address on a private network and set network.trusted=true. For TLS instead, ${withTls}`;
  fail(
    'inter.broker.listener.name',
    `brokers do not use SASL with each other, but listener ${interBroker} uses ${protocol}. Give them their own listener: ${fix}`,
  );
}

function formerInterBrokerOf(
  settings: ListenerSettings,
  interBroker: string,
  bound: readonly Endpoint[],
): string | undefined {
  const key = 'inter.broker.former.listener.name';
  const name = settings[key]?.toUpperCase();
  if (!name) return undefined;
  if (name === interBroker) fail(key, `${key} must differ from ${interBroker}, the current inter-broker listener`);
  if (!bound.some(({ listener }) => listener === name)) {
    fail(
      key,
      `${key} must be a listener name defined in listeners: it is ${name}, but the defined names are ${namesOf(bound)}`,
    );
  }
  rejectSasl(name, settings, bound);
  return name;
}

function interBrokerOf(settings: ListenerSettings, advertised: readonly Endpoint[]): string {
  const key = 'inter.broker.listener.name';
  const { [key]: given, 'security.inter.broker.protocol': protocol } = settings;
  if (given !== undefined && protocol !== undefined) {
    fail(key, `only one of ${key} and security.inter.broker.protocol can be set`);
  }
  const name = (given ?? protocol ?? 'PLAINTEXT').toUpperCase();
  if (!advertised.some(({ listener }) => listener === name)) {
    fail(
      key,
      `${key} must be a listener name defined in advertised.listeners: it is ${name}, but the defined names are ${namesOf(advertised)}`,
    );
  }
  return name;
}
