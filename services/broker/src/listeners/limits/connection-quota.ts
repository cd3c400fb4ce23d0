import type { DescriptorBudget } from '@naru/runtime';
import type { ProvisionalConnection } from './provisional-connection.ts';

export interface ConnectionLimits {
  /** `max.connections`, for all listeners together. */
  readonly connectionsMax: number;
  /** `max.connections.per.ip`. */
  readonly perAddressMax: number;
  /** `max.connections.per.ip.overrides`, by address. */
  readonly perAddressOverrides: ReadonlyMap<string, number>;
  /** `listener.name.<name>.max.connections`. Undefined if the listener has no limit of its own. */
  readonly ofListener: (name: string) => number | undefined;
}

/** The listener at which a connection arrives. */
export interface ListenerRole {
  readonly name: string;
  /** Whether only brokers use this listener. */
  readonly isForBrokers: boolean;
}

/**
 * Counts the open connections of all listeners and protocols, and decides whether another one is accepted (KIP-308,
 * KIP-402).
 */
export class ConnectionQuota {
  readonly #limits: ConnectionLimits;
  readonly #perAddress = new Map<string, number>();
  readonly #perListener = new Map<string, number>();
  readonly #descriptors: DescriptorBudget | undefined;
  /** Ordered from oldest to newest. */
  readonly #provisionals = new Set<ProvisionalConnection>();
  #count = 0;

  constructor(limits: ConnectionLimits, descriptors?: DescriptorBudget) {
    this.#limits = limits;
    this.#descriptors = descriptors;
  }

  get count(): number {
    return this.#count;
  }

  /**
   * Counts a connection from `host`, or returns the reason for rejecting it. `max.connections` does not apply to a
   * listener that only brokers use, because clients with enough connections could otherwise stop replication.
   */
  open(host: string, { name, isForBrokers }: ListenerRole): string | undefined {
    const { connectionsMax, perAddressMax, perAddressOverrides, ofListener } = this.#limits;
    const ofHost = this.#perAddress.get(host) ?? 0;
    const ofHostMax = perAddressOverrides.get(host) ?? perAddressMax;
    const ofListenerMax = ofListener(name) ?? Number.POSITIVE_INFINITY;
    if (!isForBrokers && this.#count >= connectionsMax) return `max.connections (${connectionsMax}) are open`;
    if ((this.#perListener.get(name) ?? 0) >= ofListenerMax) {
      return `listener.name.${name.toLowerCase()}.max.connections (${ofListenerMax}) are open`;
    }
    if (ofHost >= ofHostMax) return `max.connections.per.ip (${ofHostMax}) are open from this address`;
    this.#count++;
    change(this.#perAddress, host, 1);
    change(this.#perListener, name, 1);
    return undefined;
  }

  /**
   * Returns the reason why the most recently counted connection may have a file descriptor only if it comes from a
   * broker. Returns undefined if a descriptor is available for clients.
   */
  shortageAt({ isForBrokers }: ListenerRole): string | undefined {
    if (isForBrokers || this.#descriptors === undefined) return undefined;
    const { limit, shares } = this.#descriptors;
    if (this.#count <= shares.clients) return undefined;
    return `the broker's limit of ${limit} open files allows ${shares.clients} connections, and they are open`;
  }

  /**
   * Clients that keep reconnecting must not occupy the descriptors reserved for brokers, so the oldest provisional
   * connection is closed when there are too many.
   */
  addProvisional(provisional: ProvisionalConnection): void {
    for (const other of this.#provisionals) if (other.isOver) this.#provisionals.delete(other);
    const [oldest] = this.#provisionals;
    if (this.#provisionals.size >= (this.#descriptors?.shares.peers ?? 0) / 2) oldest?.fail();
    this.#provisionals.add(provisional);
  }

  /** Called when a connection is rejected for the reason that `shortageAt` returned. */
  rejectedForShortage(): void {
    this.#descriptors?.noteRefusal();
  }

  /** Called when a counted connection is closed. */
  closed(host: string, { name }: ListenerRole): void {
    this.#count--;
    change(this.#perAddress, host, -1);
    change(this.#perListener, name, -1);
  }
}

function change(counts: Map<string, number>, key: string, by: number): void {
  const count = (counts.get(key) ?? 0) + by;
  if (count > 0) counts.set(key, count);
  else counts.delete(key);
}
