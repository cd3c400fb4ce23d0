import { type DiskMonitor, tickMs } from '../log/directories/disk-monitor.ts';
import { type FaultStage, worstStage } from '../metadata/impairments.ts';
import { type FaultLimits, FaultTracker } from './core/fault-tracker.ts';

/** Translates the state of a disk into the stages that the controller acts on. */
export class DiskFaults {
  readonly disk: DiskMonitor;
  readonly full: FaultTracker;
  readonly stalled: FaultTracker;
  readonly #limits: FaultLimits;

  /** A full disk needs no confirmation. `fullMs` only gives other brokers time to report the same fault. */
  constructor(disk: DiskMonitor, limits: FaultLimits, fullMs: number) {
    this.disk = disk;
    this.#limits = limits;
    this.stalled = new FaultTracker(limits);
    this.full = new FaultTracker({ ...limits, suspectedMs: tickMs, failedMs: fullMs });
  }

  get stage(): FaultStage | undefined {
    return worstStage([this.full.stage, this.stalled.stage]);
  }

  observe(): void {
    const { disk } = this;
    this.full.observe(disk.fullMs, tickMs);
    // An update becomes suspected as early as a sync does, which starts the probes, but it is allowed to take as long
    // as two syncs.
    const updateMs = disk.overdueMs('update');
    // Each of several overlapping slow syncs is the oldest only briefly, so only a fast sync ends a stall.
    const lastMs = this.stalled.stage === undefined ? 0 : disk.lastSync.overdueMs;
    const suspicionMs = Math.min(Math.max(updateMs, lastMs), this.#limits.suspectedMs);
    this.stalled.observe(Math.max(disk.overdueMs('sync'), updateMs / 2, suspicionMs), tickMs);
  }
}
