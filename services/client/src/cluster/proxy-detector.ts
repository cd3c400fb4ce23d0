import type { ClientLogger } from '../logger.ts';
import type { ClusterContext } from './cluster-context.ts';

/**
 * An outdated DNS looks like a proxy. It is the likelier cause if the broker has identified itself before, and with
 * `acks=0` it would lose records. A mismatch must then last for this time.
 */
const doubtMs = { afterMatch: 10_000, withoutAcks: 2_000 } as const;

/** The parts of a `Client` share a logger. */
const warned = new WeakSet<ClientLogger>();

interface Evidence {
  hasMatched?: boolean;
  mismatchSinceMs?: number;
  isProxied?: boolean;
}

/** Knows which brokers are behind a proxy that changes their ids. The id -1 stands for any broker. */
export class ProxyDetector {
  readonly #context: ClusterContext;
  /** Has at most one entry for each broker of the metadata, and one for -1. */
  readonly #brokers = new Map<number, Evidence>();

  constructor(context: ClusterContext) {
    this.#context = context;
  }

  /** Whether a connection to a particular broker has been accepted. */
  get hasReachedBroker(): boolean {
    return [...this.#brokers].some(([id, { hasMatched, isProxied }]) => id >= 0 && (hasMatched || isProxied));
  }

  get hasProxy(): boolean {
    return [...this.#brokers.values()].some(({ isProxied }) => isProxied);
  }

  isProxied(brokerId: number): boolean {
    return this.#brokers.get(brokerId)?.isProxied === true;
  }

  /** Records that the peer has denied the ids. Returns whether a proxy is a likely cause. */
  onMismatch(brokerId: number): boolean {
    const { config } = this.#context;
    const nowMs = this.#context.nowMs();
    const evidence = { mismatchSinceMs: nowMs, ...this.#brokers.get(brokerId) };
    this.#set(brokerId, evidence);
    const mayLoseRecords = brokerId >= 0 && 'acks' in config && String(config.acks) === '0';
    const waitMs = evidence.hasMatched ? doubtMs.afterMatch : mayLoseRecords ? doubtMs.withoutAcks : 0;
    return !evidence.isProxied && nowMs - evidence.mismatchSinceMs >= waitMs;
  }

  onMatch(brokerId: number): void {
    if (!this.isProxied(brokerId)) this.#set(brokerId, { hasMatched: true });
  }

  assumeProxy(brokerId: number, reason: string): void {
    this.#set(brokerId, { isProxied: true });
    const { logger } = this.#context;
    if (warned.has(logger)) return;
    warned.add(logger);
    logger.warn(
      { reason },
      'a broker has other ids than the metadata says; assuming a proxy, otherwise correct the DNS',
    );
  }

  /** A proxy would have led to the broker that has the role, so the next connection is verified again. */
  onRoleDenied(brokerId: number): void {
    if (this.isProxied(brokerId)) this.#brokers.delete(brokerId);
  }

  #set(brokerId: number, evidence: Evidence): void {
    for (const id of this.#brokers.keys())
      if (id >= 0 && !this.#context.known.brokers.has(id)) this.#brokers.delete(id);
    this.#brokers.set(brokerId, evidence);
  }
}
