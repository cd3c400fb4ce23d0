import { Slowness } from '@naru/runtime';
import type { Excuse, SlowReport } from '../../metadata/slow-reports.ts';

/** A load that a broker has carried without a delay for about two seconds is no longer new. */
const learnedPeriods = 4;
const newLoad = { factor: 1.25, bytesPerSecond: 1_000_000 };
/** A load does not explain a slowness that is this many times as large as in its trial. */
const worseFactor = 2;
/** The result of a trial survives short breaks of the load. */
const toleratedMs = 30_000;

type Tolerated = Pick<SlowReport, 'ms' | 'peersMs'> & { readonly stage: Excuse };

/**
 * Finds out whether slowness moves with the leaders. The first broker that becomes slow with a new load is set aside.
 * If the broker that takes the load becomes slow with it too, both keep their roles whenever they have that load.
 */
export class Trial {
  hasNewLoad = false;
  /** The broker's last slowness began with a new load, whether the broker was set aside for it or not. */
  tookPart = false;
  tolerated: Tolerated | undefined;
  readonly #excused = new Slowness();
  #lastExcuse: Excuse | undefined;
  #toleratedAtMs = 0;
  #usualLoad = 0;

  observe(load: number, isQuick: boolean, nowMs: number): void {
    // A busy broker must get used to its load too, or that load would excuse its later faults.
    if (isQuick && !(this.#excused.isSuspected && this.#lastExcuse === 'load'))
      this.#usualLoad = Math.min(load, this.#usualLoad + (load - this.#usualLoad) / learnedPeriods);
    this.hasNewLoad = load > newLoad.factor * this.#usualLoad + newLoad.bytesPerSecond;
    if (nowMs - this.#toleratedAtMs > toleratedMs) this.tolerated = undefined;
  }

  /** `reports` are the faults of the same operation on other brokers, and its tolerated slowness on any. */
  excuses(ms: number, reports: readonly SlowReport[]): boolean {
    const applies = ({ stage, hasNewLoad }: SlowReport) => (stage === 'load' ? this.tookPart : hasNewLoad);
    return this.hasNewLoad && reports.some((report) => applies(report) && ms <= worseFactor * report.ms);
  }

  /** Counts a period. The first figures of a load are kept, because they limit what it excuses later. */
  count(excused: Tolerated | undefined, nowMs: number): void {
    this.#excused.observe(excused !== undefined, nowMs);
    this.#lastExcuse = excused?.stage ?? this.#lastExcuse;
    this.tookPart ||= excused?.stage === 'load';
    if (excused === undefined || this.#excused.stage !== 'slow') return;
    if (this.tolerated?.stage !== 'load') this.tolerated = excused;
    if (this.tolerated.stage === excused.stage) this.#toleratedAtMs = nowMs;
  }
}
