import { type Rpc, type RpcChannel, RpcError, type replication, replicationMethods } from '@naru/rpc';
import type { Address, Clock } from '@naru/runtime';

/** More than a jumbo frame, so that a padded message needs a packet of the largest size. */
export const padding = new Uint8Array(10_000);

const intervalMs = 4_000;
const timeoutMs = 3_000;
/** Longer than two retransmissions of a lost packet. */
const patienceMs = 1_000;

export interface LargeProbeOptions {
  readonly rpc: Rpc;
  readonly clock: Clock;
  readonly request: () => replication.ProbeRequest;
}

/**
 * Checks that large packets pass to a broker and back, while it responds to small probes. A host with a wrong MTU
 * cannot report its own fault, because its registration may be too large as well. The check has a connection of its
 * own, because a dropped packet stalls everything behind it.
 */
export class LargeProbe {
  readonly #options: LargeProbeOptions;
  readonly #address: Address;
  #channel: RpcChannel | undefined;
  #dueAtMs = 0;
  #isCalling = false;
  #isClosed = false;
  /** Set from a call until a response. It lists the first and the last small response in that time. */
  #overtaken: { firstMs?: number; lastMs?: number } | undefined;

  constructor(options: LargeProbeOptions, address: Address) {
    this.#options = options;
    this.#address = address;
  }

  get isPending(): boolean {
    return this.#overtaken !== undefined;
  }

  /** Only small responses count as elapsed time, so that a pause of either broker is not taken for this fault. */
  get isFailing(): boolean {
    const { firstMs = 0, lastMs = 0 } = this.#overtaken ?? {};
    return lastMs - firstMs >= patienceMs;
  }

  onSmallResponse(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#overtaken) this.#overtaken = { firstMs: this.#overtaken.firstMs ?? nowMs, lastMs: nowMs };
    if (this.#isCalling || (nowMs < this.#dueAtMs && !this.isPending)) return;
    this.#isCalling = true;
    this.#dueAtMs = nowMs + intervalMs;
    void this.#hasTimedOut().then((hasTimedOut) => {
      this.#isCalling = false;
      if (!hasTimedOut) this.#overtaken = undefined;
    });
  }

  close(): void {
    this.#isClosed = true;
    void this.#channel?.close();
  }

  /** A refusal, as at the connection limit, says nothing about large packets. */
  async #hasTimedOut(): Promise<boolean> {
    const { rpc, clock, request } = this.#options;
    const startMs = clock.monotonicMs();
    try {
      this.#channel ??= await rpc.connect(this.#address, { timeoutMs });
      if (this.#isClosed) throw new RpcError('cancelled', 'the broker is no longer probed');
      this.#overtaken ??= {};
      await this.#channel.call(replicationMethods.probe, { ...request(), padding }, { timeoutMs });
      return false;
    } catch {
      void this.#channel?.close();
      this.#channel = undefined;
      return clock.monotonicMs() - startMs > timeoutMs / 2;
    }
  }
}
