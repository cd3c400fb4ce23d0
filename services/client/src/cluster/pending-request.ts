import { afterPeerTimeout, earnedMsPerByte, peerWaitSteps, type Timer } from '@naru/runtime';
import type { ClusterContext } from './cluster-context.ts';

/** A response that is missing for this long after it was due is reported as a problem. */
const lateAfterMs = 2_000;
/** A former leader answers the writes that its successor commits. This wait still lets a silent one go after 2 s. */
const handoverMs = 350;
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

export interface RequestTerms extends Omit<Expectation, 'intervalMsMax'> {
  /** Begins after `heldMs`; default: none. */
  readonly timeoutMs?: number;
  /** The stream on which the response arrives. */
  readonly stream?: { readonly receivedBytes: number };
}

/**
 * A request on a stream, or the wait for that stream. Keeps the metadata fresh while the broker is overdue. It follows
 * the rules of `afterPeerTimeout` without a timer of its own: the time by which a check is late does not count.
 */
export class PendingRequest {
  readonly #terms: RequestTerms;
  readonly #stepMs: number;
  #dueMs: number;
  #deadlineMs: number;
  #nextCheckMs: number;
  #checksCount = 0;
  #seenBytes: number;
  /** The delay at the last check that found the response overdue. */
  #delayMs = 0;
  #isTimedOut = false;
  #replacedAtMs: number | undefined;

  constructor(sentMs: number, terms: RequestTerms) {
    const { heldMs = 0, previousDelayMs = 0, timeoutMs = Number.POSITIVE_INFINITY, stream } = terms;
    this.#terms = terms;
    this.#stepMs = Math.min(timeoutMs, overdueAfterMs(previousDelayMs)) / peerWaitSteps;
    this.#dueMs = sentMs + heldMs;
    this.#deadlineMs = this.#dueMs + timeoutMs;
    this.#nextCheckMs = sentMs + this.#stepMs;
    this.#seenBytes = stream?.receivedBytes ?? 0;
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

  get isTimedOut(): boolean {
    return this.#isTimedOut;
  }

  /** Whether the response is late, although the broker has had time to hand over the writes that it had in flight. */
  isLateAfterHandover(isReplaced: boolean, nowMs: number): boolean {
    this.#replacedAtMs = isReplaced ? (this.#replacedAtMs ?? nowMs) : undefined;
    return this.isLate && nowMs - (this.#replacedAtMs ?? nowMs) >= handoverMs;
  }

  /** For how long the response has been due. */
  delayAt(nowMs: number): number {
    return Math.min(nowMs, this.#nextCheckMs) - this.#dueMs;
  }

  /** Postpones the timeout because the transfer has advanced, by default as if the request were sent now. */
  extend(nowMs: number, earnedMs = Number.POSITIVE_INFINITY): void {
    const latestMs =
      this.#dueMs + Math.max(0, this.delayAt(nowMs)) + (this.#terms.timeoutMs ?? Number.POSITIVE_INFINITY);
    this.#deadlineMs = Math.min(this.#deadlineMs + earnedMs, latestMs);
  }

  /** Requests fresh metadata from another broker if the response is overdue. Returns the time of the next check. */
  check(metadata: { suspect(brokerId: number): void }, brokerId: number, nowMs: number): number {
    if (nowMs < this.#nextCheckMs) return this.#nextCheckMs;
    const receivedBytes = this.#terms.stream?.receivedBytes ?? 0;
    if (receivedBytes > this.#seenBytes) this.extend(nowMs, (receivedBytes - this.#seenBytes) * earnedMsPerByte);
    this.#seenBytes = receivedBytes;
    this.#isTimedOut = this.#nextCheckMs >= this.#deadlineMs;
    const stalledMs = nowMs - this.#nextCheckMs;
    this.#dueMs += stalledMs;
    this.#deadlineMs += stalledMs;
    if (++this.#checksCount < peerWaitSteps) this.#nextCheckMs = this.#dueMs + (this.#checksCount + 1) * this.#stepMs;
    else {
      this.#delayMs = nowMs - this.#dueMs;
      this.#nextCheckMs = Math.min(this.#deadlineMs, nowMs + checkIntervalMs(this.#delayMs, refreshIntervalMsMax));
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
  let timer = afterPeerTimeout(timers, overdueAfterMs(previousDelayMs), run, { heldMs });
  return {
    cancel: () => {
      isCancelled = true;
      timer.cancel();
    },
  };
}
