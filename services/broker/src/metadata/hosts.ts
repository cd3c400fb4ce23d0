import type { BrokerRegistration } from './znode-codecs.ts';

type Brokers = ReadonlyMap<number, Pick<BrokerRegistration, 'hostId' | 'endpoints'>>;

const cache = new WeakMap<Brokers, ReadonlyMap<number, string>>();

/**
 * The host of each registered broker. A broker of an earlier release registers none, and is assumed to share a host
 * with the brokers that advertise the same names.
 */
export function hostsOf(brokers: Brokers): ReadonlyMap<number, string> {
  const cached = cache.get(brokers);
  if (cached !== undefined) return cached;
  const byNames = new Map<string, string>();
  for (const broker of brokers.values()) if (broker.hostId) byNames.set(namesOf(broker), broker.hostId);
  const hosts = new Map<number, string>();
  for (const [id, broker] of brokers) hosts.set(id, broker.hostId ?? byNames.get(namesOf(broker)) ?? namesOf(broker));
  cache.set(brokers, hosts);
  return hosts;
}

function namesOf({ endpoints }: Pick<BrokerRegistration, 'endpoints'>): string {
  const names = endpoints.map(({ address }) => (isLocalhost(address.host) ? 'localhost' : address.host));
  return [...new Set(names)].sort().join();
}

export function isLocalhost(name: string): boolean {
  return name === 'localhost' || name === '127.0.0.1' || name === '::1';
}
