import type { Address, Network } from '@naru/runtime';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { DynamicConfig } from '../config/dynamic-config.ts';
import type { ConnectionLimits } from '../listeners/limits/connection-quota.ts';
import { ListenerSet } from '../listeners/listener-set.ts';
import type { ListenerSecurity } from '../listeners/shared-listener.ts';
import type { Endpoint } from '../metadata/endpoint.ts';
import type { BrokerGate } from '../security/broker-gate.ts';
import type { AuthenticationRules } from '../security/sasl/authenticator.ts';
import { authenticationRules } from './authentication.ts';
import type { BrokerContext } from './broker-context.ts';

export interface Ports {
  readonly listeners: ListenerSet;
  /** The bound address of each listener. */
  readonly addresses: ReadonlyMap<string, Address>;
  /** The advertised addresses. */
  readonly endpoints: readonly Endpoint[];
  readonly logins: ReadonlyMap<string, AuthenticationRules>;
}

/** Binds the ports, because the registration needs them. Connections are only served once the broker has joined. */
export async function bindPorts(
  context: BrokerContext,
  tls: ReadonlyMap<string, ListenerSecurity>,
  brokers: BrokerGate,
): Promise<Ports> {
  const { runtime, config, dynamic, logger, audit, parts } = context;
  const { network, timers, clock, descriptors } = runtime;
  const { bound, interBroker } = config.listening;
  const limits = connectionLimits(dynamic);
  const logins = await authenticationRules(context);
  const edges = { network, timers, clock, descriptors, logger, audit };
  const listeners = new ListenerSet({ ...edges, limits, listeners: bound, interBroker, brokers, tls, logins });
  parts.started('listeners', () => listeners.close());
  const addresses = await listeners.listen();
  return { listeners, logins, addresses, endpoints: advertisedEndpoints(config, addresses, network) };
}

/** As in Kafka, port 0 is replaced by the bound port, and an empty host by the machine's host name. */
function advertisedEndpoints(
  { listening }: BrokerConfig,
  addresses: ReadonlyMap<string, Address>,
  { hostName }: Network,
): readonly Endpoint[] {
  return listening.advertised.map((endpoint) => {
    const { host, port } = endpoint.address;
    const address = { host: host || hostName, port: port || (addresses.get(endpoint.listener)?.port ?? 0) };
    return { ...endpoint, address };
  });
}

function connectionLimits(dynamic: DynamicConfig): ConnectionLimits {
  return {
    get connectionsMax() {
      return dynamic.get('max.connections');
    },
    get perAddressMax() {
      return dynamic.get('max.connections.per.ip');
    },
    get perAddressOverrides() {
      return dynamic.connectionsPerAddress;
    },
    ofListener: (name) => dynamic.limitOf(name, 'max.connections'),
  };
}
