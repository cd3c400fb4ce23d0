import type { Network, Runtime, Timer } from '@naru/runtime';
import type { KnownCluster } from './client-memory.ts';

/** Longer than between nodes, because only a lookup reveals that a name has moved to another cluster. */
const lookupWaitMs = 250;

/** A lookup cannot be cancelled, so a program that ends within this time makes none that it does not need. */
const shortProgramMs = 1_000;

interface Owner {
  readonly known: KnownCluster;
  readonly closing: AbortSignal;
}

/** Decides how one producer, consumer or admin uses the addresses that its process remembers for host names. */
export class HostNames {
  /** Its connections follow these rules. */
  readonly runtime: Runtime;
  /** Addresses from before this monotonic time are not used, because they may belong to a former cluster. */
  sinceMs: number;
  readonly #owner: Owner;
  /** The names for which no remembered address is used at present. */
  readonly #doubted: string[] = [];
  #timer: Timer | undefined;
  #isLongLived = false;

  constructor(runtime: Runtime, sinceMs: number, owner: Owner) {
    const { network } = runtime;
    const limited: Network = {
      kind: network.kind,
      hostName: network.hostName,
      listen: (...parameters) => network.listen(...parameters),
      connect: (address, options) =>
        network.connect(address, {
          ...options,
          lookupWaitMs,
          addressAgeMsMax: this.#doubted.includes(address.host) ? 0 : this.#ageMsMax,
        }),
    };
    // A copy would read all properties, and a client's runtime has no disk.
    this.runtime = Object.create(runtime, { network: { value: limited } }) as Runtime;
    this.sinceMs = sinceMs;
    this.#owner = owner;
    owner.closing.addEventListener('abort', () => this.#timer?.cancel(), { once: true });
  }

  /** While `connect` runs, connections to the host wait for their lookup. */
  withFreshLookup<Result>(host: string, connect: () => Promise<Result>): Promise<Result> {
    this.#doubted.push(host);
    return connect().finally(() => this.#doubted.splice(this.#doubted.indexOf(host), 1));
  }

  /** Looks up the names of the brokers in the background, so that a failover does not depend on the DNS. */
  resolveAhead(): void {
    const { known, closing } = this.#owner;
    if (closing.aborted) return;
    if (this.#isLongLived) this.runtime.resolveAhead?.(known.brokers.values(), closing, this.#ageMsMax);
    this.#timer ??= this.runtime.timers.after(shortProgramMs, () => {
      this.#isLongLived = true;
      this.resolveAhead();
    });
  }

  get #ageMsMax(): number {
    // Nothing would reveal that a remembered address leads to another cluster.
    if (this.#owner.known.brokers.size === 0) return 0;
    return this.runtime.clock.monotonicMs() - this.sinceMs;
  }
}
