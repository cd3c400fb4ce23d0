import type { Logger } from '@naru/observability';
import type { RpcHost } from '@naru/rpc';
import type { Address, Clock, DescriptorBudget, Network, StalledPeer, Timers } from '@naru/runtime';
import type { BrokerGate } from '../security/broker-gate.ts';
import type { ConnectionRates } from '../security/quotas/connection-rates.ts';
import type { AuthenticationRules } from '../security/sasl/authenticator.ts';
import type { KafkaListener } from './kafka/kafka-listener.ts';
import type { ConnectionLimits } from './limits/connection-quota.ts';
import { ConnectionQuota } from './limits/connection-quota.ts';
import { type ListenerSecurity, SharedListener, type SharedListenerOptions } from './shared-listener.ts';

export interface ListenerSetOptions {
  readonly network: Network;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits: ConnectionLimits;
  readonly descriptors?: DescriptorBudget | undefined;
  /** Names and bind addresses. */
  readonly listeners: readonly { readonly listener: string; readonly address: Address }[];
  /** The TLS configuration of each listener that uses TLS, by listener name. */
  readonly tls?: ReadonlyMap<string, ListenerSecurity>;
  /** Name of the listener that brokers use among themselves. */
  readonly interBroker: string;
  readonly brokers: Pick<BrokerGate, 'isUsed'>;
  /** The SASL configuration of each listener that requires authentication, by listener name. */
  readonly logins: ReadonlyMap<string, AuthenticationRules>;
  readonly audit?: SharedListenerOptions['audit'];
}

/** All listeners of a broker, with a common connection quota. */
export class ListenerSet {
  readonly quota: ConnectionQuota;
  readonly #options: ListenerSetOptions;
  readonly #listeners: readonly SharedListener[];
  #kafka: KafkaListener | undefined;

  constructor(options: ListenerSetOptions) {
    this.#options = options;
    const { network, timers, clock, logger, listeners, interBroker, logins, audit } = options;
    const quota = new ConnectionQuota(options.limits, options.descriptors);
    this.quota = quota;
    this.#listeners = listeners.map(({ listener: name, address }) => {
      const isForBrokers = listeners.length > 1 && name === interBroker;
      const tls = options.tls?.get(name);
      const common = { network, timers, clock, logger, audit, quota, name, address, isForBrokers };
      return new SharedListener({
        ...common,
        tls,
        login: logins.get(name),
        servesBrokers: options.brokers.isUsed(name),
      });
    });
  }

  /** The name, connection count and connection rate of each listener. */
  get connections(): readonly Pick<SharedListener, 'name' | 'connectionsCount' | 'arrivals'>[] {
    return this.#listeners;
  }

  /** Connections of Kafka's protocol whose client does not read its responses. */
  get congestedCount(): number {
    return this.#kafka?.congestedCount ?? 0;
  }

  /**
   * Binds all ports and returns the bound addresses. Fails with `NetworkError`, after which the caller must close the
   * set.
   */
  async listen(): Promise<ReadonlyMap<string, Address>> {
    const taken = new Map<string, Address>();
    for (const listener of this.#listeners) taken.set(listener.name, await listener.listen());
    return taken;
  }

  serve(grpcOf: (isForBrokers: boolean) => RpcHost, kafka: KafkaListener, rates?: ConnectionRates): void {
    this.#kafka = kafka;
    for (const listener of this.#listeners) {
      listener.serve(grpcOf(this.#options.brokers.isUsed(listener.name)), kafka, rates);
    }
  }

  closeStalled(peers: readonly StalledPeer[]): void {
    for (const listener of this.#listeners) listener.closeStalled(peers);
  }

  closeDeletedUsers(): void {
    for (const listener of this.#listeners) listener.closeDeletedUsers();
  }

  /** Closes the connections of clients, and keeps the listeners for brokers. */
  async closeForClients(): Promise<void> {
    const forClients = this.#listeners.filter(({ name }) => !this.#options.brokers.isUsed(name));
    await Promise.all([...forClients.map((listener) => listener.close()), this.#kafka?.close()]);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#listeners.map((listener) => listener.close()), this.#kafka?.close()]);
  }
}
