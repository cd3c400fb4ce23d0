import type { Zxid } from '@naru/coordinator-client';
import { peerMethods, type Rpc, type RpcChannel, RpcError, type replication } from '@naru/rpc';
import { type Clock, sleep, type Timers } from '@naru/runtime';
import { addressOf } from '../../metadata/endpoint.ts';
import { type BrokerImage, isAlive } from '../../metadata/metadata-image.ts';
import { type MetadataPublisher, MetadataTimeoutError } from '../../metadata/metadata-publisher.ts';
import type { PeerChannels } from '../../replication/peer-channels.ts';

/** How long another broker may delay its response. This broker then checks whether the other broker is still alive. */
const attemptMs = 1_000;
const retryMs = 100;

export interface MetadataPropagationOptions {
  readonly rpc: Rpc;
  readonly peers: PeerChannels;
  /** The name of the inter-broker listener. */
  readonly interBrokerListener: string;
  readonly brokerId: number;
  readonly publisher: MetadataPublisher;
  readonly timers: Timers;
  readonly clock: Clock;
}

/**
 * Determines whether all live brokers have applied a metadata change. This includes brokers that respond although their
 * registration has expired, because they may still serve clients after losing contact with the coordinators.
 */
export class MetadataPropagation {
  readonly #options: MetadataPropagationOptions;
  /** Brokers that have no registration but may still be running. */
  readonly #unregistered = new Map<number, BrokerImage>();

  constructor(options: MetadataPropagationOptions) {
    this.#options = options;
    options.publisher.subscribe((image, { brokersGone }) => {
      for (const broker of brokersGone) this.#unregistered.set(broker.id, broker);
      for (const id of image.brokers.keys()) this.#unregistered.delete(id);
    });
  }

  /** Waits for the brokers, and returns those that have not confirmed the change at the deadline. */
  async behind(zxid: Zxid, deadlineMs: number): Promise<readonly number[]> {
    const { publisher, brokerId } = this.#options;
    const all = [...publisher.image.brokers.values(), ...this.#unregistered.values()];
    const others = all.filter(({ id }) => id !== brokerId);
    const confirmed = await Promise.all(others.map((broker) => this.#confirms(broker, zxid, deadlineMs)));
    return others.filter((_, i) => !confirmed[i]).map(({ id }) => id);
  }

  /** The last change that each registered broker has applied, or undefined for a broker that does not respond. */
  async positions(): Promise<ReadonlyMap<number, Zxid | undefined>> {
    const { publisher, brokerId } = this.#options;
    const { brokers, zxid } = publisher.image;
    const positions = [...brokers.values()].map(async (broker) => {
      // The other broker waits briefly for the changes that this broker already has.
      const response = broker.id === brokerId ? { zxid } : await this.#ask(broker, { zxid, timeoutMs: retryMs });
      return [broker.id, typeof response === 'string' ? undefined : response.zxid] as const;
    });
    return new Map(await Promise.all(positions));
  }

  async #confirms(broker: BrokerImage, zxid: Zxid, deadlineMs: number): Promise<boolean> {
    const { publisher, timers, clock } = this.#options;
    for (;;) {
      const remainingMs = deadlineMs - clock.monotonicMs();
      if (remainingMs <= 0) return false;
      const response = await this.#ask(broker, { zxid, timeoutMs: Math.ceil(Math.min(attemptMs, remainingMs)) });
      if (response !== 'no-response' && response.zxid >= zxid) return true;
      const isRegistered = isAlive(publisher.image, { brokerId: broker.id, brokerEpoch: broker.epoch });
      if (response === 'no-response' && !isRegistered) {
        this.#unregistered.delete(broker.id);
        return true;
      }
      await sleep(timers, retryMs);
    }
  }

  async #ask(
    broker: BrokerImage,
    request: replication.AwaitMetadataRequest,
  ): Promise<replication.AwaitMetadataResponse | 'no-response'> {
    const { rpc, peers, publisher, interBrokerListener } = this.#options;
    const address = addressOf(broker, interBrokerListener);
    if (address === undefined) return 'no-response';
    let channel: RpcChannel | undefined;
    try {
      if (publisher.image.brokers.has(broker.id))
        return await peers.call(broker.id, peerMethods.awaitMetadata, request, request.timeoutMs + attemptMs);
      channel = await rpc.connect(address, { timeoutMs: attemptMs });
      return await channel.call(peerMethods.awaitMetadata, request, { timeoutMs: request.timeoutMs + attemptMs });
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      return 'no-response';
    } finally {
      await channel?.close();
    }
  }
}

/** Serves the corresponding request from another broker. */
export async function awaitMetadata(
  publisher: MetadataPublisher,
  { zxid, timeoutMs }: replication.AwaitMetadataRequest,
): Promise<replication.AwaitMetadataResponse> {
  try {
    await publisher.waitFor(zxid, Math.max(0, Math.min(timeoutMs, 2 * attemptMs)));
  } catch (error) {
    if (!(error instanceof MetadataTimeoutError)) throw error;
  }
  return { zxid: publisher.image.zxid };
}
