import type { Logger } from '@naru/observability';
import { type Address, type Clock, type Timer, type Timers, untilNextTick } from '@naru/runtime';
import { type DiskMonitor, tickMs } from '../log/directories/disk-monitor.ts';
import { addressOf } from '../metadata/endpoint.ts';
import {
  type FaultStage,
  type Impairments,
  isFailed,
  isFailedOrRecovering,
  isReported,
  type StageTest,
  worstStage,
} from '../metadata/impairments.ts';
import type { BrokerImage } from '../metadata/metadata-image.ts';
import { type FaultLimits, FaultTracker } from './core/fault-tracker.ts';
import { DiskFaults } from './disk-faults.ts';

export interface ImpairmentMonitorOptions {
  readonly brokerId: number;
  /** The name of the inter-broker listener. */
  readonly interBrokerListener: string;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  /** The disks of the online data directories. */
  readonly disks: () => readonly DiskMonitor[];
  /** The replicas in a data directory, by `replicaKey`. Undefined if the broker has one directory. */
  readonly replicasIn?: ((directory: string) => readonly string[]) | undefined;
  /** `replica.handover.timeout.ms`. */
  readonly timeoutMs: number;
  /** `replica.fetch.wait.max.ms`: a healthy leader may be silent for this long. */
  readonly fetchWaitMaxMs: number;
  /** The registered brokers. Empty while this broker is not registered. */
  readonly brokers: () => ReadonlyMap<number, BrokerImage>;
  /** For each leader that this broker follows: whether it has responded since the previous call. */
  readonly takeFetchActivity: () => ReadonlyMap<number, boolean>;
  /** Resolves with true if the broker responds on a new connection. */
  readonly probeBroker: (address: Address) => Promise<boolean>;
  /** Called with undefined when this broker no longer has any impairments. */
  readonly publish: (impairments: Impairments | undefined) => void;
}

const probeIntervalMs = 500;
/**
 * Fractions of `replica.handover.timeout.ms`. The recovery period must be longer than the time after which a fault is
 * suspected.
 */
const suspectedShare = 0.4;
const recoveryShare = 0.6;
const fullDirectoryShare = 0.15;

interface Link {
  readonly fault: FaultTracker;
  silentMs: number;
  isProbing: boolean;
}

/**
 * Detects that this broker cannot write to its disk or fetch from another broker, and publishes this for the controller
 * (row 73). Durations are counted in ticks instead of being read from the clock. While this process is paused or busy,
 * it cannot observe a response or the completion of a sync, and that time must not be attributed to the disk or to
 * another broker.
 */
export class ImpairmentMonitor {
  readonly #options: ImpairmentMonitorOptions;
  readonly #limits: FaultLimits;
  #disks: readonly DiskFaults[];
  readonly #links = new Map<number, Link>();
  #publishedText = '';
  #publishedReplicas = '';
  #sinceProbeMs = 0;
  #timer: Timer;

  constructor(options: ImpairmentMonitorOptions) {
    const { timeoutMs } = options;
    this.#options = options;
    const suspectedMs = suspectedShare * timeoutMs;
    this.#limits = { suspectedMs, failedMs: timeoutMs, recoveryMs: recoveryShare * timeoutMs };
    // One of several disks rarely fills up on all brokers at once, so the wait for their reports is shorter.
    const fullMs = options.replicasIn === undefined ? suspectedMs : fullDirectoryShare * timeoutMs;
    this.#disks = options.disks().map((disk) => new DiskFaults(disk, this.#limits, fullMs));
    this.#timer = options.timers.after(tickMs, this.#tick);
  }

  /** The text of the condition `impaired`; undefined unless the controller acts on a fault of this broker. */
  get trouble(): string | undefined {
    const causes = this.#describe(isFailedOrRecovering);
    for (const { id, impairments } of this.#options.brokers().values()) {
      if (isFailed(impairments?.links.get(this.#options.brokerId)))
        causes.push(`broker ${id} cannot reach this broker`);
    }
    if (causes.length === 0) return undefined;
    return `replication is impaired: ${causes.join(', ')}; partitions continue with the replicas that work, if there are enough, and the others rejoin when the fault has ended`;
  }

  /** Whether a leader has let a fetch wait for longer than the fetch asked for. */
  get isFetchOverdue(): boolean {
    for (const { silentMs } of this.#links.values()) if (silentMs > this.#options.fetchWaitMaxMs + tickMs) return true;
    return false;
  }

  close(): void {
    this.#timer.cancel();
  }

  readonly #tick = (): void => {
    const brokers = this.#options.brokers();
    const online = this.#options.disks();
    this.#disks = this.#disks.filter(({ disk }) => online.includes(disk));
    for (const faults of this.#disks) faults.observe();
    const activity = this.#options.takeFetchActivity();
    this.#observeLinks(brokers, activity);
    this.#publishChange();
    this.#sinceProbeMs = (this.#sinceProbeMs + tickMs) % probeIntervalMs;
    if (this.#sinceProbeMs === 0) this.#probe(brokers, activity);
    this.#timer = this.#options.timers.after(untilNextTick(this.#options.clock, tickMs), this.#tick);
  };

  #observeLinks(brokers: ReadonlyMap<number, BrokerImage>, activity: ReadonlyMap<number, boolean>): void {
    for (const [brokerId, hasResponded] of activity) {
      const link = this.#links.get(brokerId) ?? {
        fault: new FaultTracker(this.#limits),
        silentMs: 0,
        isProbing: false,
      };
      this.#links.set(brokerId, link);
      if (hasResponded) link.silentMs = 0;
    }
    for (const [brokerId, link] of this.#links) {
      link.fault.observe(link.silentMs - this.#options.fetchWaitMaxMs, tickMs);
      link.silentMs += tickMs;
      const isWatched = activity.has(brokerId) || link.fault.stage !== undefined;
      if (!isWatched || !brokers.has(brokerId)) this.#links.delete(brokerId);
    }
  }

  /**
   * After a handover, nothing is fetched over the failed link, so only a probe can show that the link works again. The
   * disk is probed while any broker reports a disk fault, because brokers may share a storage system and an idle broker
   * would not notice the fault.
   */
  #probe(brokers: ReadonlyMap<number, BrokerImage>, activity: ReadonlyMap<number, boolean>): void {
    if ([...brokers.values()].some(({ impairments }) => impairments?.disk ?? impairments?.directories)) {
      for (const { disk } of this.#disks) disk.probe();
    }
    for (const [brokerId, link] of this.#links) {
      const address = this.#addressOf(brokerId);
      if (address === undefined || link.isProbing || activity.has(brokerId)) continue;
      link.isProbing = true;
      void this.#options.probeBroker(address).then((hasResponded) => {
        link.isProbing = false;
        if (hasResponded) link.silentMs = 0;
      });
    }
  }

  #addressOf(brokerId: number): Address | undefined {
    const broker = this.#options.brokers().get(brokerId);
    return broker && addressOf(broker, this.#options.interBrokerListener);
  }

  #publishChange(): void {
    const text = this.#describe(isReported).join(', ');
    if (text === '' && this.#publishedText === '') return;
    const disks = this.#diskImpairments();
    const listed = disks.directories?.map(({ replicas }) => [...replicas].join()).join(' ') ?? 'all';
    if (text === this.#publishedText && listed === this.#publishedReplicas) return;
    this.#publishedText = text;
    this.#publishedReplicas = listed;
    this.#options.logger.info({ impairments: text || 'none' }, 'the impairments of this broker have changed');
    const links = new Map<number, FaultStage>();
    for (const [brokerId, { fault }] of this.#links) if (fault.stage !== undefined) links.set(brokerId, fault.stage);
    this.#options.publish(text === '' ? undefined : { ...disks, links });
  }

  #diskImpairments(): Omit<Impairments, 'links'> {
    const { replicasIn } = this.#options;
    const worst = worstStage(this.#disks.map(({ stage }) => stage));
    if (worst === undefined || replicasIn === undefined) return { disk: worst };
    const directories = this.#disks.flatMap(({ disk, stage }) =>
      stage === undefined ? [] : [{ stage, replicas: new Set(replicasIn(disk.directory)) }],
    );
    return { disk: undefined, directories };
  }

  #describe(counts: StageTest): string[] {
    const causes: string[] = [];
    const add = ({ stage }: FaultTracker, cause: string): void => {
      if (counts(stage)) causes.push(stage === 'failed' ? cause : `${cause} (${stage})`);
    };
    for (const { disk, full, stalled } of this.#disks) {
      const owner = this.#options.replicasIn === undefined ? 'this broker' : disk.directory;
      add(full, `the disk of ${owner} is full`);
      add(stalled, `the disk of ${owner} does not complete a sync`);
    }
    for (const [brokerId, { fault }] of this.#links) {
      if (!counts(fault.stage)) continue;
      const address = this.#addressOf(brokerId);
      const place = address === undefined ? '' : ` at ${address.host}:${address.port}`;
      add(fault, `this broker gets no response from broker ${brokerId}${place}`);
    }
    return causes;
  }
}
