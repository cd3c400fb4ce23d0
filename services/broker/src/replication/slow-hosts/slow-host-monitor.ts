import type { Logger } from '@naru/observability';
import type { Rpc, replication } from '@naru/rpc';
import { busyShareMin, type Clock, type Processor, type Timer, type Timers, untilNextTick } from '@naru/runtime';
import { type DiskMonitor, tickMs } from '../../log/directories/disk-monitor.ts';
import { recentPeriods } from '../../log/directories/latency-meter.ts';
import { addressOf } from '../../metadata/endpoint.ts';
import type { BrokerImage } from '../../metadata/metadata-image.ts';
import { canCompare, confirmedReports, currentReports, neighboursOf } from '../../metadata/slow-brokers.ts';
import type { SlowReport } from '../../metadata/slow-reports.ts';
import { type DiskJudgement, hasOneLossyLink, judgeDisk, judgeResponses, type Observer } from './judgements.ts';
import { MovingLoad } from './moving-load.ts';
import { ProbedPeer } from './probed-peer.ts';
import { Suspect } from './suspect.ts';

/** Longer than a pause of one second, and short enough to leave half of three seconds for the failover. */
export const defaultSilenceMsMax = 1_250;

/** How long probes continue after the last record, and after a neighbour has announced a suspicion. */
const activeMs = 5_000;
const alertMs = 750;
/** Only frequent probes notice that a link loses some of its packets. Keeping a finding up takes fewer. */
const suspectedPauseMs = 15;
const reportedPauseMs = 40;
const lossyPauseShare = 1 / 3;
/** With one probe per tick, a lossy link would sometimes raise no suspicion for seconds. */
const activePauseMs = 90;
/** The SDK gets used to delays of up to 1.5 s, and would then miss a later change of leader. */
const cutOffWaitMs = 1_750;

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
  readonly disks: readonly DiskMonitor[];
  /** The replicas in a data directory, by `replicaKey`. Undefined if the broker has one directory. */
  readonly replicasIn: ((directory: string) => readonly string[]) | undefined;
  /** The total since the start of the process. */
  readonly appendedBytes: () => number;
  readonly processor: Processor | undefined;
  readonly logger: Logger;
  /** Whether a leader has let a fetch of this broker wait for longer than the fetch asked for. */
  readonly isFetchOverdue: () => boolean;
  /** Called at every tick. */
  readonly publish: (reports: readonly SlowReport[]) => void;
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
  readonly #load = new MovingLoad();
  /** The last ticks. */
  #samples: readonly { readonly atMs: number; readonly lateMs: number; readonly appendedBytes: number }[] = [];
  #appendedBytes = 0;
  #activeAtMs = Number.NEGATIVE_INFINITY;
  #alertUntilMs = 0;
  readonly #disks: readonly { readonly disk: DiskMonitor; readonly suspect: Suspect; last?: DiskJudgement }[];
  /** The typical call of the slowest directory, in the last periods that had one. */
  #callsMs: readonly number[] = [];
  #dueAtMs = 0;
  #timer: Timer | undefined;

  constructor(options: SlowHostMonitorOptions) {
    this.#options = options;
    this.#disks = options.disks.map((disk) => ({ disk, suspect: new Suspect(disk.commits) }));
    this.#tickLater();
  }

  /** Serves `Probe`. */
  respond({ isSuspicious }: replication.ProbeRequest): replication.ProbeResponse {
    const { clock, disks, silenceMsMax, processor } = this.#options;
    if (isSuspicious) this.#alertUntilMs = clock.monotonicMs() + alertMs;
    if (isSuspicious) processor?.watch();
    const times = disks.flatMap(({ commits }) => commits.recentMs ?? []);
    return {
      silenceMsMax,
      isBusy: (processor?.usedShare ?? 0) > busyShareMin,
      workMs: processor?.workMs,
      pausedMs: processor?.pausedMs,
      availableShare: processor?.availableShare,
      syncMs: times.length === 0 ? undefined : Math.max(...times),
      callMs: times.length === 0 || this.#callsMs.length === 0 ? undefined : Math.max(...this.#callsMs),
      bytesPerSecond: this.#bytesPerSecond,
    };
  }

  /** A broker that reaches no neighbour may have been replaced without learning of it. */
  get isCutOff(): boolean {
    return this.#neighbours.length > 1 && this.#neighbours.every(isStalled);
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
    const { clock, processor, stallMsMax, publish } = this.#options;
    const nowMs = clock.monotonicMs();
    const lateMs = Math.max(0, nowMs - this.#dueAtMs);
    this.#tickLater();
    const brokers = this.#options.brokers();
    this.#follow(brokers);
    for (const { suspect } of this.#disks) suspect.endPeriod();
    for (const peer of this.#neighbours) peer.tick(nowMs);
    if (!this.#isActive(nowMs)) {
      this.#samples = [];
      return;
    }
    const sample = { atMs: nowMs, lateMs, appendedBytes: this.#appendedBytes };
    this.#samples = [...this.#samples.slice(-recentPeriods), sample];
    processor?.update(this.#neighbours.flatMap(({ response }) => response?.availableShare ?? []));
    const ownDelayMs = Math.max(...this.#samples.map((each) => each.lateMs));
    this.#judge({ ownDelayMs, nowMs, bytesPerSecond: this.#bytesPerSecond, stallMsMax });
    if (this.#isSuspicious || currentReports(brokers).length > 0) processor?.watch();
    publish(this.#reports());
    for (const peer of this.#neighbours) {
      peer.probe();
      peer.meter.startedWithPeriod();
    }
  };

  #follow(brokers: ReadonlyMap<number, BrokerImage>): void {
    if (brokers === this.#brokers) return;
    this.#brokers = brokers;
    const { brokerId, interBrokerListener, clock, publish } = this.#options;
    this.#load.observe(confirmedReports(brokers), clock.monotonicMs());
    // After the loss of one of three brokers, the reports still tell the leaders which broker to recall.
    const isWatching = canCompare(brokers) || (brokers.size === 2 && currentReports(brokers).length > 0);
    const neighbours = brokers.has(brokerId) && isWatching ? neighboursOf(brokers, brokerId) : [];
    const request = (): replication.ProbeRequest => ({ brokerId, isSuspicious: this.#isSuspicious });
    this.#neighbours = neighbours.map((broker) => {
      const peer = this.#peers.get(broker.id) ?? new ProbedPeer({ ...this.#options, request, pauseMs: this.#pauseMs });
      const address = addressOf(broker, interBrokerListener);
      peer.setTarget(address && { address, brokerEpoch: broker.epoch, rack: broker.rack });
      this.#peers.set(broker.id, peer);
      return peer;
    });
    for (const peer of this.#peers.values()) if (!this.#neighbours.includes(peer)) peer.setTarget(undefined);
    publish(this.#reports());
  }

  #isActive(nowMs: number): boolean {
    const { appendedBytes, isFetchOverdue } = this.#options;
    if (this.#neighbours.length === 0) return false;
    const bytes = appendedBytes();
    if (bytes !== this.#appendedBytes || isFetchOverdue()) this.#activeAtMs = nowMs;
    this.#appendedBytes = bytes;
    if (nowMs < Math.max(this.#activeAtMs + activeMs, this.#alertUntilMs)) return true;
    if (this.#disks.some(({ suspect }) => suspect.meter.recentMs !== undefined || suspect.finding)) return true;
    return this.#neighbours.some(({ needsProbe, slowness, finding }) => needsProbe || slowness.isSuspected || finding);
  }

  get #isSuspicious(): boolean {
    return this.#neighbours.some(({ slowness, finding }) => slowness.isSuspected && finding === undefined);
  }

  readonly #pauseMs = (): number | undefined => {
    // Further probes reveal nothing about a broker that does not respond at all.
    if (this.#neighbours.some(isStalled)) return undefined;
    const nowMs = this.#options.clock.monotonicMs();
    const share = hasOneLossyLink(this.#neighbours, nowMs) ? lossyPauseShare : 1;
    if (this.#neighbours.some(({ finding }) => finding)) return share * reportedPauseMs;
    if (this.#isSuspicious || nowMs < this.#alertUntilMs) return share * suspectedPauseMs;
    return nowMs < this.#activeAtMs + alertMs ? activePauseMs : undefined;
  };

  #judge(observer: Observer): void {
    const { nowMs } = observer;
    const responses = this.#neighbours.flatMap((peer) => (!isStalled(peer) && peer.response) || []);
    for (const each of this.#disks) {
      each.disk.syncs.endPeriod(tickMs);
      each.last = judgeDisk(each.disk, each.last, observer, responses);
      each.suspect.add(each.last, nowMs);
    }
    const slowestMs = Math.max(...this.#disks.map(({ last }) => last?.waitedMs ?? 0));
    if (slowestMs > 0) this.#callsMs = [...this.#callsMs.slice(1 - recentPeriods), slowestMs];
    for (const peer of this.#neighbours) {
      const others = this.#neighbours.filter((other) => other !== peer && other.response !== undefined);
      // If no neighbour responds, the fault is probably in this broker's own network, or in that of all.
      peer.witnessedMs = others.every(isStalled) ? 0 : peer.witnessedMs + tickMs;
      if (peer.response?.silenceMsMax !== undefined) peer.add(judgeResponses(peer, others, observer), nowMs);
    }
  }

  #reports(): readonly SlowReport[] {
    const { brokerId: ownId, replicasIn, clock, logger } = this.#options;
    const reports: SlowReport[] = [];
    for (const [brokerId, { finding, target, largeProbe }] of this.#peers) {
      const cause = largeProbe?.isFailing && { dropsLargePackets: true };
      if (finding && target)
        reports.push({ ...finding, ...cause, brokerId, brokerEpoch: target.brokerEpoch, operation: 'responses' });
    }
    const brokerEpoch = this.#brokers?.get(ownId)?.epoch;
    for (const { disk, suspect } of this.#disks) {
      if (suspect.finding === undefined || brokerEpoch === undefined) continue;
      const directory = replicasIn && { path: disk.directory, replicas: new Set(replicasIn(disk.directory)) };
      reports.push({ ...suspect.finding, brokerId: ownId, brokerEpoch, operation: 'syncs', directory });
    }
    return this.#load.faultsAmong(reports, clock.monotonicMs(), ({ brokerId, operation, ms }) =>
      logger.warn({ brokerId, operation, ms }, 'the slowness follows the leaders, so it is treated as load'),
    );
  }

  get #bytesPerSecond(): number {
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    if (first === undefined || last === undefined || first === last) return 0;
    return (1_000 * (last.appendedBytes - first.appendedBytes)) / (last.atMs - first.atMs);
  }
}

const isStalled = ({ meter }: ProbedPeer): boolean => meter.stalledMs >= alertMs;
