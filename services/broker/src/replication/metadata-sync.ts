import { peerMethods, RpcError } from '@naru/rpc';
import type { Timer, Timers, TurnEnd } from '@naru/runtime';
import type { ClusterMembership } from '../metadata/membership.ts';
import { type MetadataPublisher, MetadataTimeoutError } from '../metadata/metadata-publisher.ts';
import type { PeerChannels } from './peer-channels.ts';

export interface MetadataSyncOptions {
  readonly membership: Pick<ClusterMembership, 'catchUp' | 'isConnected'>;
  readonly publisher: MetadataPublisher;
  readonly peers: PeerChannels;
  readonly timers: Timers;
  readonly turnEnd: TurnEnd;
}

/** The other brokers are queried only if the coordinators have not responded within this time. */
const coordinatorsMsMax = 50;
const roundMsMax = 1_000;

/** Decides whether the caller can do without the brokers that have not responded, or that have later metadata. */
type IsEnough = (missing: readonly number[]) => Promise<boolean>;

interface Caller {
  readonly brokerIds: readonly number[];
  readonly isEnough: IsEnough | undefined;
  readonly resolve: (hasCaughtUp: boolean) => void;
}

/** Callers that share the same requests. All of them called before the first request was sent. */
interface Round {
  readonly callers: Set<Caller>;
  readonly timers: readonly Timer[];
}

/**
 * Ensures that this broker's metadata is at least as recent as the metadata of some other brokers. One read from the
 * coordinators ensures this for all brokers. If the coordinators are unavailable, the brokers are asked for their
 * metadata position. The protocol does not depend on clocks.
 */
export class MetadataSync {
  readonly #options: MetadataSyncOptions;
  #nextCallers: Caller[] = [];
  #round: Round | undefined;
  /**
   * Only one read runs at a time, because reads would accumulate in the session while the coordinators are unavailable.
   */
  #isReading = false;
  #isClosed = false;

  constructor(options: MetadataSyncOptions) {
    this.#options = options;
  }

  /** Whether the coordinators currently send this broker every change of the metadata. */
  get isConnected(): boolean {
    return this.#options.membership.isConnected;
  }

  /**
   * Resolves with true once this broker has all metadata that these brokers had at the time of the call, or with false
   * after a timeout.
   */
  catchUpWith(brokerIds: readonly number[], isEnough?: IsEnough): Promise<boolean> {
    if (this.#isClosed) return Promise.resolve(false);
    return new Promise((resolve) => {
      this.#nextCallers.push({ brokerIds, isEnough, resolve });
      this.#options.turnEnd.schedule(this.#startRound);
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const { resolve } of this.#nextCallers.splice(0)) resolve(false);
    if (this.#round !== undefined) this.#settleAll(this.#round, false);
  }

  readonly #startRound = (): void => {
    if (this.#round !== undefined || this.#nextCallers.length === 0) return;
    const { timers } = this.#options;
    const round: Round = {
      callers: new Set(this.#nextCallers.splice(0)),
      timers: [
        timers.after(this.#isReading ? 0 : coordinatorsMsMax, () => this.#queryBrokers(round)),
        timers.after(roundMsMax, () => this.#settleAll(round, false)),
      ],
    };
    this.#round = round;
    if (!this.#isReading) void this.#queryCoordinators(round);
  };

  async #queryCoordinators(round: Round): Promise<void> {
    this.#isReading = true;
    if (await this.#options.membership.catchUp()) this.#settleAll(round, true);
    this.#isReading = false;
    // A round that started during the read needs its own read (row 28).
    if (this.#round !== undefined && this.#round !== round) void this.#queryCoordinators(this.#round);
  }

  #queryBrokers(round: Round): void {
    const missing = new Set([...round.callers].flatMap(({ brokerIds }) => brokerIds));
    for (const brokerId of missing) {
      void this.#queryBroker(brokerId).then((hasCaughtUp) => {
        if (hasCaughtUp) missing.delete(brokerId);
        for (const caller of round.callers) {
          if (!caller.brokerIds.some((id) => missing.has(id))) this.#settle(round, caller, true);
          else {
            const own = caller.brokerIds.filter((id) => missing.has(id));
            void caller.isEnough?.(own).then((isEnough) => isEnough && this.#settle(round, caller, true));
          }
        }
      });
    }
  }

  async #queryBroker(brokerId: number): Promise<boolean> {
    const { peers, publisher } = this.#options;
    try {
      const { zxid } = await peers.call(brokerId, peerMethods.awaitMetadata, { zxid: 0, timeoutMs: 0 }, roundMsMax);
      await publisher.waitFor(zxid, roundMsMax);
      return true;
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof MetadataTimeoutError)) throw error;
      return false;
    }
  }

  #settleAll(round: Round, hasCaughtUp: boolean): void {
    for (const caller of round.callers) this.#settle(round, caller, hasCaughtUp);
  }

  #settle(round: Round, caller: Caller, hasCaughtUp: boolean): void {
    if (!round.callers.delete(caller)) return;
    caller.resolve(hasCaughtUp);
    if (round.callers.size > 0) return;
    for (const timer of round.timers) timer.cancel();
    this.#round = undefined;
    if (this.#nextCallers.length > 0) this.#options.turnEnd.schedule(this.#startRound);
  }
}
