/** Two findings within this time are a relapse, which is kept up for as long. */
const relapseMs = 3_600_000;
/** The load is an average of this many periods, because the writes that a slow broker has delayed arrive together. */
const averagedPeriods = 16;

/** The circumstances of one period. */
export interface Strain {
  /** The neighbour can have much less of a processor than the others. */
  readonly isLimited: boolean;
  readonly bytesPerSecond: number;
}

/**
 * A broker with too little processor time may respond well without its leaders, and be slow again after every check of
 * preferred leaders. Its second finding therefore lasts while the limit and at least half of the load remain.
 */
export class Relapse {
  #load = 0;
  /** Set once the limit has explained a slow period of the current finding. */
  #current: { readonly load: number; readonly keptUntilMs: number } | undefined;
  #endedMs = Number.NEGATIVE_INFINITY;

  /** Returns whether the period counts as slow. `isFound` is true during a finding without a silence. */
  observe(isFound: boolean, isSlow: boolean, { isLimited, bytesPerSecond }: Strain, nowMs: number): boolean {
    this.#load += (bytesPerSecond - this.#load) / averagedPeriods;
    if (this.#current !== undefined) this.#endedMs = nowMs;
    if (!isFound) this.#current = undefined;
    else if (isSlow && isLimited)
      this.#current ??= { load: this.#load, keptUntilMs: nowMs - this.#endedMs < relapseMs ? nowMs + relapseMs : 0 };
    const { load = 0, keptUntilMs = 0 } = this.#current ?? {};
    return isSlow || (isLimited && nowMs < keptUntilMs && this.#load > load / 2);
  }
}
