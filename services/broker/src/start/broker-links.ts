import { ConfigError, suggestPrincipals } from '@naru/config';
import { encryptedRuntime, type Runtime } from '@naru/runtime';
import { BrokerGate } from '../security/broker-gate.ts';
import type { ListenerTls } from '../security/listener-tls.ts';
import type { BrokerContext } from './broker-context.ts';

/** The connections to other brokers, and the rules that identify brokers among this broker's clients. */
export interface BrokerLinks {
  /** Connects to the inter-broker listener, with TLS if that listener uses it. */
  readonly runtime: Runtime;
  readonly gate: BrokerGate;
}

/** Throws a `ConfigError` if the other brokers would not accept this broker's identity. */
export function linkBrokers(context: BrokerContext, tls: ReadonlyMap<string, ListenerTls>): BrokerLinks {
  const { runtime, config, logger } = context;
  const { brokerPrincipals: principals, listening } = config;
  const { bound, interBroker, formerInterBroker } = listening;
  const used = new Set([interBroker, ...(formerInterBroker === undefined ? [] : [formerInterBroker])]);
  const gate = new BrokerGate({ listeners: bound, interBroker: used, principals });
  const own = tls.get(interBroker);
  if (own === undefined || principals === undefined) return { runtime, gate };
  checkOwnPrincipal(config, own);
  const open = bound.find(({ listener, protocol }) => listener === formerInterBroker && protocol === 'PLAINTEXT');
  if (open !== undefined) {
    const fix = 'remove inter.broker.former.listener.name when all brokers use the new one';
    logger.warn({ listener: open.listener }, `this listener treats every client as a broker: ${fix}`);
  }
  const encrypted = encryptedRuntime(runtime, own.source, (peer) => {
    const principal = peer && own.principalOf(peer);
    if (principal !== undefined && principals.includes(principal)) return undefined;
    return `${principal ?? 'it'} is not a broker by 'broker.principals'`;
  });
  return { runtime: encrypted, gate };
}

function checkOwnPrincipal(
  { 'broker.id': brokerId, brokerPrincipals }: BrokerContext['config'],
  { ownPrincipal }: ListenerTls,
): void {
  if (ownPrincipal !== undefined && brokerPrincipals?.includes(ownPrincipal, brokerId)) return;
  if (ownPrincipal === undefined) {
    const reason = "no rule in ssl.principal.mapping.rules matches this broker's own certificate";
    throw new ConfigError('ssl.principal.mapping.rules', `other brokers would reject this broker: ${reason}`);
  }
  throw new ConfigError(
    'broker.principals',
    `other brokers would reject this broker: its certificate belongs to ${ownPrincipal}, which is not broker ${brokerId} ` +
      `by 'broker.principals': use another certificate, or set ${suggestPrincipals('broker.principals', ownPrincipal, brokerId)}`,
  );
}
