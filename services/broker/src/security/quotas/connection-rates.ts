import type { QuotaLedger } from './quota-ledger.ts';
import { type Allowance, TokenBucket } from './token-bucket.ts';

export interface ConnectionRatesOptions {
  /** `connection_creation_rate` of addresses. */
  readonly addresses: QuotaLedger;
  /** `max.connection.creation.rate`. */
  readonly perSecond: () => number;
  /** The same of one listener; undefined: no limit of its own. */
  readonly ofListener: (name: string) => number | undefined;
  readonly windowMs: number;
  readonly nowMs: () => number;
}

/** What happens with a new connection. */
export interface Arrival {
  /** It is not served for this time. */
  readonly waitMs: number;
  /** Why it is closed after that; undefined: it is served. */
  readonly refusal?: string;
}

export const atOnce: Arrival = { waitMs: 0 };
/** The default of `max.connection.creation.rate`: no limit. */
export const unlimitedRate = 0x7fff_ffff;
/** Clients give up after about this time, so further connections would only keep those behind them waiting. */
const lineMsMax = 30_000;
/** How long a connection is held that does not get into the line: its client would try again at once. */
const refusedMs = 1_000;

/**
 * How many new connections a broker accepts per second, how many each listener, and how many of them from one address
 * (KIP-612).
 */
export class ConnectionRates {
  readonly #options: ConnectionRatesOptions;
  readonly #all = new Line();
  readonly #lines = new Map<string, Line>();

  constructor(options: ConnectionRatesOptions) {
    this.#options = options;
  }

  /** Brokers do not wait for clients: their own listener has no limit but its own. */
  arrived(host: string, { name, isForBrokers }: { readonly name: string; readonly isForBrokers: boolean }): Arrival {
    const { addresses, perSecond, ofListener } = this.#options;
    if (addresses.isActive) {
      const client = { principal: 'User:', clientId: host } as const;
      const waitMs = addresses.use(client, 1);
      if (waitMs > 0) {
        // A refused connection does not count, or an address that keeps trying would never get in again.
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

  #lineOf(name: string): Line {
    const line = this.#lines.get(name) ?? new Line();
    this.#lines.set(name, line);
    return line;
  }

  #enter(line: Line, perSecond: number): Arrival {
    const { windowMs, nowMs } = this.#options;
    if (perSecond >= unlimitedRate) return atOnce;
    const waitMs = line.enter({ perSecond, windowMs }, nowMs());
    if (waitMs !== undefined) return { waitMs };
    return { waitMs: refusedMs, refusal: `max.connection.creation.rate (${perSecond}) keeps too many others waiting` };
  }
}

/** New connections that wait for each other. */
class Line {
  #account: TokenBucket | undefined;

  /** Returns how long another connection has to wait; undefined when too many wait already. */
  enter(allowance: Allowance, nowMs: number): number | undefined {
    this.#account ??= new TokenBucket(allowance, nowMs);
    if (this.#account.waitMs(allowance, nowMs) > lineMsMax) return undefined;
    this.#account.use(1, allowance, nowMs);
    return Math.ceil(this.#account.waitMs(allowance, nowMs));
  }
}
