import { RateLimit, type Runtime } from '@naru/runtime';
import { budgetOf, type SpaceBudget } from '../log/directories/space-budget.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { BackupState } from '../metadata/backup-state.ts';

/** The share of the time since the last point over which a round spreads its work. */
const spreadShare = 0.25;
/** Clients do not notice this rate, so a small round ends early. */
const bytesPerSecondMin = 4 * 1024 * 1024;
/** What the requests and documents of one job count for. */
export const jobBytes = 128 * 1024;
/** The uploader reads and writes each record, and the witness reads it. */
const passes = 3;
/** A disk is filling once it has lost this share of its room during the round. */
const fillingShare = 0.1;

/** The time over which a round with a cut at `timeMs` may spread its work. It is 0 if the point is wanted now. */
export function spreadMsOf(state: BackupState, timeMs: number, spreadMsMax: number): number {
  const { complete, failures, requestedRound, endedRound, intervalMs } = state;
  if (complete === undefined || failures > 0 || requestedRound > endedRound) return 0;
  return Math.round(Math.max(0, Math.min(spreadMsMax, spreadShare * Math.min(intervalMs, timeMs - complete.timeMs))));
}

/**
 * Spreads a broker's work in one round, because a burst would take the processors and the disks from the clients. The
 * rate is a multiple of that at which the records have arrived, so it never slows a backup that can hardly keep up.
 */
export class Pace {
  /** As the runner has last requested. */
  spreadMs = 0;
  readonly #limit: RateLimit;
  readonly #roomsAtCut = new Map<SpaceBudget, number>();
  #workBytes = 0;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#limit = new RateLimit(runtime, () =>
      this.spreadMs === 0 ? Infinity : Math.max(bytesPerSecondMin, (1_000 * this.#workBytes) / this.spreadMs),
    );
  }

  /** Removals wait for the round, so such a disk needs its end. */
  get isDiskFilling(): boolean {
    return [...this.#roomsAtCut].some(([disk, room]) => disk.isShort || roomOf(disk) < (1 - fillingShare) * room);
  }

  /** Adds this broker's expected share of the work on a log that is saved up to about `savedEnd`. */
  expect(log: PartitionLog, savedEnd: number, replicasCount: number): void {
    const { logStartOffset, logEndOffset, sizeBytes } = log;
    const unsavedShare = Math.min(1, Math.max(0, logEndOffset - savedEnd) / Math.max(1, logEndOffset - logStartOffset));
    this.#workBytes += (passes * unsavedShare * sizeBytes + 2 * jobBytes) / replicasCount;
    const disk = budgetOf(log.disk, log.directory);
    if (disk !== undefined) this.#roomsAtCut.set(disk, roomOf(disk));
  }

  take(bytes: number, signal: AbortSignal): Promise<void> {
    return this.#limit.take(bytes, signal);
  }
}

function roomOf({ freeBytes, minFreeBytes }: SpaceBudget): number {
  return freeBytes - minFreeBytes;
}
