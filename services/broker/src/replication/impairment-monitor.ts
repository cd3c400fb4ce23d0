import type { Logger } from '@naru/observability';
import type { Address, Timer, Timers } from '@naru/runtime';
import { addressOf } from '../metadata/endpoint.ts';
import {
  type FaultStage,
  type Impairments,
  isFailed,
  isFailedOrRecovering,
  isReported,
  type StageTest,
} from '../metadata/impairments.ts';
import type { BrokerImage } from '../metadata/metadata-image.ts';
import { type FaultLimits, FaultTracker } from './core/fault-tracker.ts';

/** Implemented by `WatchedDisk`. */
export interface MonitoredDisk {
  readonly isFull: boolean;
  /**
   * The oldest sync in progress, with the amount of data that it has to write. The object keeps its identity until the
   * sync completes.
   */
  readonly oldestSync: { readonly bytes: number } | undefined;
  /** The sync that has ended most recently. */
  readonly lastSync: { readonly durationMs: number; readonly bytes: number };
  /** Identifies the oldest operation in progress that consists of several syncs. */
  readonly oldestUpdate: object | undefined;
  /** Starts a sync unless one is in progress, so that a stall is noticed without writes. */
  probe(): void;
}

export interface ImpairmentMonitorOptions {
  readonly brokerId: number;
  /** The name of the inter-broker listener. */
  readonly interBrokerListener: string;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly disk: MonitoredDisk;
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

const tickMs = 250;
const probeIntervalMs = 500;
/**
 * Fractions of `replica.handover.timeout.ms`. The recovery period must be longer than the time after which a fault is
 * suspected.
 */
const suspectedShare = 0.4;
const recoveryShare = 0.6;
/**
 * A sync gets additional time for its data at this rate, 20 MB/s. With `flush.before.ack=false`, one sync may have to
 * write a whole segment, and a working disk needs many seconds for that.
 */
const slowDiskBytesPerMs = 20_000;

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
  readonly #full: FaultTracker;
  readonly #stalled: FaultTracker;
  readonly #fullAge = new Age();
  readonly #syncAge = new Age();
  readonly #updateAge = new Age();
  readonly #links = new Map<number, Link>();
  #publishedText = '';
  #sinceProbeMs = 0;
  #timer: Timer;

  constructor(options: ImpairmentMonitorOptions) {
    const { timeoutMs } = options;
    this.#options = options;
    const suspectedMs = suspectedShare * timeoutMs;
    this.#limits = { suspectedMs, failedMs: timeoutMs, recoveryMs: recoveryShare * timeoutMs };
    this.#stalled = new FaultTracker(this.#limits);
    // A full disk needs no confirmation. The delay only gives other brokers time to report the same fault.
    this.#full = new FaultTracker({ ...this.#limits, suspectedMs: tickMs, failedMs: suspectedMs });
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

  close(): void {
    this.#timer.cancel();
  }

  readonly #tick = (): void => {
    const brokers = this.#options.brokers();
    this.#observeDisk();
    const activity = this.#options.takeFetchActivity();
    this.#observeLinks(brokers, activity);
    this.#publishChange();
    this.#sinceProbeMs = (this.#sinceProbeMs + tickMs) % probeIntervalMs;
    if (this.#sinceProbeMs === 0) this.#probe(brokers, activity);
    this.#timer = this.#options.timers.after(tickMs, this.#tick);
  };

  /** A sync ages only while it is the oldest one, so a long queue that moves is not a stall. */
  #observeDisk(): void {
    const { disk } = this.#options;
    this.#full.observe(this.#fullAge.tick(disk.isFull ? disk : undefined), tickMs);
    const syncMs = this.#syncAge.tick(disk.oldestSync) - (disk.oldestSync?.bytes ?? 0) / slowDiskBytesPerMs;
    // An update becomes suspected as early as a sync does, which starts the probes, but it is allowed to take as long
    // as two syncs.
    const updateMs = this.#updateAge.tick(disk.oldestUpdate);
    // Each of several overlapping slow syncs is the oldest only briefly, so only a fast sync ends a stall.
    const { durationMs, bytes } = disk.lastSync;
    const lastMs = this.#stalled.stage === undefined ? 0 : durationMs - bytes / slowDiskBytesPerMs;
    const suspicionMs = Math.min(Math.max(updateMs, lastMs), this.#limits.suspectedMs);
    this.#stalled.observe(Math.max(syncMs, updateMs / 2, suspicionMs), tickMs);
  }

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
    if ([...brokers.values()].some(({ impairments }) => impairments?.disk !== undefined)) this.#options.disk.probe();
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
    if (text === this.#publishedText) return;
    this.#publishedText = text;
    this.#options.logger.info({ impairments: text || 'none' }, 'the impairments of this broker have changed');
    const stages = [this.#full.stage, this.#stalled.stage];
    const disk = (['failed', 'recovering', 'suspected'] as const).find((stage) => stages.includes(stage));
    const links = new Map<number, FaultStage>();
    for (const [brokerId, { fault }] of this.#links) if (fault.stage !== undefined) links.set(brokerId, fault.stage);
    this.#options.publish(text === '' ? undefined : { disk, links });
  }

  #describe(counts: StageTest): string[] {
    const causes: string[] = [];
    const add = ({ stage }: FaultTracker, cause: string): void => {
      if (counts(stage)) causes.push(stage === 'failed' ? cause : `${cause} (${stage})`);
    };
    add(this.#full, 'the disk of this broker is full');
    add(this.#stalled, 'the disk of this broker does not complete a sync');
    for (const [brokerId, { fault }] of this.#links) {
      if (!counts(fault.stage)) continue;
      const address = this.#addressOf(brokerId);
      const place = address === undefined ? '' : ` at ${address.host}:${address.port}`;
      add(fault, `this broker gets no response from broker ${brokerId}${place}`);
    }
    return causes;
  }
}

/** Measures how long consecutive ticks have observed the same object. */
class Age {
  #seen: object | undefined;
  #ageMs = 0;

  tick(current: object | undefined): number {
    this.#ageMs = current !== undefined && current === this.#seen ? this.#ageMs + tickMs : 0;
    this.#seen = current;
    return this.#ageMs;
  }
}
