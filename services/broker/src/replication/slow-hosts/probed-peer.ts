import { type Rpc, type RpcChannel, RpcError, type replication, replicationMethods } from '@naru/rpc';
import {
  type Address,
  type Clock,
  Distance,
  formatAddress,
  type Processor,
  type Timer,
  type Timers,
} from '@naru/runtime';
import { LatencyMeter } from '../../log/directories/latency-meter.ts';
import { LargeProbe } from '../large-probe.ts';
import { averagedPeriods, Suspect } from './suspect.ts';
import { Trial } from './trial.ts';

/** A new connection then replaces one whose retransmissions have backed off. */
const timeoutMs = 3_000;
/** Responses of a new incarnation that are measured even without traffic, to learn its distance. */
const firstResponsesCount = 3;
const fadingFactor = 0.95;
/** Linux retransmits a lost packet after about 200 ms. A much longer wait is a stall. */
const retransmission = { msMin: 150, msMax: 500 };

export interface ProbeOptions {
  readonly rpc: Rpc;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly request: () => replication.ProbeRequest;
  readonly processor: Processor | undefined;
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
  /** How much of the last period's time a probe may have waited for the work of the broker. */
  workMs = 0;
  /** The end of the last probe that was as late as a retransmission, although neither broker paused. */
  lostAtMs = Number.NEGATIVE_INFINITY;
  largeProbe: LargeProbe | undefined;
  readonly #options: ProbeOptions;
  /** Delayed writes arrive together, and shares of a processor vary, so both are averages. */
  readonly #strain = { limitedShare: 0, load: 0, loadOfFinding: 0 };
  #place = '';
  #distance = new Distance();
  /** The most work of the broker between two of its responses: in this period, and in the last few seconds. */
  #work = { ms: 0, peakMs: 0 };
  #responsesCount = 0;
  #channel: RpcChannel | undefined;
  #hasFailed = false;
  /** A probe has timed out since the last response. */
  #wasSilent = false;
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
    return this.#isWaiting || this.#responsesCount < firstResponsesCount || this.largeProbe?.isPending === true;
  }

  /** The end of a process closes its connections. Behind a firewall they stay open, and then time out. */
  get mayBeRunning(): boolean {
    return this.#channel !== undefined || this.#wasSilent;
  }

  /** Undefined stops the probes. Discards the evidence against an earlier incarnation, but not its number of faults. */
  setTarget(target: ProbeTarget | undefined): void {
    if (target?.brokerEpoch === this.target?.brokerEpoch) return;
    const place = target === undefined ? this.#place : `${target.rack} ${formatAddress(target.address)}`;
    if (place !== this.#place) this.#distance = new Distance();
    this.#place = place;
    this.target = target;
    this.largeProbe?.close();
    this.largeProbe = target && new LargeProbe(this.#options, target.address);
    this.response = undefined;
    this.#responsesCount = 0;
    this.#isWaiting = false;
    this.#isCalling = false;
    this.#timer?.cancel();
    this.#disconnect();
    this.meter = new LatencyMeter();
    this.averageMs = 0;
    this.trial = new Trial();
    this.slowness.reset(this.#options.clock.monotonicMs());
  }

  tick(nowMs: number): void {
    const waitingMs = this.#isWaiting ? nowMs - this.#sentAtMs - this.#distance.ms : 0;
    this.endPeriod(waitingMs);
    const peakMs = Math.max(this.#work.ms, this.#work.peakMs);
    // Only its response will tell why a probe is waiting.
    this.workMs = this.meter.stalledMs > 0 || waitingMs >= this.meter.currentMs ? peakMs : this.#work.ms;
    this.#work = { ms: 0, peakMs: fadingFactor * peakMs };
  }

  /** Whether a small processor explains the finding, and half of the load remains. It explains no silence. */
  isStrained(isLimited: boolean, bytesPerSecond: number): boolean {
    const strain = this.#strain;
    strain.limitedShare += (Number(isLimited) - strain.limitedShare) / averagedPeriods;
    strain.load += (bytesPerSecond - strain.load) / averagedPeriods;
    if (this.finding === undefined) strain.loadOfFinding = strain.load;
    else if (this.finding.stage === 'silent') strain.loadOfFinding = Number.POSITIVE_INFINITY;
    return strain.limitedShare > 1 / 2 && strain.load > strain.loadOfFinding / 2;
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
    this.#call(target).catch((error: unknown) => {
      if (this.target !== target) return;
      this.#wasSilent ||= error instanceof RpcError && error.code === 'deadline-exceeded';
      this.#isCalling = false;
      this.#hasFailed = true;
    });
  };

  async #call(target: ProbeTarget): Promise<void> {
    const { clock, timers, request, pauseMs, processor } = this.#options;
    const channel = this.#channel === undefined || this.#hasFailed ? await this.#connect(target) : this.#channel;
    if (this.target !== target) return;
    this.#hasFailed = false;
    this.#sentAtMs = clock.monotonicMs();
    const pausedBeforeMs = (processor?.pausedMs ?? 0) + (this.response?.pausedMs ?? 0);
    const response = await channel.call(replicationMethods.probe, request(), { timeoutMs });
    if (this.target !== target) return;
    const roundTripMs = clock.monotonicMs() - this.#sentAtMs;
    this.#distance.note(roundTripMs, this.#sentAtMs);
    const lateMs = roundTripMs - this.#distance.ms;
    this.largeProbe?.onSmallResponse();
    // A broker that can exchange no records counts as silent.
    const isAnswered = !this.largeProbe?.isFailing;
    if (this.#isWaiting && isAnswered) this.meter.ended(lateMs);
    const pausedMs = (processor?.pausedMs ?? Infinity) + (response.pausedMs ?? Infinity) - pausedBeforeMs;
    if (lateMs - pausedMs >= retransmission.msMin && lateMs <= retransmission.msMax)
      this.lostAtMs = clock.monotonicMs();
    const workMs = (response.workMs ?? 0) - (this.response?.workMs ?? 0);
    this.#work.ms = Math.max(this.#work.ms, Math.min(workMs, roundTripMs));
    this.response = response;
    this.#wasSilent = false;
    this.#responsesCount++;
    if (isAnswered) this.#isWaiting = false;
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
