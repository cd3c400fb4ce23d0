import type { BrokerRegistration } from './znode-codecs.ts';

type Brokers = ReadonlyMap<number, Pick<BrokerRegistration, 'hostId' | 'endpoints'>>;

const cache = new WeakMap<Brokers, ReadonlyMap<number, string>>();

/** The host of each registered broker. */
export function hostsOf(brokers: Brokers): ReadonlyMap<number, string> {
  const cached = cache.get(brokers);
  if (cached !== undefined) return cached;
  const hosts = new Map<number, string>();
  for (const [id, { hostId, endpoints }] of brokers) hosts.set(id, hostId ?? endpoints[0]?.address.host ?? '');
  cache.set(brokers, hosts);
  return hosts;
}

export function isLocalhost(name: string): boolean {
  return name === 'localhost' || name === '127.0.0.1' || name === '::1';
}
