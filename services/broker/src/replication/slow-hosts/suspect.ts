import { isMuchSlower, Slowness } from '@naru/runtime';
import { tickMs } from '../../log/directories/disk-monitor.ts';
import { LatencyMeter } from '../../log/directories/latency-meter.ts';
import type { SlowReport } from '../../metadata/slow-reports.ts';
import { Relapse, type Strain } from './relapse.ts';

const averagedPeriods = 16;
/** Only the beginning of a stall counts as slowness, so that the tolerated silence alone limits a single stall. */
const countedStallMs = 3 * tickMs;

/** What one period says about a disk or a neighbour. */
export interface Judgement {
  /** The time of the same operation elsewhere. Without it, the period counts as normal. */
  readonly normalMs: number | undefined;
  /** The part of the time that the load explains. */
  readonly excusedMs?: number;
  /** A slow period counts twice, and suffices to renew a finding. */
  readonly isCertain?: boolean;
  readonly strain?: Strain;
  /** Set if the operation has stalled for too long, to its time elsewhere. */
  readonly silentBesideMs: number | undefined;
}

/** Adds up the judgements about one disk or neighbour to a finding. */
export class Suspect {
  readonly slowness = new Slowness();
  meter: LatencyMeter;
  /** The usual time of the operation. A fault that was found does not count. */
  averageMs = 0;
  #isSilent = false;
  /** The current finding includes a silence, which no limit explains. */
  #wasSilent = false;
  #figures = { ms: 0, peersMs: 0 };
  readonly #relapse = new Relapse();

  constructor(meter = new LatencyMeter()) {
    this.meter = meter;
  }

  get finding(): Pick<SlowReport, 'stage' | 'ms' | 'peersMs'> | undefined {
    const { stage } = this.slowness;
    return stage && { stage: this.#isSilent ? 'silent' : stage, ...this.#figures };
  }

  endPeriod(waitingMs = 0): void {
    const { meter } = this;
    meter.endPeriod(tickMs, waitingMs);
    this.#isSilent &&= meter.stalledMs > 0;
    const stepMs = (meter.currentMs - this.averageMs) / averagedPeriods;
    if (meter.idleMs === 0) this.averageMs = this.finding ? 0 : this.averageMs + stepMs;
  }

  add({ normalMs, excusedMs = 0, isCertain, strain, silentBesideMs }: Judgement, nowMs: number): void {
    const { idleMs, stalledMs, currentMs, recent } = this.meter;
    const isBetweenOperations = idleMs > 0 && recent.length > 0;
    if (!isBetweenOperations && stalledMs <= countedStallMs) {
      const isSlow =
        idleMs === 0 && normalMs !== undefined && isMuchSlower(currentMs - excusedMs, normalMs, Boolean(this.finding));
      if (isSlow) this.#figures = { ms: Math.max(...recent), peersMs: normalMs };
      this.#wasSilent &&= this.finding !== undefined;
      const isFound = this.finding !== undefined && !this.#wasSilent;
      this.slowness.observe(isSlow, nowMs, strain && this.#relapse.observe(isFound, isSlow, strain, nowMs));
      if (isSlow && isCertain && this.finding) this.slowness.declareSlow(nowMs);
      else if (isSlow && isCertain) this.slowness.observe(true, nowMs);
    }
    if (silentBesideMs === undefined) return;
    if (!this.#isSilent) this.#figures = { ms: stalledMs, peersMs: silentBesideMs };
    this.#isSilent = true;
    this.#wasSilent = true;
    this.slowness.declareSlow(nowMs);
  }
}
