import type { Clock } from '@naru/runtime';
import type { PartitionLog } from '../partition-log.ts';
import type { Cleaned } from './cleaning-pass.ts';

export interface StateCleaningSettings {
  /** `log.cleaner.backoff.ms`. */
  readonly backoffMs: number;
  /** `log.cleaner.state.min.bytes`: the amount of history that a coordinator replays without a noticeable delay. */
  readonly stateBytesMin: number;
}

interface LastPass {
  readonly nextMs: number;
  /** Undefined if there has been no pass since the log was opened. */
  readonly expiringBytes?: number;
}

/** A minute with the default backoff. */
const backoffsPerPeriod = 4;

/**
 * Decides when the log of a state topic is cleaned beyond what its settings require. A new coordinator replays the
 * whole log, so every replica keeps it in proportion to the live state. A log below `stateBytesMin` is left alone.
 */
export class StateCleaning {
  readonly #settings: StateCleaningSettings;
  readonly #clock: Clock;
  readonly #passes = new WeakMap<PartitionLog, LastPass>();

  constructor(settings: StateCleaningSettings, clock: Clock) {
    this.#settings = settings;
    this.#clock = clock;
  }

  get #periodMs(): number {
    return backoffsPerPeriod * this.#settings.backoffMs;
  }

  /** Whether the log is dirty enough for a cleaning, if its active segment is included. */
  isOutgrown(log: PartitionLog): boolean {
    return log.sizeBytes >= this.#settings.stateBytesMin && this.#dominates(log, log.sizeBytes - cleanBytesOf(log));
  }

  /** While an open transaction delays the cleaning, each segment is as large as all earlier ones together. */
  mustRoll(log: PartitionLog): boolean {
    const activeBytes = log.segments.at(-1)?.sizeBytes ?? 0;
    if (this.#dominates(log, activeBytes)) return true;
    return cleanBytesOf(log) + activeBytes === log.sizeBytes && this.isDue(log);
  }

  #dominates({ sizeBytes, config }: PartitionLog, bytes: number): boolean {
    return bytes >= this.#settings.stateBytesMin && bytes > config['min.cleanable.dirty.ratio'] * sizeBytes;
  }

  /**
   * Whether a large log needs a pass regardless of its dirty ratio. That ratio does not show that a few small
   * tombstones have deleted most of the state, or that the tombstones themselves have expired.
   */
  isDue(log: PartitionLog): boolean {
    const cleanBytes = cleanBytesOf(log);
    if (cleanBytes < this.#settings.stateBytesMin) return false;
    const nowMs = this.#clock.monotonicMs();
    const last = this.#passes.get(log) ?? { nextMs: nowMs + this.#periodMs };
    this.#passes.set(log, last);
    const mayShrink = cleanBytes < log.sizeBytes || last.expiringBytes === undefined || this.#hasManyExpiring(log);
    return mayShrink && nowMs >= last.nextMs;
  }

  /**
   * How long before their delete horizon the tombstones and markers are removed. One transactional consumer writes
   * 60 MiB of markers in a day, so if there are many, they stay for one period.
   */
  earlyMsOf(log: PartitionLog): number {
    return this.#hasManyExpiring(log) ? Math.max(0, log.config['delete.retention.ms'] - this.#periodMs) : 0;
  }

  #hasManyExpiring(log: PartitionLog): boolean {
    return (this.#passes.get(log)?.expiringBytes ?? 0) >= this.#settings.stateBytesMin;
  }

  /** The log rests for one period for each `stateBytesMin` that the next pass will probably copy in vain. */
  cleaned(log: PartitionLog, { bytesBefore, bytesAfter, expiringBytes }: Cleaned, isFullyReplicated: boolean): void {
    const areHeld = !isFullyReplicated || (this.#hasManyExpiring(log) && bytesAfter === bytesBefore);
    const periods = Math.max(1, (bytesAfter - (areHeld ? 0 : expiringBytes)) / this.#settings.stateBytesMin);
    this.#passes.set(log, { nextMs: this.#clock.monotonicMs() + periods * this.#periodMs, expiringBytes });
  }
}

function cleanBytesOf({ sealedSegments, facts: { cleanedTo = 0 } }: PartitionLog): number {
  return sealedSegments.reduce((sum, { nextOffset, sizeBytes }) => sum + (nextOffset <= cleanedTo ? sizeBytes : 0), 0);
}
