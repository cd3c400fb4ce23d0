import { skewMsMax } from '../replication/core/cleanup-terms.ts';
import type { CleanupWitnesses } from '../replication/removal/cleanup-witnesses.ts';

/** On a single host, a smaller difference from the witnesses is only the latency of their responses. */
const latencyMsMax = 1_000;

/** Reads the checked clock so that a doubt makes a record late, and never early. */
export class ScheduleClock {
  readonly #witnesses: CleanupWitnesses;

  constructor(witnesses: CleanupWitnesses) {
    this.#witnesses = witnesses;
  }

  /** Records up to this time are due. It is 0 until a witness has responded. */
  reachedMs(): number {
    const { clock } = this.#witnesses;
    const agreedMs = this.#witnesses.agreedMs();
    const confirmedMs = clock.confirmedMs();
    if (confirmedMs === undefined) return Math.floor(agreedMs);
    const steadyMs = Math.floor(clock.steady.wallMs());
    // A single witness that is far behind must not stop all deliveries. Nobody then confirms the host's clock, which
    // may have been set ahead since the clocks last agreed.
    if (steadyMs - confirmedMs >= skewMsMax) return Math.min(steadyMs, clock.lastAgreedMs() ?? steadyMs);
    return Math.abs(steadyMs - confirmedMs) < latencyMsMax && this.#witnesses.isOneHost ? steadyMs : confirmedMs;
  }

  /** The time from which a delay counts. Undefined until the clocks agree, and from a jump to the next comparison. */
  startMs(): number | undefined {
    const { clock } = this.#witnesses;
    const reachedMs = this.reachedMs();
    const latestMs = reachedMs === 0 || clock.hasJumped ? undefined : clock.steadyAtLatestMs();
    return latestMs && Math.max(reachedMs, Math.ceil(latestMs));
  }
}
