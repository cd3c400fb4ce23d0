import {
  brokerPrincipalsSetting,
  ConfigError,
  type NodePrincipals,
  parsePrincipals,
  type Settings,
} from '@naru/config';
import { securityProtocols } from '../metadata/endpoint.ts';
import type { Listeners } from './listener-config.ts';
import type { ListenerTlsValues } from './tls-config.ts';

/** How brokers connect and authenticate to each other and to the coordinators. */
export const interBrokerSecuritySettings = {
  'inter.broker.listener.name': {
    type: 'string',
    doc: 'Listener that brokers use to reach each other; default: the one with the name in security.inter.broker.protocol.',
  },
  'security.inter.broker.protocol': {
    type: 'string',
    oneOf: securityProtocols,
    doc: 'Protocol of the listener that brokers use to reach each other, if inter.broker.listener.name is not set; default: PLAINTEXT.',
  },
  'inter.broker.former.listener.name': {
    type: 'string',
    doc: 'Another listener at which this broker still serves other brokers, while the cluster changes to inter.broker.listener.name.',
  },
  ...brokerPrincipalsSetting,
  'coordinator.security.protocol': {
    type: 'string',
    oneOf: ['PLAINTEXT', 'SSL'],
    anyCase: true,
    default: 'PLAINTEXT',
    doc: 'SSL: connections to the coordinators use TLS, with the certificate and the authorities of the ssl.* settings without a prefix.',
  },
} as const satisfies Settings;

const key = 'broker.principals';

/**
 * Returns the principals whose certificates identify brokers, or undefined if brokers do not authenticate. Throws a
 * `ConfigError` if the inter-broker listener uses TLS but brokers could not authenticate on it.
 */
export function brokerPrincipalsOf(
  text: string,
  { bound, interBroker }: Listeners,
  listenerTls: ReadonlyMap<string, ListenerTlsValues>,
): NodePrincipals | undefined {
  const principals = parsePrincipals(key, text);
  if (principals !== undefined && !bound.some(({ protocol }) => protocol === 'SSL')) {
    const fix = 'add one, such as listeners=SSL://:9093, or remove the setting';
    throw new ConfigError(key, `'${key}' protects nothing, because no listener uses SSL: ${fix}`);
  }
  const tls = listenerTls.get(interBroker);
  if (tls === undefined) return principals;
  if (principals === undefined) {
    const fix = `set ${key} to whom the certificates of your brokers name, such as User:CN=broker-{id},O=Example`;
    throw new ConfigError(key, `brokers use listener ${interBroker} with SSL, but '${key}' is missing: ${fix}`);
  }
  if (tls['ssl.client.auth'] === 'none') {
    const own = `listener.name.${interBroker.toLowerCase()}.ssl.client.auth`;
    const fix = `set ${own}=required, or requested if clients without a certificate use this listener, too`;
    throw new ConfigError('ssl.client.auth', `brokers must show their certificates on listener ${interBroker}: ${fix}`);
  }
  return principals;
}
