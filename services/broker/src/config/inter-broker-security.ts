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
    doc: 'Name of the listener that brokers use to connect to each other. Defaults to the listener named after security.inter.broker.protocol.',
  },
  'security.inter.broker.protocol': {
    type: 'string',
    oneOf: securityProtocols,
    doc: 'Security protocol for connections between brokers if inter.broker.listener.name is not set. Defaults to PLAINTEXT.',
  },
  'inter.broker.former.listener.name': {
    type: 'string',
    doc: 'A second listener on which this broker still accepts other brokers while the cluster migrates to inter.broker.listener.name.',
  },
  ...brokerPrincipalsSetting,
  'coordinator.security.protocol': {
    type: 'string',
    oneOf: ['PLAINTEXT', 'SSL'],
    anyCase: true,
    default: 'PLAINTEXT',
    doc: 'Security protocol for connections to the coordinators. SSL uses the certificate and the CAs from the ssl.* settings without a listener prefix.',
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
    const fix = `set ${key} to the principals in the certificates of your brokers, such as User:CN=broker-{id},O=Example`;
    throw new ConfigError(key, `brokers use listener ${interBroker} with SSL, but '${key}' is missing: ${fix}`);
  }
  if (tls['ssl.client.auth'] === 'none') {
    const own = `listener.name.${interBroker.toLowerCase()}.ssl.client.auth`;
    const fix = `set ${own}=required, or requested if clients without a certificate use this listener, too`;
    throw new ConfigError(
      'ssl.client.auth',
      `brokers must present their certificates on listener ${interBroker}: ${fix}`,
    );
  }
  return principals;
}
