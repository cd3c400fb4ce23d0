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

/** The second source is queried only if the first has not responded within this time. */
const firstSourceMsMax = 50;
/** A read from the coordinators needs a round of Raft, which costs more than queries to this many brokers. */
const cheaperBrokersMax = 6;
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
  readonly brokerIds: ReadonlySet<number>;
  readonly timers: Timer[];
  wantsRead: boolean;
}

/**
 * Ensures that this broker's metadata is at least as recent as the metadata of some other brokers. Either of two
 * sources ensures this: one read from the coordinators, or the metadata position of each of these brokers. A round
 * begins with the cheaper source, and adds the other if that one fails or is slow. The protocol does not depend on
 * clocks.
 */
export class MetadataSync {
  readonly #options: MetadataSyncOptions;
  #nextCallers: Caller[] = [];
  /** The results of the next round by their brokers, because a request can ask for thousands of partitions. */
  readonly #nextResults = new Map<string | IsEnough, Promise<boolean>>();
  #round: Round | undefined;
  /**
   * Only one read runs at a time, because reads would accumulate in the session while the coordinators are unavailable.
   */
  #isReading = false;
  /** The brokers with a query that is still open. */
  readonly #silent = new Set<number>();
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
    const key = isEnough ?? brokerIds.join();
    const shared = this.#nextResults.get(key);
    if (shared !== undefined) return shared;
    const result = new Promise<boolean>((resolve) => this.#nextCallers.push({ brokerIds, isEnough, resolve }));
    this.#nextResults.set(key, result);
    this.#options.turnEnd.schedule(this.#startRound);
    return result;
  }

  close(): void {
    this.#isClosed = true;
    for (const { resolve } of this.#nextCallers.splice(0)) resolve(false);
    if (this.#round !== undefined) this.#settleAll(this.#round, false);
  }

  readonly #startRound = (): void => {
    if (this.#round !== undefined || this.#nextCallers.length === 0) return;
    const { timers } = this.#options;
    const callers = this.#nextCallers.splice(0);
    this.#nextResults.clear();
    const brokerIds = new Set(callers.flatMap((caller) => caller.brokerIds));
    const round: Round = { callers: new Set(callers), brokerIds, timers: [], wantsRead: false };
    this.#round = round;
    // A caller that can do without some brokers would not wait for the one with the latest metadata.
    const startsWithBrokers =
      brokerIds.size <= cheaperBrokersMax &&
      !callers.some((caller) => caller.isEnough || caller.brokerIds.some((id) => this.#silent.has(id)));
    const [read, query] = [() => this.#read(round), () => this.#queryBrokers(round)];
    const [first, second] = startsWithBrokers ? [query, read] : [read, query];
    round.timers.push(
      timers.after(this.#isReading && first === read ? 0 : firstSourceMsMax, second),
      timers.after(roundMsMax, () => this.#settleAll(round, false)),
    );
    first();
  };

  #read(round: Round): void {
    if (round.wantsRead) return;
    round.wantsRead = true;
    if (!this.#isReading && this.#round === round) void this.#queryCoordinators(round);
  }

  async #queryCoordinators(round: Round): Promise<void> {
    this.#isReading = true;
    if (await this.#options.membership.catchUp()) this.#settleAll(round, true);
    this.#isReading = false;
    // A round that started during the read needs its own read (row 28).
    if (this.#round?.wantsRead && this.#round !== round) void this.#queryCoordinators(this.#round);
  }

  #queryBrokers(round: Round): void {
    const missing = new Set(round.brokerIds);
    for (const brokerId of missing) {
      this.#silent.add(brokerId);
      void this.#queryBroker(brokerId).then((hasCaughtUp) => {
        this.#silent.delete(brokerId);
        if (hasCaughtUp) missing.delete(brokerId);
        else this.#read(round);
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
