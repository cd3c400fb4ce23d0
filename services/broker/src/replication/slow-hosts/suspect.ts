import { isMuchSlower, Slowness } from '@naru/runtime';
import { tickMs } from '../../log/directories/disk-monitor.ts';
import { LatencyMeter } from '../../log/directories/latency-meter.ts';
import type { Excuse, SlowReport } from '../../metadata/slow-reports.ts';
import { Trial } from './trial.ts';

export const averagedPeriods = 16;
/** Only the beginning of a stall counts as slowness, so that the tolerated silence alone limits a single stall. */
const countedStallMs = 3 * tickMs;

/** What one period says about a disk or a neighbour. */
export interface Judgement {
  /** The time of one operation, and for how long none has ended. */
  readonly ms: number;
  readonly stalledMs: number;
  /** The time of the same operation elsewhere. Without it, the period counts as normal. */
  readonly normalMs: number | undefined;
  /** Its time on a healthy host with the same work. */
  readonly bestMs: number;
  /** The part of the time that a burst of writes, or the work of the processor, explains. */
  readonly excused: { readonly by: Excuse; readonly ms: number };
  /** The bytes per second that would move with the leaders. */
  readonly load: number;
  /** A slow period counts twice, and suffices to renew a finding. */
  readonly isCertain?: boolean;
  /** Its processor is so small that it would be slow again with its leaders. */
  readonly isLimited?: boolean;
  /** Set if the operation has stalled for too long, to its time elsewhere. */
  readonly silentBesideMs: number | undefined;
}

/** Adds up the judgements about one disk or neighbour to a finding. */
export class Suspect {
  readonly slowness = new Slowness();
  trial = new Trial();
  meter: LatencyMeter;
  /** The usual time of the operation. A fault or a load that was found does not count. */
  averageMs = 0;
  #isSilent = false;
  #figures = { ms: 0, peersMs: 0 };

  constructor(meter = new LatencyMeter()) {
    this.meter = meter;
  }

  get finding(): Pick<SlowReport, 'stage' | 'ms' | 'peersMs' | 'hasNewLoad'> | undefined {
    const { stage } = this.slowness;
    return stage && { stage: this.#isSilent ? 'silent' : stage, ...this.#figures, hasNewLoad: this.trial.tookPart };
  }

  /** The time with which others compare themselves. The load of one disk must not excuse a fault of another. */
  unloadedMs(ms: number): number {
    const { tolerated } = this.trial;
    return tolerated?.stage === 'load' ? Math.min(ms, tolerated.peersMs) : ms;
  }

  endPeriod(waitingMs = 0): void {
    const { meter } = this;
    meter.endPeriod(tickMs, waitingMs);
    this.#isSilent &&= meter.stalledMs > 0;
    const stepMs = (meter.currentMs - this.averageMs) / averagedPeriods;
    const isExplained = this.finding !== undefined || this.trial.tolerated?.stage === 'load';
    if (meter.idleMs === 0) this.averageMs = isExplained ? 0 : this.averageMs + stepMs;
  }

  add(judgement: Judgement, reports: readonly SlowReport[], nowMs: number): void {
    const { ms, stalledMs, normalMs = Infinity, bestMs, excused, isCertain, isLimited, silentBesideMs } = judgement;
    const { finding, slowness, trial, meter } = this;
    trial.observe(judgement.load, !slowness.isSuspected && !isMuchSlower(ms, bestMs), nowMs);
    const isBetweenOperations = meter.idleMs > 0 && meter.recent.length > 0;
    if (!isBetweenOperations && stalledMs <= countedStallMs) {
      const isLate = (ms: number): boolean => meter.idleMs === 0 && isMuchSlower(ms, normalMs, Boolean(finding));
      const figures = { ms: Math.max(...meter.recent), peersMs: normalMs };
      // The longest recent time would let one long commit, as at a checkpoint, count against many periods.
      const isLoad = finding === undefined && trial.excuses(ms, reports);
      const isSlow = isLate(ms - excused.ms) && !isLoad;
      if (isSlow) this.#figures = figures;
      slowness.observe(isSlow, nowMs, isLimited);
      if (isSlow && isCertain && this.finding) slowness.declareSlow(nowMs);
      else if (isSlow && isCertain) slowness.observe(true, nowMs);
      if (this.finding && !finding) trial.tookPart = trial.hasNewLoad;
      trial.count(isLate(ms) && !isSlow ? { ...figures, stage: isLoad ? 'load' : excused.by } : undefined, nowMs);
    }
    if (silentBesideMs === undefined) return;
    if (!this.#isSilent) this.#figures = { ms: meter.stalledMs, peersMs: silentBesideMs };
    this.#isSilent = true;
    trial.tookPart = false;
    slowness.declareSlow(nowMs);
  }
}
