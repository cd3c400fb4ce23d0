import { isMuchSlower, Slowness } from '@naru/runtime';
import { tickMs } from '../../log/directories/disk-monitor.ts';
import { LatencyMeter } from '../../log/directories/latency-meter.ts';
import type { SlowReport } from '../../metadata/slow-reports.ts';

const averagedPeriods = 16;
/** Only the beginning of a stall counts as slowness, so that the tolerated silence alone limits a single stall. */
const countedStallMs = 3 * tickMs;
/** A broker that its processor has made slow twice within this time stays aside for as long, unless something changes. */
const relapseMs = 3_600_000;

/** What one period says about a disk or a neighbour. */
export interface Judgement {
  /** The time of the same operation elsewhere. Without it, the period counts as normal. */
  readonly normalMs: number | undefined;
  /** The part of the time that the load explains. */
  readonly excusedMs?: number;
  /** A slow period counts twice, and suffices to renew a finding. */
  readonly isCertain?: boolean;
  /** The load of the cluster, if the neighbour can have much less of a processor than the others. */
  readonly limitedLoad?: number | undefined;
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
  #figures = { ms: 0, peersMs: 0 };
  /** The last finding that began with a limited processor: its load, its last period, and the end of its extension. */
  #overload = { load: 0, lastMs: Number.NEGATIVE_INFINITY, keptUntilMs: 0, isCurrent: false };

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

  add({ normalMs, excusedMs = 0, isCertain, limitedLoad, silentBesideMs }: Judgement, nowMs: number): void {
    const { idleMs, stalledMs, currentMs, recent } = this.meter;
    const isBetweenOperations = idleMs > 0 && recent.length > 0;
    if (!isBetweenOperations && stalledMs <= countedStallMs) {
      const isSlow =
        idleMs === 0 && normalMs !== undefined && isMuchSlower(currentMs - excusedMs, normalMs, Boolean(this.finding));
      if (isSlow) this.#figures = { ms: Math.max(...recent), peersMs: normalMs };
      // Such a broker responds well without its leaders, and would be slow again after every check of preferred leaders.
      const { load, keptUntilMs, isCurrent } = this.#overload;
      const wasFound = this.finding !== undefined;
      const isKept = wasFound && isCurrent && nowMs < keptUntilMs && (limitedLoad ?? 0) > load / 2;
      this.slowness.observe(isSlow || isKept, nowMs);
      this.#noteOverload(wasFound ? undefined : limitedLoad, nowMs);
      if (isSlow && isCertain && this.finding) this.slowness.declareSlow(nowMs);
      else if (isSlow && isCertain) this.slowness.observe(true, nowMs);
    }
    if (silentBesideMs === undefined) return;
    if (!this.#isSilent) this.#figures = { ms: stalledMs, peersMs: silentBesideMs };
    this.#isSilent = true;
    this.slowness.declareSlow(nowMs);
  }

  #noteOverload(newLoad: number | undefined, nowMs: number): void {
    const last = this.#overload;
    if (this.finding === undefined) last.isCurrent = false;
    else if (newLoad !== undefined) {
      const keptUntilMs = nowMs - last.lastMs < relapseMs ? nowMs + relapseMs : 0;
      this.#overload = { load: newLoad, lastMs: nowMs, keptUntilMs, isCurrent: true };
    } else if (last.isCurrent) last.lastMs = nowMs;
  }
}
