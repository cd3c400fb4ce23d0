/** Two findings within this time are a relapse, which is kept up for as long. */
const relapseMs = 3_600_000;
/** Delayed writes arrive together, and shares of a processor vary, so both are averages of this many periods. */
const averagedPeriods = 16;

/** The circumstances of one period. */
export interface Strain {
  /** The neighbour can have much less of a processor than the others. */
  readonly isLimited: boolean;
  readonly bytesPerSecond: number;
}

/**
 * A broker with too little processor time may respond well without its leaders, and be slow again after every check of
 * preferred leaders. After its second finding, it therefore stays `recovering` while the limit and at least half of the
 * load remain. It does not stay `slow`, because a partition must be able to set a really slow broker aside instead.
 */
export class Relapse {
  #load = 0;
  #limitedShare = 0;
  /** Set once the limit has explained a slow period of the current finding. */
  #current: { readonly load: number; readonly keptUntilMs: number } | undefined;
  #endedMs = Number.NEGATIVE_INFINITY;

  /** Returns whether the finding must last. `isFound` is true during a finding without a silence. */
  observe(isFound: boolean, isSlow: boolean, { isLimited, bytesPerSecond }: Strain, nowMs: number): boolean {
    this.#load += (bytesPerSecond - this.#load) / averagedPeriods;
    this.#limitedShare += (Number(isLimited) - this.#limitedShare) / averagedPeriods;
    if (this.#current !== undefined) this.#endedMs = nowMs;
    if (!isFound) this.#current = undefined;
    else if (isSlow && isLimited)
      this.#current ??= { load: this.#load, keptUntilMs: nowMs - this.#endedMs < relapseMs ? nowMs + relapseMs : 0 };
    const { load = 0, keptUntilMs = 0 } = this.#current ?? {};
    return nowMs < keptUntilMs && this.#limitedShare > 1 / 2 && this.#load > load / 2;
  }
}
