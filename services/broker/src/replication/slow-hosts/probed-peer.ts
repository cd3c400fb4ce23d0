import { type Rpc, type RpcChannel, type replication, replicationMethods } from '@naru/rpc';
import { type Address, type Clock, formatAddress, type Timer, type Timers } from '@naru/runtime';
import { LatencyMeter } from '../../log/directories/latency-meter.ts';
import { Suspect } from './suspect.ts';

/** A new connection then replaces one whose retransmissions have backed off. */
const timeoutMs = 3_000;
/** Responses of a new incarnation that are measured even without traffic, to learn its distance. */
const firstResponsesCount = 3;

export interface ProbeOptions {
  readonly rpc: Rpc;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly request: () => replication.ProbeRequest;
  /** The pause between probes, or undefined if the next probe waits for a tick. */
  readonly pauseMs: () => number | undefined;
}

export interface ProbeTarget {
  readonly brokerEpoch: number;
  readonly address: Address;
  readonly rack: string | undefined;
}

/** Measures the responses of another broker, one probe at a time, on a connection that carries no records. */
export class ProbedPeer extends Suspect {
  target: ProbeTarget | undefined;
  /** The last response. A broker registers before it serves, so it is not judged before its first response. */
  response: replication.ProbeResponse | undefined;
  /** How long at least one other neighbour has been responding. */
  witnessedMs = 0;
  readonly #options: ProbeOptions;
  #place = '';
  /** The shortest round trip so far. It is subtracted, because a broker in a distant zone is not a slow one. */
  #distanceMs = Number.POSITIVE_INFINITY;
  #responsesCount = 0;
  #channel: RpcChannel | undefined;
  #hasFailed = false;
  #isCalling = false;
  /** Failed calls do not end the wait. */
  #isWaiting = false;
  #sentAtMs = 0;
  #timer: Timer | undefined;

  constructor(options: ProbeOptions) {
    super();
    this.#options = options;
  }

  get needsProbe(): boolean {
    return this.#isWaiting || this.#responsesCount < firstResponsesCount;
  }

  /** Undefined stops the probes. Discards the evidence against an earlier incarnation, but not its number of faults. */
  setTarget(target: ProbeTarget | undefined): void {
    if (target?.brokerEpoch === this.target?.brokerEpoch) return;
    const place = target === undefined ? this.#place : `${target.rack} ${formatAddress(target.address)}`;
    if (place !== this.#place) this.#distanceMs = Number.POSITIVE_INFINITY;
    this.#place = place;
    this.target = target;
    this.response = undefined;
    this.#responsesCount = 0;
    this.#isWaiting = false;
    this.#isCalling = false;
    this.#timer?.cancel();
    this.#disconnect();
    this.meter = new LatencyMeter();
    this.averageMs = 0;
    this.slowness.reset(this.#options.clock.monotonicMs());
  }

  tick(nowMs: number): void {
    this.endPeriod(this.#isWaiting ? nowMs - this.#sentAtMs - this.#distanceMs : 0);
  }

  readonly probe = (): void => {
    const target = this.target;
    if (target === undefined || this.#isCalling) return;
    this.#timer?.cancel();
    this.#isCalling = true;
    if (!this.#isWaiting && this.response !== undefined) {
      this.#isWaiting = true;
      this.meter.started();
    }
    this.#call(target).catch(() => {
      if (this.target !== target) return;
      this.#isCalling = false;
      this.#hasFailed = true;
    });
  };

  async #call(target: ProbeTarget): Promise<void> {
    const { clock, timers, request, pauseMs } = this.#options;
    const channel = this.#channel === undefined || this.#hasFailed ? await this.#connect(target) : this.#channel;
    if (this.target !== target) return;
    this.#hasFailed = false;
    this.#sentAtMs = clock.monotonicMs();
    const response = await channel.call(replicationMethods.probe, request(), { timeoutMs });
    if (this.target !== target) return;
    const roundTripMs = clock.monotonicMs() - this.#sentAtMs;
    this.#distanceMs = Math.min(this.#distanceMs, roundTripMs);
    if (this.#isWaiting) this.meter.ended(roundTripMs - this.#distanceMs);
    this.response = response;
    this.#responsesCount++;
    this.#isWaiting = false;
    this.#isCalling = false;
    const delayMs = pauseMs();
    if (delayMs !== undefined) this.#timer = timers.after(delayMs, this.probe);
  }

  /** Keeps the old connection until there is a new one, because a broker at its connection limit is not silent. */
  async #connect(target: ProbeTarget): Promise<RpcChannel> {
    const { rpc, clock } = this.#options;
    const startMs = clock.monotonicMs();
    try {
      const channel = await rpc.connect(target.address, { timeoutMs });
      if (this.target === target) this.#adopt(channel);
      else void channel.close();
      return channel;
    } catch (error) {
      const isRefused = clock.monotonicMs() - startMs < timeoutMs / 2;
      if (isRefused && this.#channel !== undefined) return this.#channel;
      throw error;
    }
  }

  #adopt(channel: RpcChannel): void {
    this.#disconnect();
    this.#channel = channel;
    channel.shareCalls();
    channel.onClose(() => {
      if (this.#channel === channel) this.#channel = undefined;
    });
  }

  #disconnect(): void {
    void this.#channel?.close();
    this.#channel = undefined;
  }
}
