import { coordinatorMethods, type Rpc, type RpcChannel, type coordinator as wire } from '@naru/rpc';
import { backoffMs, sleep, type Timers } from '@naru/runtime';
import type { KnownQuorum } from './known-quorum.ts';
import { isAddress, parseAddress } from './server-list.ts';

/** Each request is renewed after this time, which reveals a connection that a restarted host has forgotten. */
const waitMs = 10_000;
const responseMsMax = 2_000;
const retryMsMin = 250;
const retryMsMax = 4_000;

export type Election = Pick<wire.StatusResponse, 'term' | 'leaderId' | 'leaderAddress'>;

/**
 * Keeps a request open at every coordinator, which responds when it knows the leader of a later term. A silent leader
 * cannot tell its clients that it was replaced, and a client that only watches would not notice for seconds.
 */
export class ElectionWatch {
  readonly #rpc: Rpc;
  readonly #timers: Timers;
  readonly #known: KnownQuorum;
  readonly #onElected: (election: Election) => void;
  readonly #members = new Map<string, AbortController>();
  /** The term of the session's leader, or of a later election that has been reported. */
  #term = 0;

  constructor(rpc: Rpc, timers: Timers, known: KnownQuorum, onElected: (election: Election) => void) {
    this.#rpc = rpc;
    this.#timers = timers;
    this.#known = known;
    this.#onElected = onElected;
  }

  /** `addresses` are the members according to the leader of `term`. */
  follow(addresses: readonly string[], term: number): void {
    this.#term = term;
    const wanted = addresses.length > 1 ? addresses.filter(isAddress) : [];
    for (const [address, watch] of this.#members) {
      if (wanted.includes(address)) continue;
      watch.abort();
      this.#members.delete(address);
    }
    for (const address of wanted) {
      if (this.#members.has(address)) continue;
      const watch = new AbortController();
      this.#members.set(address, watch);
      void this.#watch(address, watch.signal);
    }
  }

  stop(): void {
    this.follow([], this.#term);
  }

  async #watch(address: string, signal: AbortSignal): Promise<void> {
    let channel: RpcChannel | undefined;
    let reportedTerm = 0;
    for (let failures = 0; !signal.aborted; ) {
      try {
        channel ??= await this.#rpc.connect(parseAddress(address), { timeoutMs: responseMsMax });
        const afterTerm = Math.max(this.#term, reportedTerm);
        const options = { timeoutMs: waitMs + responseMsMax, signal };
        const status = await channel.call(coordinatorMethods.status, { election: { afterTerm, waitMs } }, options);
        if (this.#isOtherNode(address, status)) throw new Error(`${address} leads to another coordinator`);
        failures = 0;
        if (status.term > afterTerm && isAddress(status.leaderAddress)) {
          reportedTerm = status.term;
          this.#report(status);
        } else if (!status.hasWaited) await sleep(this.#timers, waitMs, signal);
      } catch {
        // The session does not depend on this member, and the coordinators report a missing one themselves.
        void channel?.close();
        channel = undefined;
        await sleep(this.#timers, backoffMs(failures++, retryMsMin, retryMsMax), signal).catch(() => {});
      }
    }
    await channel?.close();
  }

  #isOtherNode(address: string, { treeId, nodeId, members }: wire.StatusResponse): boolean {
    if (treeId !== undefined && treeId !== (this.#known.clusterId ?? treeId)) return true;
    const own = members.find(({ id }) => id === nodeId)?.clientAddress ?? address;
    return own !== address && this.#members.has(own);
  }

  #report(status: wire.StatusResponse): void {
    // The address of a member may have passed to a node of another quorum, whose terms mean nothing here.
    const shared = status.members.filter(({ clientAddress }) => this.#members.has(clientAddress));
    if (status.term <= this.#term || shared.length < 2) return;
    this.#term = status.term;
    this.#onElected(status);
  }
}
