import { busyShareMin, type Processor, type Runtime, toleratedShareFactor } from '@naru/runtime';
import { controlGroups, readSystemFile } from './memory-limit.ts';

const sampleMs = 5;
/** Timers are this late even in an idle process. */
const jitterMs = 2;
/** A few shorter pauses in a row are still no match for the retransmission of a packet. */
const longPauseMs = 50;
/** Linux renews a CPU limit after each period, and several threads can overdraw one. */
const throttledPeriodsMax = 2;
const defaultPeriodMs = 100;
const watchedMs = 10_000;
/** Its roles are better off only on a host that would give them this much more than they use here. */
const headroomFactor = 1.25;
/** Shares are averages over about this time. */
const windowMs = 1_000;
const limitIntervalMs = 2_000;

/** The CPU limits of this process's control group and the groups above it. */
function limitsOf(read: typeof readSystemFile): { cores: number; periodMs: number }[] {
  const { paths, isVersion1 } = controlGroups('cpu', read);
  const limits = paths.map((path) => {
    const [quota, period] = isVersion1
      ? ['quota', 'period'].map((name) => read(`${path}/cpu.cfs_${name}_us`))
      : read(`${path}/cpu.max`).split(' ');
    return { cores: Number(quota) / Number(period), periodMs: Number(period) / 1_000 };
  });
  return limits.filter(({ cores }) => cores > 0);
}

/** The lowest limit in cores, and the longest period, which is at least the default. */
export function processorLimit(read = readSystemFile): { cores: number; periodMs: number } {
  const limits = limitsOf(read);
  return {
    cores: Math.min(...limits.map(({ cores }) => cores)),
    periodMs: Math.max(defaultPeriodMs, ...limits.map(({ periodMs }) => periodMs)),
  };
}

export class ProcessorMeter implements Processor {
  usedShare = 0;
  availableShare: number | undefined;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #cpuMs: () => number;
  readonly #read: typeof readSystemFile;
  #totals: readonly { atMs: number; cpuMs: number; runNs: number; waitNs: number }[] = [];
  #limit = { cores: 1, periodMs: defaultPeriodMs, atMs: Number.NEGATIVE_INFINITY };
  /** A process that receives this share of a core is not starved. */
  #fairShare = busyShareMin;
  #isThrottled = false;
  #workMs = 0;
  #responsiveMs = 0;
  #watchedUntilMs = 0;
  #last: { readonly atMs: number; readonly cpuMs: number } | undefined;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, cpuMs: () => number, read = readSystemFile) {
    this.#runtime = runtime;
    this.#cpuMs = cpuMs;
    this.#read = read;
  }

  get workMs(): number {
    return this.#workMs + this.#currentWorkMs();
  }

  get pausedMs(): number {
    return this.#runtime.clock.monotonicMs() - this.#responsiveMs;
  }

  update(peerShares: readonly number[]): void {
    const [runNs = 0, waitNs = 0] = this.#read('/proc/self/schedstat').split(' ').map(Number);
    const now = { atMs: this.#runtime.clock.monotonicMs(), cpuMs: this.#cpuMs(), runNs, waitNs };
    const [first = now] = this.#totals;
    this.#totals = [...this.#totals.filter(({ atMs }) => now.atMs - atMs < windowMs), now];
    if (now.atMs - this.#limit.atMs >= limitIntervalMs) this.#limit = { ...processorLimit(this.#read), atMs: now.atMs };
    this.usedShare = (now.cpuMs - first.cpuMs) / (now.atMs - first.atMs) || 0;
    const [ranNs, waitedNs] = [runNs - first.runNs, waitNs - first.waitNs];
    if (ranNs > 0) this.availableShare = Math.min(this.#limit.cores, ranNs / (ranNs + waitedNs));
    const peersShare = peerShares.length === 0 ? 0 : Math.min(...peerShares);
    this.#fairShare = peersShare / toleratedShareFactor || busyShareMin;
    this.#isThrottled = (this.availableShare ?? 1) < this.#fairShare && headroomFactor * this.usedShare < peersShare;
  }

  watch(): void {
    this.#watchedUntilMs = this.#runtime.clock.monotonicMs() + watchedMs;
    if (this.#last === undefined) this.#sample();
  }

  stop(): void {
    this.#watchedUntilMs = 0;
  }

  readonly #sample = (): void => {
    const { clock, timers } = this.#runtime;
    const atMs = clock.monotonicMs();
    this.#workMs += this.#currentWorkMs();
    const gapMs = atMs - (this.#last?.atMs ?? atMs);
    if (gapMs < longPauseMs) this.#responsiveMs += gapMs;
    this.#last = atMs < this.#watchedUntilMs ? { atMs, cpuMs: this.#cpuMs() } : undefined;
    if (this.#last !== undefined) timers.after(sampleMs, this.#sample);
  };

  #currentWorkMs(): number {
    if (this.#last === undefined || this.#isThrottled) return 0;
    const gapMs = this.#runtime.clock.monotonicMs() - this.#last.atMs;
    // A pause can have begun before the timer was due.
    const pauseMs = Math.min(gapMs, 2 * (gapMs - sampleMs - jitterMs));
    if (pauseMs <= 0) return 0;
    const explained = (ms: number, share: number): number => ms * Math.min(1, share / this.#fairShare);
    // A CPU limit stops a process for the work that it has done before the pause, but not for long.
    const byLimitMs = explained(Math.min(pauseMs, throttledPeriodsMax * this.#limit.periodMs), this.usedShare);
    return Math.max(byLimitMs, explained(pauseMs, (this.#cpuMs() - this.#last.cpuMs) / gapMs));
  }
}
