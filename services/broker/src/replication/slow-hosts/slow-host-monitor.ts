import type { Rpc, replication } from '@naru/rpc';
import { busyShareMin, type Clock, type Processor, type Timer, type Timers, untilNextTick } from '@naru/runtime';
import { type DiskMonitor, tickMs } from '../../log/directories/disk-monitor.ts';
import { recentPeriods } from '../../log/directories/latency-meter.ts';
import { addressOf } from '../../metadata/endpoint.ts';
import type { BrokerImage } from '../../metadata/metadata-image.ts';
import { agreedReports, canCompare, currentReports, neighboursOf } from '../../metadata/slow-brokers.ts';
import { isFault, type SlowReport } from '../../metadata/slow-reports.ts';
import { hasOneLossyLink, judgeDisk, judgeResponses } from './judgements.ts';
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
  /** The totals since the start of the process. */
  readonly appendedBytes: () => number;
  readonly sentBytes: () => number;
  readonly processor: Processor | undefined;
  /** Whether a leader has let a fetch of this broker wait for too long, or the coordinators are silent. */
  readonly isResponseOverdue: () => boolean;
  /** Called at every tick. */
  readonly publish: (reports: readonly SlowReport[]) => void;
}

type Sample = Record<'atMs' | 'lateMs' | 'appendedBytes' | 'sentBytes', number> & { readBytes: readonly number[] };

/**
 * Compares the responses of this broker's neighbours with each other, and its own syncs with theirs. The result
 * decides which replicas are in the ISR and who leads. An idle cluster sends no probes. See row 111.
 */
export class SlowHostMonitor {
  readonly #options: SlowHostMonitorOptions;
  /** Has an entry for each broker id that has ever been a neighbour, so that repeated faults are remembered. */
  readonly #peers = new Map<number, ProbedPeer>();
  #neighbours: readonly ProbedPeer[] = [];
  #brokers: ReadonlyMap<number, BrokerImage> | undefined;
  /** The last ticks. */
  #samples: readonly Sample[] = [];
  #appendedBytes = 0;
  #activeAtMs = Number.NEGATIVE_INFINITY;
  #alertUntilMs = 0;
  readonly #disks: readonly { readonly disk: DiskMonitor; readonly suspect: Suspect }[];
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
    const syncMs = times.length === 0 ? undefined : Math.max(...times);
    const callMs = Math.max(0, ...this.#disks.map(({ disk, suspect }) => suspect.unloadedMs(disk.syncs.recentMs ?? 0)));
    return {
      silenceMsMax,
      isBusy: (processor?.usedShare ?? 0) > busyShareMin,
      workMs: processor?.workMs,
      pausedMs: processor?.pausedMs,
      availableShare: processor?.availableShare,
      syncMs,
      callMs: syncMs && Math.min(syncMs, callMs),
      bytesPerSecond: this.#perSecond((each) => each.appendedBytes),
      sentBytesPerSecond: this.#perSecond((each) => each.sentBytes),
    };
  }

  /** A broker that reaches no neighbour may have been replaced without learning of it. */
  get isCutOff(): boolean {
    return this.#neighbours.length > 1 && this.#neighbours.every(isStalled);
  }

  /** False for a broker that is no neighbour, or whose process has closed the connection. */
  mayBeRunning(brokerId: number): boolean {
    return this.#peers.get(brokerId)?.mayBeRunning === true;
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
    const { clock, processor, sentBytes, publish } = this.#options;
    const nowMs = clock.monotonicMs();
    const lateMs = Math.max(0, nowMs - this.#dueAtMs);
    this.#tickLater();
    const brokers = this.#options.brokers();
    this.#follow(brokers);
    for (const { suspect } of this.#disks) suspect.endPeriod();
    for (const { disk } of this.#disks) disk.syncs.endPeriod(tickMs);
    for (const peer of this.#neighbours) peer.tick(nowMs);
    if (!this.#isActive(nowMs)) {
      this.#samples = [];
      return;
    }
    const readBytes = this.#disks.map(({ disk }) => disk.readBytes);
    const sample = { atMs: nowMs, lateMs, appendedBytes: this.#appendedBytes, sentBytes: sentBytes(), readBytes };
    this.#samples = [...this.#samples.slice(-recentPeriods), sample];
    processor?.update(this.#neighbours.flatMap(({ response }) => response?.availableShare ?? []));
    this.#judge(nowMs, agreedReports(brokers));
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
    const { brokerId, interBrokerListener, publish } = this.#options;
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
    const { appendedBytes, isResponseOverdue } = this.#options;
    if (this.#neighbours.length === 0) return false;
    const bytes = appendedBytes();
    if (bytes !== this.#appendedBytes || isResponseOverdue()) this.#activeAtMs = nowMs;
    this.#appendedBytes = bytes;
    if (nowMs < Math.max(this.#activeAtMs + activeMs, this.#alertUntilMs)) return true;
    if (this.#disks.some(({ disk }) => disk.commits.recentMs !== undefined) || this.#reports().length > 0) return true;
    return this.#neighbours.some(({ needsProbe, slowness }) => needsProbe || slowness.isSuspected);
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

  #judge(nowMs: number, reports: readonly SlowReport[]): void {
    const { brokerId, stallMsMax } = this.#options;
    const ownDelayMs = Math.max(...this.#samples.map((each) => each.lateMs));
    const bytesPerSecond = this.#perSecond((each) => each.appendedBytes);
    const responses = this.#neighbours.flatMap((peer) => (!isStalled(peer) && peer.response) || []);
    const observer = { nowMs, stallMsMax, ownDelayMs, bytesPerSecond, responses };
    const reportsFor = (id: number, name: SlowReport['operation']): SlowReport[] =>
      reports.filter((each) => each.operation === name && (each.brokerId !== id || !isFault(each)));
    for (const [index, { disk, suspect }] of this.#disks.entries()) {
      const load = this.#perSecond(({ readBytes }) => readBytes[index] ?? 0);
      suspect.add(judgeDisk(disk, load, observer), reportsFor(brokerId, 'syncs'), nowMs);
    }
    for (const [id, peer] of this.#peers) {
      if (peer.response?.silenceMsMax === undefined) continue;
      const others = this.#neighbours.filter((other) => other !== peer && other.response !== undefined);
      peer.add(judgeResponses(peer, others, observer), reportsFor(id, 'responses'), nowMs);
    }
  }

  #reports(): readonly SlowReport[] {
    const { brokerId: ownId, replicasIn } = this.#options;
    const reports: SlowReport[] = [];
    for (const [brokerId, { trial, finding = trial.tolerated, target, largeProbe }] of this.#peers) {
      const cause = largeProbe?.isFailing && { dropsLargePackets: true };
      if (finding && target)
        reports.push({ ...finding, ...cause, brokerId, brokerEpoch: target.brokerEpoch, operation: 'responses' });
    }
    const brokerEpoch = this.#brokers?.get(ownId)?.epoch;
    for (const { disk, suspect } of this.#disks) {
      const finding = suspect.finding ?? suspect.trial.tolerated;
      if (finding === undefined || brokerEpoch === undefined) continue;
      const directory = replicasIn && { path: disk.directory, replicas: new Set(replicasIn(disk.directory)) };
      reports.push({ ...finding, brokerId: ownId, brokerEpoch, operation: 'syncs', directory });
    }
    return reports;
  }

  #perSecond(totalOf: (sample: Sample) => number): number {
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    if (first === undefined || last === undefined || first === last) return 0;
    return (1_000 * (totalOf(last) - totalOf(first))) / (last.atMs - first.atMs);
  }
}

const isStalled = ({ meter }: ProbedPeer): boolean => meter.stalledMs >= alertMs;
