import { type Address, type Clock, type Network, NetworkError, type Timers, within } from '@naru/runtime';
import { addressOf } from '../metadata/endpoint.ts';
import { hostsOf } from '../metadata/hosts.ts';
import type { ClusterMembership } from '../metadata/membership.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { LeaderConfirmation } from './leader-confirmation.ts';
import type { MetadataSync } from './metadata-sync.ts';

/**
 * - current: the coordinators, or most brokers, have no later metadata.
 * - surviving: no broker has later metadata, except perhaps those that have closed their connections and refuse new
 *   ones. Their processes have probably ended.
 * - isolated: the rest of the cluster may have continued without this broker.
 */
export type Currency = 'current' | 'surviving' | 'isolated';

export interface MetadataCurrencyOptions {
  readonly brokerId: number;
  readonly interBrokerListener: string;
  readonly publisher: MetadataPublisher;
  readonly membership: Pick<ClusterMembership, 'catchUp'>;
  /** Not that of `leaders`, whose rounds can wait for a broker that this check does not need. */
  readonly sync: Pick<MetadataSync, 'catchUpWith'>;
  readonly leaders: Pick<LeaderConfirmation, 'mayMissElections'>;
  /** Whether something other than the end of its process may make a broker refuse connections. */
  readonly mayBeRunning: (brokerId: number) => boolean;
  readonly runtime: { readonly clock: Clock; readonly timers: Timers; readonly network: Network };
}

/** Requests reuse the result of a check for this time. A change can take as long to reach a healthy broker. */
const validMs = 500;
const connectTimeoutMs = 500;
const pollMs = 100;

interface Result {
  readonly currency: Currency;
  readonly untilMs: number;
}

/** Finds out whether this broker may have missed changes of the metadata (row 65). Only requests start a check. */
export class MetadataCurrency {
  readonly #options: MetadataCurrencyOptions;
  #last: Result = { currency: 'current', untilMs: Number.NEGATIVE_INFINITY };
  #checking: Promise<Result> | undefined;

  constructor(options: MetadataCurrencyOptions) {
    this.#options = options;
  }

  /** Returns at once while a recent result is valid. */
  check(): Currency | Promise<Currency> {
    const { runtime, leaders } = this.#options;
    const calledMs = runtime.clock.monotonicMs();
    const { currency, untilMs } = this.#last;
    if (calledMs < untilMs && (currency === 'current' || leaders.mayMissElections)) return currency;
    this.#checking ??= this.#run().finally(() => {
      this.#checking = undefined;
    });
    // A check that began before a pause of the process proves nothing about the time after it.
    return this.#checking.then((result) => (calledMs < result.untilMs ? result.currency : this.check()));
  }

  async #run(): Promise<Result> {
    const { clock } = this.#options.runtime;
    const startMs = clock.monotonicMs();
    const currency = await this.#ask();
    this.#last = { currency, untilMs: (currency === 'isolated' ? clock.monotonicMs() : startMs) + validMs };
    return this.#last;
  }

  async #ask(): Promise<Currency> {
    const { brokerId, publisher, sync } = this.#options;
    const { brokers } = publisher.image;
    const others = [...brokers.keys()].filter((id) => id !== brokerId);
    if (others.length === 0) return 'current';
    const probes = new Map<number, Promise<boolean>>();
    const hasStopped = (id: number): Promise<boolean> => {
      if (this.#options.mayBeRunning(id)) return Promise.resolve(false);
      const broker = brokers.get(id);
      const probe = probes.get(id) ?? this.#isRefused(broker && addressOf(broker, this.#options.interBrokerListener));
      probes.set(id, probe);
      return probe;
    };
    let currency: Currency = 'current';
    const isEnough = async (missing: readonly number[]): Promise<boolean> => {
      if (isMajority(brokers, brokerId, missing)) return true;
      if (!(await Promise.all(missing.map(hasStopped))).every(Boolean)) return false;
      currency = 'surviving';
      return true;
    };
    if (await sync.catchUpWith(others, isEnough)) return currency;
    return (await this.#awaitSlowCoordinators()) ? 'current' : 'isolated';
  }

  /** A slow network is no isolation. The wait ends when the session notices that the coordinators are silent. */
  async #awaitSlowCoordinators(): Promise<boolean> {
    const { membership, leaders } = this.#options;
    let read: Promise<boolean> | undefined;
    while (!leaders.mayMissElections) {
      read ??= membership.catchUp();
      const hasCaughtUp = await within(this.#options, pollMs, read);
      if (hasCaughtUp !== undefined) return hasCaughtUp;
    }
    return false;
  }

  async #isRefused(address: Address | undefined): Promise<boolean> {
    if (address === undefined) return false;
    try {
      (await this.#options.runtime.network.connect(address, { timeoutMs: connectTimeoutMs })).destroy();
      return false;
    } catch (error) {
      return error instanceof NetworkError && error.code === 'refused';
    }
  }
}

/** The brokers of one host are cut off together, so they do not suffice even if they are the majority. */
function isMajority(brokers: MetadataImage['brokers'], self: number, missing: readonly number[]): boolean {
  const hosts = hostsOf(brokers);
  const reached = [...new Set([self, ...brokers.keys()])].filter((id) => !missing.includes(id));
  const reachedHosts = new Set(reached.flatMap((id) => hosts.get(id) ?? []));
  return reached.length > missing.length && reachedHosts.size >= Math.min(2, new Set(hosts.values()).size);
}
