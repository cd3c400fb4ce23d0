import type { BrokerImage, MetadataImage } from '../../metadata/metadata-image.ts';
import { list } from './condition-text.ts';

/** Returns the addresses of this broker that other brokers have registered too. All of them report the same text. */
export function sharedAddresses({ brokers }: MetadataImage, brokerId: number): string | undefined {
  const texts = addressesOf(brokers.get(brokerId)).flatMap((address) => {
    const ids = idsOf(brokers, (broker) => addressesOf(broker).includes(address));
    return ids.length > 1 ? `${list('broker', ids)} advertise the same address, ${address}` : [];
  });
  return texts.join('; ') || undefined;
}

/** The first broker with a listener reports those that lack it, because its clients may not reach the controller. */
export function missingListeners({ brokers }: MetadataImage, brokerId: number): string | undefined {
  const texts = (brokers.get(brokerId)?.endpoints ?? []).flatMap(({ listener }) => {
    const having = idsOf(brokers, ({ endpoints }) => endpoints.some((endpoint) => endpoint.listener === listener));
    const lacking = idsOf(brokers, ({ id }) => !having.includes(id));
    if (lacking.length === 0 || having[0] !== brokerId) return [];
    return `${list('broker', lacking)} ${lacking.length === 1 ? 'has' : 'have'} no listener ${listener}`;
  });
  return texts.join('; ') || undefined;
}

function addressesOf(broker: BrokerImage | undefined): string[] {
  return (broker?.endpoints ?? []).map(({ address }) => `${address.host.toLowerCase()}:${address.port}`);
}

function idsOf(brokers: MetadataImage['brokers'], matches: (broker: BrokerImage) => boolean): number[] {
  return [...brokers.values()]
    .filter(matches)
    .map(({ id }) => id)
    .sort((a, b) => a - b);
}
