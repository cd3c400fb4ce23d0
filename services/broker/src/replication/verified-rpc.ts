import type { Logger } from '@naru/observability';
import { connectToPeer, createRpc, identityService, type Rpc } from '@naru/rpc';
import { type Address, formatAddress, type Runtime } from '@naru/runtime';
import { addressOf } from '../metadata/endpoint.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';

/** The time for which another broker may deny its role before the connection to it is replaced. */
export const denialsMsMax = 5_000;

export interface VerifiedRpcOptions {
  readonly clusterId: string;
  readonly brokerId: number;
  readonly interBrokerListener: string;
  readonly logger: Logger;
}

/**
 * Makes every connection of a broker verify that it has reached the broker that advertises the address, and lets
 * others verify this broker (row 116).
 */
export function verifiedRpc(runtime: Runtime, publisher: MetadataPublisher, options: VerifiedRpcOptions): Rpc {
  const { clusterId, brokerId, interBrokerListener, logger } = options;
  const rpc = createRpc(runtime, {
    onError: (error, path) => logger.error({ err: error, path }, 'unexpected error in a request'),
  });
  const identity = identityService(() => ({ kind: 'broker', clusterId, nodeId: brokerId }));
  const ownerOf = (address: Address): number | undefined => {
    const owners = [...publisher.image.brokers.values()].filter((broker) => {
      const advertised = addressOf(broker, interBrokerListener);
      return advertised !== undefined && formatAddress(advertised) === formatAddress(address);
    });
    return owners.length === 1 ? owners[0]?.id : undefined;
  };
  return {
    serve: (address, services, listening) => rpc.serve(address, [...services, identity], listening),
    host: (services, limits) => rpc.host([...services, identity], limits),
    connect: (address, connecting) =>
      connectToPeer(rpc, address, { kind: 'broker', clusterId, nodeId: ownerOf(address) }, connecting),
  };
}
