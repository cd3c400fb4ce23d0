import type { Timer } from '@naru/runtime';
import type { ClusterContext } from './cluster-context.ts';

/** A response that is missing for this long after it was due is reported as a problem. */
const lateAfterMs = 2_000;
/** The longest interval between two refreshes of the metadata for an overdue request. */
const refreshIntervalMsMax = 500;

/**
 * Returns the delay after which a response is overdue. The client then asks other brokers whether the broker still has
 * its role, because a silent broker cannot say so itself. A broker that is always busy or distant causes no questions.
 */
export function overdueAfterMs(previousDelayMs: number): number {
  return Math.min(1_500, Math.max(250, 2 * previousDelayMs));
}

/** Checks are frequent during the first seconds, in which the cluster replaces a silent broker. */
function checkIntervalMs(delayMs: number, maxMs: number): number {
  return Math.min(maxMs, Math.max(150, delayMs / 12));
}

/** A request on a stream, or the wait for that stream. Keeps the metadata fresh while the broker is overdue. */
export class PendingRequest {
  /** The monotonic time by which the response normally arrives. */
  readonly dueMs: number;
  #nextCheckMs: number;
  /** The delay at the last check. */
  #delayMs = 0;

  constructor(dueMs: number, previousDelayMs = 0) {
    this.dueMs = dueMs;
    this.#nextCheckMs = dueMs + overdueAfterMs(previousDelayMs);
  }

  /** Monotonic time of the next check. */
  get nextCheckMs(): number {
    return this.#nextCheckMs;
  }

  get isOverdue(): boolean {
    return this.#delayMs > 0;
  }

  /** Whether the delay is longer than a busy broker explains. */
  get isLate(): boolean {
    return this.#delayMs >= lateAfterMs;
  }

  /** Requests fresh metadata from another broker if a check is due. Returns the time of the next check. */
  check(metadata: { suspect(brokerId: number): void }, brokerId: number, nowMs: number): number {
    if (nowMs >= this.#nextCheckMs) {
      this.#delayMs = nowMs - this.dueMs;
      this.#nextCheckMs = nowMs + checkIntervalMs(this.#delayMs, refreshIntervalMsMax);
      metadata.suspect(brokerId);
    }
    return this.#nextCheckMs;
  }
}

export interface Expectation {
  /** The time for which a healthy broker may hold the request. */
  readonly heldMs?: number;
  readonly previousDelayMs?: number;
  readonly intervalMsMax?: number;
}

/** Repeats `check` from the time at which a call is overdue until the result is cancelled. */
export function whileOverdue(
  context: Pick<ClusterContext, 'runtime' | 'nowMs' | 'isClosed'>,
  { heldMs = 0, previousDelayMs = 0, intervalMsMax = refreshIntervalMsMax }: Expectation,
  check: () => Promise<void>,
): Timer {
  const { timers } = context.runtime;
  const sentMs = context.nowMs();
  let isCancelled = false;
  const repeat = (): void => {
    if (isCancelled || context.isClosed) return;
    timer = timers.after(checkIntervalMs(context.nowMs() - sentMs, intervalMsMax), run);
  };
  // A failed check proves nothing about the call, which has its own time limit.
  const run = (): void => void (context.isClosed || check().then(repeat, repeat));
  let timer = timers.after(heldMs + overdueAfterMs(previousDelayMs), run);
  return {
    cancel: () => {
      isCancelled = true;
      timer.cancel();
    },
  };
}
