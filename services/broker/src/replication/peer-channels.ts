import { type Rpc, type RpcChannel, RpcError, type UnaryMethod } from '@naru/rpc';
import type { Address } from '@naru/runtime';
import { addressOf } from '../metadata/endpoint.ts';
import type { BrokerImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';

export interface PeerChannelsOptions {
  readonly rpc: Rpc;
  /** The name of the inter-broker listener. */
  readonly interBrokerListener: string;
  readonly publisher: MetadataPublisher;
}

interface Connection {
  readonly broker: BrokerImage;
  readonly channel: Promise<RpcChannel>;
}

/** One connection to each other broker, opened when it is needed. */
export class PeerChannels {
  readonly #options: PeerChannelsOptions;
  readonly #connections = new Map<number, Connection>();

  constructor(options: PeerChannelsOptions) {
    this.#options = options;
  }

  /** Rejects with an `RpcError`, in which case the request may still have been executed. */
  async call<Request, Response>(
    brokerId: number,
    method: UnaryMethod<Request, Response>,
    request: Request,
    timeoutMs: number,
  ): Promise<Response> {
    const channel = await this.#channelTo(brokerId);
    return channel.call(method, request, { timeoutMs });
  }

  #channelTo(brokerId: number): Promise<RpcChannel> {
    const { publisher, interBrokerListener, rpc } = this.#options;
    const broker = publisher.image.brokers.get(brokerId);
    const address = broker && addressOf(broker, interBrokerListener);
    if (broker === undefined || address === undefined) {
      return Promise.reject(new RpcError('unavailable', `broker ${brokerId} is not available`));
    }
    const current = this.#connections.get(brokerId);
    if (current?.broker.epoch === broker.epoch) return current.channel;
    if (current !== undefined) void closeChannel(current);
    const connection = { broker, channel: connectTo(rpc, address) };
    this.#connections.set(brokerId, connection);
    const forget = (): void => {
      if (this.#connections.get(brokerId) === connection) this.#connections.delete(brokerId);
    };
    connection.channel.then((open) => open.onClose(forget), forget);
    return connection.channel;
  }

  async close(): Promise<void> {
    const connections = [...this.#connections.values()];
    this.#connections.clear();
    await Promise.all(connections.map(closeChannel));
  }
}

async function connectTo(rpc: Rpc, address: Address): Promise<RpcChannel> {
  const channel = await rpc.connect(address);
  channel.shareCalls();
  return channel;
}

function closeChannel({ channel }: Connection): Promise<void> {
  return channel.then(
    (open) => open.close(),
    () => undefined,
  );
}
