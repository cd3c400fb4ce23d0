import { slowDiskBytesPerMs } from '../log/directories/directory-guard.ts';
import { type FaultStage, worstStage } from '../metadata/impairments.ts';
import { type FaultLimits, FaultTracker } from './core/fault-tracker.ts';

/** Implemented by `WatchedDisk`. */
export interface MonitoredDisk {
  readonly directory: string;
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

export const tickMs = 250;

/** Tracks whether the disk of one data directory is full or stalled. */
export class DiskFaults {
  readonly disk: MonitoredDisk;
  readonly full: FaultTracker;
  readonly stalled: FaultTracker;
  readonly #limits: FaultLimits;
  readonly #fullAge = new Age();
  readonly #syncAge = new Age();
  readonly #updateAge = new Age();

  /** A full disk needs no confirmation. `fullMs` only gives other brokers time to report the same fault. */
  constructor(disk: MonitoredDisk, limits: FaultLimits, fullMs: number) {
    this.disk = disk;
    this.#limits = limits;
    this.stalled = new FaultTracker(limits);
    this.full = new FaultTracker({ ...limits, suspectedMs: tickMs, failedMs: fullMs });
  }

  get stage(): FaultStage | undefined {
    return worstStage([this.full.stage, this.stalled.stage]);
  }

  /** A sync ages only while it is the oldest one, so a long queue that moves is not a stall. */
  observe(): void {
    const { disk } = this;
    this.full.observe(this.#fullAge.tick(disk.isFull ? disk : undefined), tickMs);
    const syncMs = this.#syncAge.tick(disk.oldestSync) - (disk.oldestSync?.bytes ?? 0) / slowDiskBytesPerMs;
    // An update becomes suspected as early as a sync does, which starts the probes, but it is allowed to take as long
    // as two syncs.
    const updateMs = this.#updateAge.tick(disk.oldestUpdate);
    // Each of several overlapping slow syncs is the oldest only briefly, so only a fast sync ends a stall.
    const { durationMs, bytes } = disk.lastSync;
    const lastMs = this.stalled.stage === undefined ? 0 : durationMs - bytes / slowDiskBytesPerMs;
    const suspicionMs = Math.min(Math.max(updateMs, lastMs), this.#limits.suspectedMs);
    this.stalled.observe(Math.max(syncMs, updateMs / 2, suspicionMs), tickMs);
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
