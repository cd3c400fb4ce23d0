import { type Disk, type DiskError, isDiskError } from '@naru/runtime';
import { LatencyMeter } from './latency-meter.ts';
import type { SpaceBudget } from './space-budget.ts';

export const tickMs = 250;
/**
 * How long the disk stays marked as full after a write failed for lack of space. A disk quota can be exhausted while
 * the file system has free space.
 */
const refusedMs = 5_000;
/** A sync that is overdue for longer than this is reported as a hung disk. */
const syncMsMax = 3_000;

/** An `update` consists of several syncs. */
export type CallKind = 'sync' | 'update' | 'read' | 'other';

export interface DiskCall {
  readonly kind: CallKind;
  readonly path: string;
  /** The time for which the call has been the oldest of its kind, minus the allowance for its data. */
  overdueMs: number;
  readonly reject: (error: DiskError) => void;
}

/**
 * All measurements of the disk of one data directory. Conditions, metrics, the comparison with other brokers, the
 * handover of replicas and the failure of a directory read them. Time is counted in ticks, so that a pause of the
 * process is not attributed to the disk.
 */
export class DiskMonitor {
  readonly directory: string;
  /** The calls in progress, the oldest first. */
  readonly calls = new Set<DiskCall>();
  /** The sync that has ended most recently. */
  lastSync = { durationMs: 0, overdueMs: 0 };
  /** What acknowledgements wait for. One commit of a log can need many syncs. */
  readonly commits = new LatencyMeter();
  readonly syncs = new LatencyMeter();
  readBytes = 0;
  readonly budget: SpaceBudget;
  onTick: (() => void) | undefined;
  /** How long the disk has been full. */
  fullMs = 0;
  /** For how long the same sync has been the oldest, regardless of its size. */
  syncAgeMs = 0;
  #oldestSync: DiskCall | undefined;
  readonly #disk: Pick<Disk, 'freeBytes' | 'totalBytes' | 'syncDirectory'>;
  #isMeasuringSpace = false;
  /** The result of the previous tick. The budget also measures between ticks. */
  #measuredBytes = Number.POSITIVE_INFINITY;
  #sinceRefusalMs = Number.POSITIVE_INFINITY;

  constructor(disk: Pick<Disk, 'freeBytes' | 'totalBytes' | 'syncDirectory'>, directory: string, budget: SpaceBudget) {
    this.#disk = disk;
    this.directory = directory;
    this.budget = budget;
  }

  get freeBytes(): number {
    return this.budget.freeBytes;
  }

  get totalBytes(): number {
    return this.budget.totalBytes;
  }

  /** Only the oldest call of each kind ages, so a long queue that moves is not a stall. */
  tick(): void {
    for (const kind of ['sync', 'update', 'read', 'other'] as const) {
      const call = this.oldest(kind);
      if (call !== undefined) call.overdueMs += tickMs;
    }
    const sync = this.oldest('sync');
    this.syncAgeMs = sync !== undefined && sync === this.#oldestSync ? this.syncAgeMs + tickMs : 0;
    this.#oldestSync = sync;
    this.#sinceRefusalMs += tickMs;
    this.fullMs = this.isFull ? this.fullMs + tickMs : 0;
    if (!this.#isMeasuringSpace) void this.#measureSpace();
    this.onTick?.();
  }

  oldest(kind?: CallKind): DiskCall | undefined {
    for (const call of this.calls) if (call.kind === (kind ?? call.kind)) return call;
    return undefined;
  }

  overdueMs(kind?: CallKind): number {
    return this.oldest(kind)?.overdueMs ?? 0;
  }

  noteError(error: unknown): void {
    if (isDiskError(error, 'full')) this.#sinceRefusalMs = 0;
  }

  /** Starts a sync unless one is in progress, so that a stall is noticed without writes. Only its duration matters. */
  probe(): void {
    if (this.oldest('sync') === undefined) this.#disk.syncDirectory(this.directory).catch(() => {});
  }

  get isFull(): boolean {
    return this.freeBytes < this.budget.minFreeBytes || this.#sinceRefusalMs < refusedMs;
  }

  /** The reason why the disk is not writable, or undefined if it is writable. */
  get fullness(): string | undefined {
    return this.isFull
      ? `the disk is full: ${this.room}; this broker stores no records there until space is freed`
      : undefined;
  }

  get room(): string {
    return `${this.directory} has ${this.freeBytes} bytes free`;
  }

  get slowness(): string | undefined {
    const waitedMs = Math.max(this.overdueMs('sync'), this.overdueMs('update'));
    if (waitedMs < syncMsMax) return undefined;
    return `the disk of ${this.directory} does not respond: a sync started ${Math.round(waitedMs / 1_000)} s ago, and this broker acknowledges no writes to it until the sync completes`;
  }

  /**
   * Runs one measurement at a time, because measurements would accumulate while the disk hangs. A failure keeps the
   * last value.
   */
  async #measureSpace(): Promise<void> {
    this.#isMeasuringSpace = true;
    const freeBytes = await this.#disk.freeBytes(this.directory).catch(() => this.freeBytes);
    const { minFreeBytes } = this.budget;
    // Space was freed, which removes the cause of the earlier write failures.
    if (this.#measuredBytes < minFreeBytes && freeBytes >= minFreeBytes)
      this.#sinceRefusalMs = Number.POSITIVE_INFINITY;
    let { totalBytes } = this;
    if (freeBytes !== this.#measuredBytes)
      totalBytes = await this.#disk.totalBytes(this.directory).catch(() => totalBytes);
    this.#measuredBytes = freeBytes;
    this.budget.measured(freeBytes, totalBytes);
    this.#isMeasuringSpace = false;
  }
}
