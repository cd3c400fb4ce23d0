import { RoleDenials } from '@naru/kafka-protocol';
import {
  peerMethods,
  type Rpc,
  type RpcChannel,
  RpcError,
  type replication,
  type UnaryCaller,
  type UnaryMethod,
} from '@naru/rpc';
import type { Address, Clock } from '@naru/runtime';
import { addressOf } from '../metadata/endpoint.ts';
import { isReported } from '../metadata/impairments.ts';
import type { BrokerImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { slowBrokers } from '../metadata/slow-brokers.ts';
import { denialsMsMax } from './verified-rpc.ts';

export interface PeerChannelsOptions {
  readonly brokerId: number;
  readonly clock: Clock;
  readonly rpc: Rpc;
  /** The name of the inter-broker listener. */
  readonly interBrokerListener: string;
  readonly publisher: MetadataPublisher;
}

interface Connection {
  readonly broker: BrokerImage;
  readonly channel: Promise<RpcChannel>;
  readonly denials: RoleDenials;
}

const connectTimeoutMs = 3_000;
/** How long a link is avoided after a call on it has failed. */
const avoidedMs = 30_000;
const relayTimeoutMsMax = 300_000;
const relayable = /^\/naru\.broker\.v1\.(Peer|Controller)\/(?!Relay$)\w+$/;

/**
 * Calls to other brokers, over one connection to each that is opened when it is needed. While a link has failed, a
 * third broker relays its calls (row 73).
 */
export class PeerChannels {
  readonly #options: PeerChannelsOptions;
  readonly #connections = new Map<number, Connection>();
  /** The monotonic time until which the link to each broker is avoided. */
  readonly #avoidedUntilMs = new Map<number, number>();

  #isClosed = false;

  constructor(options: PeerChannelsOptions) {
    this.#options = options;
  }

  /**
   * Rejects with an `RpcError`, in which case the request may still have been executed. A call to a leader or a
   * coordinator needs `hasRole`, as `routeTo` explains.
   */
  async call<Request, Response>(
    brokerId: number,
    method: UnaryMethod<Request, Response>,
    request: Request,
    timeoutMs: number,
    hasRole?: () => boolean,
  ): Promise<Response> {
    return (await this.routeTo(brokerId, hasRole)).call(method, request, timeoutMs);
  }

  /**
   * Rejects with an `RpcError` before any request is sent.
   *
   * A slow or silent broker keeps its connections and its registration after its roles have moved. With `hasRole`, the
   * waits for the connection and for a response therefore end as soon as the metadata shows that the broker has lost
   * the role for which it is called, or that there is a better route. The caller then retries.
   */
  async routeTo(brokerId: number, hasRole?: () => boolean): Promise<UnaryCaller> {
    const relayId = this.relayFor(brokerId);
    const failed = (error: unknown): never => {
      if (error instanceof RpcError && (error.code === 'unavailable' || error.code === 'deadline-exceeded')) {
        // The cause may be the other broker itself, so the attempts alternate between the two routes.
        this.#avoidedUntilMs.set(brokerId, relayId === undefined ? this.#options.clock.monotonicMs() + avoidedMs : 0);
      }
      throw error;
    };
    const isCurrent = hasRole && (() => hasRole() && this.relayFor(brokerId) === relayId);
    const channel = await this.#while(isCurrent, () => this.#channelTo(relayId ?? brokerId)).catch(failed);
    const denials = this.#connections.get(relayId ?? brokerId)?.denials;
    const responded = <Response>(response: Response): Response => {
      if (denials?.record(response, this.#options.clock.monotonicMs())) void channel.close();
      return response;
    };
    const call: UnaryCaller['call'] = (method, request, timeoutMs) =>
      this.#while(isCurrent, (abort) =>
        channel.call(method, request, { timeoutMs, ...(abort && { signal: abort.signal }) }),
      ).then(responded, failed);
    if (relayId === undefined) return { call };
    return {
      call: async (method, message, timeoutMs) => {
        const request = {
          brokerId,
          path: method.path,
          request: Buffer.concat(method.request.encode(message)),
          timeoutMs: Math.ceil(Math.min(timeoutMs, relayTimeoutMsMax)),
        };
        return method.response.decode((await call(peerMethods.relay, request, timeoutMs)).response);
      },
    };
  }

  /** Stops waiting for the work when a change of the metadata makes `isCurrent` false. */
  #while<Result>(
    isCurrent: (() => boolean) | undefined,
    work: (abort?: AbortController) => Promise<Result>,
  ): Promise<Result> {
    if (isCurrent === undefined) return work();
    const abort = new AbortController();
    const result = work(abort);
    return new Promise((resolve, reject) => {
      const unsubscribe = this.#options.publisher.subscribe(() => {
        if (isCurrent()) return;
        reject(new RpcError('cancelled', 'the broker was replaced, or the link to it has failed'));
        abort.abort();
      });
      void result.then(resolve, reject).then(unsubscribe);
    });
  }

  /** The broker that relays the calls to `brokerId`, or undefined if they are sent directly. */
  relayFor(brokerId: number): number | undefined {
    const { brokerId: self, publisher, clock } = this.#options;
    const { brokers } = publisher.image;
    const reports = (from: number, to: number): boolean => isReported(brokers.get(from)?.impairments?.links.get(to));
    const isCut = (a: number, b: number): boolean => reports(a, b) || reports(b, a);
    const reaches = (id: number): boolean =>
      !isCut(self, id) && (this.#avoidedUntilMs.get(id) ?? 0) <= clock.monotonicMs();
    if (reaches(brokerId) || !brokers.has(brokerId)) return undefined;
    const connected = [...brokers.keys()].filter((id) => id !== self && reaches(id) && !isCut(id, brokerId));
    // A call between healthy brokers also times out if it waits for a slow follower, which must not become their relay.
    const slow = slowBrokers(brokers);
    return connected.find((id) => !slow.has(id)) ?? (isCut(self, brokerId) ? connected[0] : undefined);
  }

  /** Serves `Relay`. The call is never relayed a second time. */
  async relay({ brokerId, path, request, timeoutMs }: replication.RelayRequest): Promise<replication.RelayResponse> {
    if (!relayable.test(path)) throw new RpcError('invalid-argument', 'only calls between brokers can be relayed');
    const bytes = { encode: (message: Uint8Array) => [message], decode: (message: Uint8Array) => Buffer.from(message) };
    const channel = await this.#channelTo(brokerId);
    const options = { timeoutMs: Math.min(Math.max(timeoutMs, 1), relayTimeoutMsMax) };
    return { response: await channel.call({ kind: 'unary', path, request: bytes, response: bytes }, request, options) };
  }

  #channelTo(brokerId: number): Promise<RpcChannel> {
    const { publisher, interBrokerListener, rpc } = this.#options;
    const broker = publisher.image.brokers.get(brokerId);
    const address = broker && addressOf(broker, interBrokerListener);
    if (broker === undefined || address === undefined || this.#isClosed) {
      return Promise.reject(new RpcError('unavailable', `broker ${brokerId} is not available`));
    }
    const current = this.#connections.get(brokerId);
    if (current?.broker.epoch === broker.epoch) return current.channel;
    if (current !== undefined) void closeChannel(current);
    const connection = { broker, channel: connectTo(rpc, address), denials: new RoleDenials(denialsMsMax) };
    this.#connections.set(brokerId, connection);
    const forget = (): void => {
      if (this.#connections.get(brokerId) === connection) this.#connections.delete(brokerId);
    };
    connection.channel.then((open) => open.onClose(forget), forget);
    return connection.channel;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const connections = [...this.#connections.values()];
    this.#connections.clear();
    await Promise.all(connections.map(closeChannel));
  }
}

async function connectTo(rpc: Rpc, address: Address): Promise<RpcChannel> {
  const channel = await rpc.connect(address, { timeoutMs: connectTimeoutMs });
  channel.shareCalls();
  return channel;
}

function closeChannel({ channel }: Connection): Promise<void> {
  return channel.then(
    (open) => open.close(),
    () => undefined,
  );
}
