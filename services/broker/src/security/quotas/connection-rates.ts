import type { QuotaLedger } from './quota-ledger.ts';
import { type Allowance, TokenBucket } from './token-bucket.ts';

export interface ConnectionRatesOptions {
  /** `connection_creation_rate` of addresses. */
  readonly addresses: QuotaLedger;
  /** `max.connection.creation.rate`. */
  readonly perSecond: () => number;
  /** The same limit for one listener. Undefined if the listener has no limit of its own. */
  readonly ofListener: (name: string) => number | undefined;
  readonly windowMs: number;
  readonly nowMs: () => number;
}

/** The decision about a new connection. */
export interface Arrival {
  /** The delay before the connection is served or closed. */
  readonly waitMs: number;
  /** The reason for closing the connection after the delay. Undefined if the connection is served. */
  readonly refusal?: string;
}

export const atOnce: Arrival = { waitMs: 0 };
/** The default of `max.connection.creation.rate`: no limit. */
export const unlimitedRate = 0x7fff_ffff;
/**
 * The maximum queueing time. Clients give up after about this time, so a longer queue would only delay later
 * connections.
 */
const queueMsMax = 30_000;
/**
 * How long a connection that does not fit into the queue stays open, because its client would otherwise retry
 * immediately.
 */
const refusedMs = 1_000;

/** Limits the rate of new connections per broker, per listener and per IP address (KIP-612). */
export class ConnectionRates {
  readonly #options: ConnectionRatesOptions;
  readonly #all = new ConnectionQueue();
  readonly #queues = new Map<string, ConnectionQueue>();

  constructor(options: ConnectionRatesOptions) {
    this.#options = options;
  }

  /** Brokers must not queue behind clients, so only the listener's own limit applies to the inter-broker listener. */
  arrived(host: string, { name, isForBrokers }: { readonly name: string; readonly isForBrokers: boolean }): Arrival {
    const { addresses, perSecond, ofListener } = this.#options;
    if (addresses.isActive) {
      const client = { principal: 'User:', clientId: host } as const;
      const waitMs = addresses.use(client, 1);
      if (waitMs > 0) {
        // A rejected connection is not counted, because an address that keeps retrying would otherwise never be
        // admitted again.
        addresses.use(client, -1);
        return { waitMs, refusal: 'its address exceeds connection_creation_rate' };
      }
    }
    const own = ofListener(name);
    const arrival = own === undefined ? atOnce : this.#enter(this.#lineOf(name), own);
    if (isForBrokers || arrival.refusal !== undefined) return arrival;
    const common = this.#enter(this.#all, perSecond());
    return common.refusal === undefined && common.waitMs < arrival.waitMs ? arrival : common;
  }

  #lineOf(name: string): ConnectionQueue {
    const queue = this.#queues.get(name) ?? new ConnectionQueue();
    this.#queues.set(name, queue);
    return queue;
  }

  #enter(queue: ConnectionQueue, perSecond: number): Arrival {
    const { windowMs, nowMs } = this.#options;
    if (perSecond >= unlimitedRate) return atOnce;
    const waitMs = queue.enter({ perSecond, windowMs }, nowMs());
    if (waitMs !== undefined) return { waitMs };
    return {
      waitMs: refusedMs,
      refusal: `max.connection.creation.rate (${perSecond}) is exceeded, and too many connections are already waiting`,
    };
  }
}

/** A rate-limited queue of new connections. */
class ConnectionQueue {
  #account: TokenBucket | undefined;

  /** Returns how long another connection must wait, or undefined if the queue is full. */
  enter(allowance: Allowance, nowMs: number): number | undefined {
    this.#account ??= new TokenBucket(allowance, nowMs);
    if (this.#account.waitMs(allowance, nowMs) > queueMsMax) return undefined;
    this.#account.use(1, allowance, nowMs);
    return Math.ceil(this.#account.waitMs(allowance, nowMs));
  }
}
