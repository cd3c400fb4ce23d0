import { brokerMethods, WrongPeerError } from '@naru/rpc';
import type { Address } from '@naru/runtime';
import { abortable } from '../abortable.ts';
import type { ExpectedBroker } from '../authentication/expected-broker.ts';
import type { BrokerLink, PeerRules } from './broker-link.ts';
import type { ClusterContext } from './cluster-context.ts';
import { firstResponse } from './first-response.ts';
import { ProxyDetector } from './proxy-detector.ts';

const searchPauseMs = 500;
const headStartMs = 250;
/** A wrong peer after this time without one has a new cause. */
const quietMs = 15_000;
/** DNS caches in Kubernetes keep an outdated address for up to 30 s. */
const outdatedDnsMs = 35_000;
/** IP addresses and `localhost`, for which no DNS can be outdated. */
const fixedHost = /^localhost$|^[\d.]+$|:/;

export interface IdentityParts {
  readonly bootstrap: readonly Address[];
  /** Without metadata of its own, a producer, consumer or admin can only use the bootstrap servers. */
  hasMetadata(): boolean;
  /** Creates a link, which accepts any cluster unless it `isChecked`. */
  link(address: Address, isChecked: boolean): BrokerLink;
  /** The open connections lead to a former cluster. */
  onReplaced(): void;
}

interface Found {
  readonly address: Address;
  readonly clusterId: string;
  readonly brokers: readonly Address[];
}

/**
 * Knows whom each connection must reach. The client stays with its cluster while any address leads there. Otherwise it
 * follows the bootstrap servers, because a cluster that was recreated or restored under its name has a new id.
 */
export class ClusterIdentity implements PeerRules {
  readonly proxies: ProxyDetector;
  readonly #context: ClusterContext;
  readonly #parts: IdentityParts;
  /** Applies until the metadata of the new cluster has arrived. */
  #replacement: { readonly from: string; readonly to: string } | undefined;
  #isEnabled: boolean;
  #missingSinceMs: number | undefined;
  #nextSearchMs = Number.NEGATIVE_INFINITY;

  constructor(context: ClusterContext, parts: IdentityParts) {
    this.#context = context;
    this.#parts = parts;
    this.proxies = new ProxyDetector(context);
    this.#isEnabled = context.config['metadata.cluster.check.enable'];
  }

  expectedAt(address: Address, brokerId = -1): ExpectedBroker | undefined {
    if (!this.#isEnabled) return undefined;
    const clusterId = this.#clusterId || undefined;
    if (this.proxies.isProxied(brokerId)) return { kind: 'broker', clusterId, isProxied: true };
    // Behind some proxies, all brokers have one address, and thus share a connection.
    const nodeId = brokerId < 0 || countOf(address, this.#brokers) > 1 ? undefined : brokerId;
    return clusterId === undefined && nodeId === undefined ? undefined : { kind: 'broker', clusterId, nodeId };
  }

  async reach<Result>(
    address: Address,
    brokerId: number,
    dial: (expected: ExpectedBroker | undefined) => Promise<Result>,
  ): Promise<Result> {
    const expected = this.expectedAt(address, brokerId);
    if (expected === undefined) return dial(expected);
    const verify = async (): Promise<Result> => {
      const result = await dial(expected);
      if (!expected.isProxied) this.proxies.onMatch(brokerId);
      return result;
    };
    const acceptProxy = async (error: unknown): Promise<Result> => {
      if (!(error instanceof WrongPeerError)) throw error;
      const result = await dial({ ...expected, nodeId: undefined, isProxied: true });
      this.proxies.assumeProxy(brokerId, error.message);
      return result;
    };
    return verify().catch((error: unknown) => {
      if (!(error instanceof WrongPeerError)) throw error;
      // The mismatch remains the reason, also if another cluster has rejected the credentials since.
      const refuse = (): never => {
        this.#onWrongPeer();
        throw error;
      };
      if (!this.proxies.onMismatch(brokerId)) return refuse();
      // A failover behind a known proxy must not depend on the DNS.
      if (this.proxies.hasProxy) return acceptProxy(error).catch(refuse);
      return this.#context.names.withFreshLookup(address.host, () => verify().catch(acceptProxy)).catch(refuse);
    });
  }

  #onWrongPeer(): void {
    const nowMs = this.#context.nowMs();
    if (nowMs < this.#nextSearchMs || this.#clusterId === '') return;
    if (this.#missingSinceMs === undefined || nowMs > this.#nextSearchMs + quietMs) this.#missingSinceMs = nowMs;
    this.#nextSearchMs = Number.POSITIVE_INFINITY;
    void this.#search(this.#missingSinceMs).then((isFound) => {
      if (isFound) this.#missingSinceMs = undefined;
      this.#nextSearchMs = this.#context.nowMs() + searchPauseMs;
    });
  }

  get #clusterId(): string {
    const { clusterId } = this.#context.known;
    return clusterId === this.#replacement?.from ? this.#replacement.to : clusterId;
  }

  get #brokers(): readonly Address[] {
    return [...this.#context.known.brokers.values()];
  }

  /** Returns whether the cluster or its successor was found. Open connections do not show where a name leads now. */
  async #search(missingSinceMs: number): Promise<boolean> {
    const { names, logger } = this.#context;
    const { bootstrap } = this.#parts;
    const [from, brokers] = [this.#clusterId, this.#brokers];
    const usable = this.#parts.hasMetadata() ? brokers : [];
    const all = [...usable, ...bootstrap.filter((address) => countOf(address, usable) === 0)];
    const own = await this.#find(all, ({ clusterId }) => clusterId === from, true);
    if (own !== undefined) {
      await this.#checkForGateway(own);
      return true;
    }
    const { sinceMs } = names;
    names.sinceMs = missingSinceMs;
    const successor = await this.#find(bootstrap, (found) => {
      // A cluster that responds under a broker's name without advertising it has probably only taken its address.
      const isBrokerName = countOf(found.address, brokers) > 0 && !fixedHost.test(found.address.host);
      const isUnrelated = isBrokerName && countOf(found.address, found.brokers) === 0;
      return !isUnrelated || this.#context.nowMs() - missingSinceMs >= outdatedDnsMs;
    });
    if (successor === undefined || successor.clusterId === from) {
      names.sinceMs = sinceMs;
      return successor !== undefined;
    }
    logger.warn({ from, to: successor.clusterId }, 'the bootstrap servers now lead to another cluster; following them');
    this.#replacement = { from: this.#context.known.clusterId, to: successor.clusterId };
    this.#parts.onReplaced();
    return true;
  }

  /** A gateway that serves only the bootstrap may give the cluster an id that none of its brokers knows. */
  async #checkForGateway({ address, clusterId, brokers }: Found): Promise<void> {
    if (this.proxies.hasReachedBroker || countOf(address, brokers) > 0) return;
    const found = await this.#find(brokers, (one) => countOf(one.address, one.brokers) > 0);
    if (found === undefined || found.clusterId === clusterId) return;
    this.#isEnabled = false;
    this.proxies.assumeProxy(
      -1,
      `${address.host} reports the cluster id ${clusterId}, and its brokers ${found.clusterId}`,
    );
  }

  #find(
    addresses: readonly Address[],
    accepts: (found: Found) => boolean,
    isChecked = false,
  ): Promise<Found | undefined> {
    const { runtime, config, closing } = this.#context;
    const limits = { timeoutMs: config['socket.connection.setup.timeout.ms'], signal: closing };
    const ask = async (address: Address): Promise<Found | undefined> => {
      if (closing.aborted) return undefined;
      const link = this.#parts.link(address, isChecked);
      try {
        const channel = await abortable(link.connect(), closing);
        const found = {
          address,
          ...(await channel.call(
            brokerMethods.metadata,
            { topics: [], allTopics: false, acceptsOutdated: true },
            limits,
          )),
        };
        return accepts(found) ? found : undefined;
      } catch {
        // The requests that wait for a broker report why the addresses fail.
        return undefined;
      } finally {
        void link.close();
      }
    };
    return firstResponse(
      runtime.timers,
      addresses.map((address) => ({ headStartMs, ask: () => ask(address) })).values(),
    );
  }
}

function countOf(address: Address, among: readonly Address[]): number {
  return among.filter(({ host, port }) => host === address.host && port === address.port).length;
}
