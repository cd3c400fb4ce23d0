import type { Rpc, replication } from '@naru/rpc';
import { busyShareMin, type Clock, isMuchSlower, type Timer, type Timers, untilNextTick } from '@naru/runtime';
import { type DiskMonitor, tickMs } from '../../log/directories/disk-monitor.ts';
import { addressOf } from '../../metadata/endpoint.ts';
import type { BrokerImage } from '../../metadata/metadata-image.ts';
import { canCompare, currentReports, neighboursOf } from '../../metadata/slow-brokers.ts';
import type { SlowReport } from '../../metadata/slow-reports.ts';
import { type Pace, recentTicks } from './pace.ts';
import { ProbedPeer } from './probed-peer.ts';

/** Longer than a pause of one second, and short enough to leave half of three seconds for the failover. */
export const defaultSilenceMsMax = 1_250;

/** Up to this rate, the amount of data does not explain slow syncs. */
const lightBytesPerSecond = 5_000_000;
/** How long probes continue after the last record, and after a neighbour has announced a suspicion. */
const activeMs = 5_000;
const alertMs = 750;
/** Only frequent probes notice that a link loses some of its packets. Keeping a finding up takes fewer. */
const suspectedPauseMs = 15;
const reportedPauseMs = 40;
/** With one probe per tick, a lossy link would sometimes raise no suspicion for seconds. */
const activePauseMs = 90;
const silenceFactor = 15;
const cutOffWaitMs = 1_000;
/** How much longer than a hung call a burst may stall its commit with slow calls. A second remains for the failover. */
const burstMs = 500;
const slowCallFactor = 3;
const writeKinds = ['sync', 'update', 'other'] as const;

export interface SlowHostMonitorOptions {
  readonly brokerId: number;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly rpc: Rpc;
  readonly interBrokerListener: string;
  /** How long this broker may fail to respond, and how long one of its syncs may hang. */
  readonly silenceMsMax: number;
  readonly stallMsMax: number;
  /** The registered brokers. Empty while this broker is not registered. */
  readonly brokers: () => ReadonlyMap<number, BrokerImage>;
  /** The syncs that acknowledgements wait for, by data directory. */
  readonly syncs: ReadonlyMap<string, Pace>;
  readonly diskOf: (directory: string) => Pick<DiskMonitor, 'syncTimes' | 'overdueMs' | 'syncAgeMs'> | undefined;
  /** The replicas in a data directory, by `replicaKey`. Undefined if the broker has one directory. */
  readonly replicasIn: ((directory: string) => readonly string[]) | undefined;
  /** The totals since the start of the process. */
  readonly appendedBytes: () => number;
  readonly cpuMs: () => number;
  /** Whether a leader has let a fetch of this broker wait for longer than the fetch asked for. */
  readonly isFetchOverdue: () => boolean;
  /** Called at every tick. */
  readonly publish: (reports: readonly SlowReport[]) => void;
}

/** The state of this process at a tick. */
interface Sample {
  readonly atMs: number;
  readonly lateMs: number;
  readonly cpuMs: number;
  readonly appendedBytes: number;
}

/**
 * Compares the responses of this broker's neighbours with each other, and its own syncs with theirs. The result
 * decides which replicas are in the ISR and who leads. An idle cluster sends no probes.
 */
export class SlowHostMonitor {
  readonly #options: SlowHostMonitorOptions;
  /** Has an entry for each broker id that has ever been a neighbour, so that repeated faults are remembered. */
  readonly #peers = new Map<number, ProbedPeer>();
  #neighbours: readonly ProbedPeer[] = [];
  #brokers: ReadonlyMap<number, BrokerImage> | undefined;
  #samples: readonly Sample[] = [];
  #appendedBytes = 0;
  #activeAtMs = Number.NEGATIVE_INFINITY;
  #alertUntilMs = 0;
  /** How long at least one other neighbour has been responding, for each neighbour. */
  readonly #witnessedMs = new Map<ProbedPeer, number>();
  /** The directories that may merely be at full load, because they have much more to write than the others. */
  readonly #loaded = new Set<string>();
  /** For how much of its current stall each directory has had much slower calls than the neighbours. */
  readonly #slowCallsMs = new Map<string, number>();
  /** The typical call of the slowest directory, in the last periods that had one. */
  #callsMs: readonly number[] = [];
  #dueAtMs = 0;
  #timer: Timer | undefined;

  constructor(options: SlowHostMonitorOptions) {
    this.#options = options;
    this.#tickLater();
  }

  /** Serves `Probe`. */
  respond({ isSuspicious }: replication.ProbeRequest): replication.ProbeResponse {
    const { clock, syncs, silenceMsMax } = this.#options;
    if (isSuspicious) this.#alertUntilMs = clock.monotonicMs() + alertMs;
    const times = [...syncs.values()].flatMap(({ recentMs }) => recentMs ?? []);
    return {
      silenceMsMax,
      isBusy: this.#perMs('cpuMs') > busyShareMin,
      syncMs: times.length === 0 ? undefined : Math.max(...times),
      callMs: times.length === 0 || this.#callsMs.length === 0 ? undefined : Math.max(...this.#callsMs),
      bytesPerSecond: 1_000 * this.#perMs('appendedBytes'),
    };
  }

  /** A broker that reaches no neighbour may have been replaced without learning of it. */
  get isCutOff(): boolean {
    return this.#neighbours.length > 1 && this.#neighbours.every(({ pace }) => pace.stalledMs >= alertMs);
  }

  /**
   * The additional wait of a fetch that finds no records. A broker that is cut off keeps serving, because the others
   * may be dead, but a late response makes the SDK ask another broker.
   */
  get addedWaitMs(): number {
    return this.isCutOff ? cutOffWaitMs : 0;
  }

  close(): void {
    this.#timer?.cancel();
    for (const peer of this.#peers.values()) peer.setTarget(undefined);
  }

  #tickLater(): void {
    const { clock, timers } = this.#options;
    const delayMs = untilNextTick(clock, tickMs);
    this.#dueAtMs = clock.monotonicMs() + delayMs;
    this.#timer = timers.after(delayMs, this.#tick);
  }

  readonly #tick = (): void => {
    const { clock, syncs, cpuMs, publish } = this.#options;
    const nowMs = clock.monotonicMs();
    const lateMs = Math.max(0, nowMs - this.#dueAtMs);
    this.#tickLater();
    this.#follow(this.#options.brokers());
    for (const pace of syncs.values()) pace.tick();
    for (const peer of this.#neighbours) peer.tick(nowMs);
    if (!this.#isActive(nowMs)) {
      this.#samples = [];
      return;
    }
    const sample = { atMs: nowMs, lateMs, cpuMs: cpuMs(), appendedBytes: this.#appendedBytes };
    this.#samples = [...this.#samples.slice(-recentTicks), sample];
    // While this process runs late, everything that it measures takes that much longer.
    const ownDelayMs = Math.max(...this.#samples.map((each) => each.lateMs));
    this.#judgeSyncs(ownDelayMs, nowMs);
    for (const peer of this.#neighbours) this.#judgeResponses(peer, ownDelayMs, nowMs);
    publish(this.#reports());
    for (const peer of this.#neighbours) {
      peer.probe();
      peer.pace.startedWithTick();
    }
  };

  #follow(brokers: ReadonlyMap<number, BrokerImage>): void {
    if (brokers === this.#brokers) return;
    this.#brokers = brokers;
    const { brokerId, interBrokerListener, rpc, clock, timers, publish } = this.#options;
    // After the loss of one of three brokers, the reports still tell the leaders which broker to recall.
    const isWatching = canCompare(brokers) || (brokers.size === 2 && currentReports(brokers).length > 0);
    const neighbours = brokers.has(brokerId) && isWatching ? neighboursOf(brokers, brokerId) : [];
    const request = (): replication.ProbeRequest => ({ brokerId, isSuspicious: this.#isSuspicious });
    this.#neighbours = neighbours.map((broker) => {
      const peer =
        this.#peers.get(broker.id) ?? new ProbedPeer({ rpc, clock, timers, request, pauseMs: this.#pauseMs });
      const address = addressOf(broker, interBrokerListener);
      peer.setTarget(address && { address, brokerEpoch: broker.epoch, rack: broker.rack });
      this.#peers.set(broker.id, peer);
      return peer;
    });
    for (const peer of this.#peers.values()) if (!this.#neighbours.includes(peer)) peer.setTarget(undefined);
    publish(this.#reports());
  }

  #isActive(nowMs: number): boolean {
    const { appendedBytes, isFetchOverdue, syncs } = this.#options;
    if (this.#neighbours.length === 0) return false;
    const bytes = appendedBytes();
    if (bytes !== this.#appendedBytes || isFetchOverdue()) this.#activeAtMs = nowMs;
    this.#appendedBytes = bytes;
    if (nowMs < Math.max(this.#activeAtMs + activeMs, this.#alertUntilMs)) return true;
    for (const pace of syncs.values()) if (pace.recentMs !== undefined || pace.finding) return true;
    return this.#neighbours.some(({ pace, needsProbe }) => needsProbe || pace.isSuspected || pace.finding);
  }

  get #isSuspicious(): boolean {
    return this.#neighbours.some(({ pace }) => pace.isSuspected && pace.finding === undefined);
  }

  readonly #pauseMs = (): number | undefined => {
    // Further probes reveal nothing about a broker that does not respond at all, or that is busy.
    if (this.#neighbours.every(({ response }) => response?.isBusy)) return undefined;
    if (this.#neighbours.some(({ pace }) => pace.stalledMs >= alertMs)) return undefined;
    if (this.#neighbours.some(({ pace }) => pace.finding !== undefined)) return reportedPauseMs;
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#isSuspicious || nowMs < this.#alertUntilMs) return suspectedPauseMs;
    return nowMs < this.#activeAtMs + alertMs ? activePauseMs : undefined;
  };

  #judgeSyncs(ownDelayMs: number, nowMs: number): void {
    const ownRate = 1_000 * this.#perMs('appendedBytes');
    const responses = this.#neighbours.flatMap(({ response, pace }) => (pace.stalledMs < alertMs && response) || []);
    const peersMs = upperMedian(responses.flatMap(({ syncMs }) => syncMs ?? []));
    const peersCallMs = upperMedian(responses.flatMap(({ callMs, syncMs }) => callMs ?? syncMs ?? [])) ?? Infinity;
    let slowestMs = 0;
    const isComparable = ownRate < lightBytesPerSecond || responses.some((each) => ownRate < 1.5 * each.bytesPerSecond);
    for (const [directory, pace] of this.#options.syncs) {
      // A burst is appended long before its commit ends.
      if (!isComparable) this.#loaded.add(directory);
      else if (pace.stalledMs === 0) this.#loaded.delete(directory);
      const { diskOf, stallMsMax } = this.#options;
      const disk = diskOf(directory);
      const overdueMs = Math.max(...writeKinds.map((kind) => disk?.overdueMs(kind) ?? 0));
      // A commit can need many quick syncs, for example of small segments, so only single calls show a slow disk.
      const typicalMs = disk?.syncTimes.takeTypicalMs() ?? 0;
      const callMs = Math.max(typicalMs, Math.min(overdueMs, pace.stalledMs));
      // The disk counts its own ticks, so a call that has filled this period may not be overdue yet.
      const waitedMs = typicalMs || pace.stalledMs;
      const isDiskLate = peersMs !== undefined && Math.max(callMs, waitedMs) > peersMs && !this.#loaded.has(directory);
      pace.compare(isDiskLate ? peersMs + ownDelayMs : undefined, nowMs);
      // The load excuses a disk only for a while, because writes wait for the commit whatever its size is.
      const stepMs = waitedMs > slowCallFactor * (peersCallMs + ownDelayMs) ? tickMs : -tickMs;
      const slowMs = Math.min(pace.stalledMs, Math.max(0, (this.#slowCallsMs.get(directory) ?? 0) + stepMs));
      this.#slowCallsMs.set(directory, slowMs);
      slowestMs = Math.max(slowestMs, waitedMs);
      if (peersMs === undefined || pace.stalledMs < stallMsMax || !isMuchSlower(pace.stalledMs, peersMs)) continue;
      const isHung = overdueMs > stallMsMax - tickMs || Math.max(slowMs, disk?.syncAgeMs ?? 0) >= stallMsMax + burstMs;
      if (isHung || (isDiskLate && isMuchSlower(callMs, peersMs + ownDelayMs))) pace.declareSilent(peersMs, nowMs);
    }
    if (slowestMs > 0) this.#callsMs = [...this.#callsMs.slice(1 - recentTicks), slowestMs];
  }

  #judgeResponses(peer: ProbedPeer, ownDelayMs: number, nowMs: number): void {
    const { pace, response } = peer;
    const others = this.#neighbours.filter((other) => other !== peer && other.response !== undefined);
    // If no neighbour responds, the fault is probably in this broker's own network, or in that of all.
    const isWitnessed = others.some((other) => other.pace.stalledMs < alertMs);
    const witnessedMs = isWitnessed ? (this.#witnessedMs.get(peer) ?? 0) + tickMs : 0;
    this.#witnessedMs.set(peer, witnessedMs);
    if (response?.silenceMsMax === undefined) return;
    const times = others.flatMap((other) =>
      other.pace.finding?.stage === 'silent' ? [] : (other.pace.recentMs ?? []),
    );
    const peersMs = upperMedian(times) ?? pace.finding?.peersMs;
    // If all links lose packets, each has quiet seconds, and also stalls that are many times as long as its average.
    const usualMs = upperMedian(others.flatMap((other) => (other.pace.finding ? [] : other.pace.averageMs))) ?? 0;
    pace.compare(peersMs === undefined || response.isBusy ? undefined : Math.max(peersMs, usualMs, ownDelayMs), nowMs);
    const silenceMsMax = Math.max(response.silenceMsMax, silenceFactor * usualMs);
    if (Math.min(pace.stalledMs, witnessedMs) >= silenceMsMax) pace.declareSilent(peersMs ?? 0, nowMs);
  }

  #reports(): readonly SlowReport[] {
    const { brokerId: ownId, syncs, replicasIn } = this.#options;
    const reports: SlowReport[] = [];
    for (const [brokerId, { pace, target }] of this.#peers) {
      const { finding } = pace;
      if (finding && target)
        reports.push({ ...finding, brokerId, brokerEpoch: target.brokerEpoch, operation: 'responses' });
    }
    const brokerEpoch = this.#brokers?.get(ownId)?.epoch;
    for (const [path, { finding }] of syncs) {
      if (finding === undefined || brokerEpoch === undefined) continue;
      const directory = replicasIn && { path, replicas: new Set(replicasIn(path)) };
      reports.push({ ...finding, brokerId: ownId, brokerEpoch, operation: 'syncs', directory });
    }
    return reports;
  }

  /** The growth of a total in the last second. */
  #perMs(total: 'cpuMs' | 'appendedBytes'): number {
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    if (first === undefined || last === undefined || first === last) return 0;
    return (last[total] - first[total]) / (last.atMs - first.atMs);
  }
}

/** The slower of two values, so that a broker of three must be much slower than both others. */
function upperMedian(values: readonly number[]): number | undefined {
  return [...values].sort((a, b) => a - b)[values.length >> 1];
}
