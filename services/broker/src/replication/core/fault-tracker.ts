import type { FaultStage } from '../../metadata/impairments.ts';

export interface FaultLimits {
  /** A fault becomes suspected once it has lasted this long, in milliseconds. */
  readonly suspectedMs: number;
  readonly failedMs: number;
  /** A fault counts as resolved once it has not been suspected for this long, in milliseconds. */
  readonly recoveryMs: number;
}

/** Derives the stage of one fault from periodic observations. */
export class FaultTracker {
  readonly #limits: FaultLimits;
  #stage: FaultStage | undefined;
  #healthyMs = 0;

  constructor(limits: FaultLimits) {
    this.#limits = limits;
  }

  get stage(): FaultStage | undefined {
    return this.#stage;
  }

  /** `faultMs`: how long the fault has lasted without interruption. `elapsedMs`: the time since the previous call. */
  observe(faultMs: number, elapsedMs: number): void {
    const { suspectedMs, failedMs, recoveryMs } = this.#limits;
    this.#healthyMs = faultMs >= suspectedMs ? 0 : this.#healthyMs + elapsedMs;
    if (faultMs >= failedMs) this.#stage = 'failed';
    else if (this.#stage === 'failed') this.#stage = 'recovering';
    else if (faultMs >= suspectedMs) this.#stage ??= 'suspected';
    else if (this.#healthyMs >= recoveryMs) this.#stage = undefined;
  }
}
