/** The refill rate and the capacity of a token bucket. */
export interface Allowance {
  readonly perSecond: number;
  /** The burst that an idle client accumulates, in milliseconds of its rate. */
  readonly windowMs: number;
}

/**
 * Tracks one client's use of its quota. As in Kafka, the client may burst up to the capacity of the window. After that,
 * its mean rate equals the quota regardless of how many connections share the bucket, because a client that exceeds the
 * quota is throttled until the debt is repaid.
 */
export class TokenBucket {
  /** The amount that is available without throttling. A negative balance is a debt. */
  #balance: number;
  #atMs: number;

  constructor({ perSecond, windowMs }: Allowance, nowMs: number) {
    this.#balance = (perSecond * windowMs) / 1_000;
    this.#atMs = nowMs;
  }

  /** A negative amount is a refund. */
  use(amount: number, allowance: Allowance, nowMs: number): void {
    this.#refill(allowance, nowMs);
    this.#balance -= amount;
  }

  /** The time until the debt is repaid, or 0 within the quota. */
  waitMs(allowance: Allowance, nowMs: number): number {
    this.#refill(allowance, nowMs);
    return this.#balance >= 0 ? 0 : (-this.#balance / allowance.perSecond) * 1_000;
  }

  /** Limits the debt to the amount that the rate repays in `waitMs`. */
  limitDebt(waitMs: number, { perSecond }: Allowance): void {
    this.#balance = Math.max(this.#balance, (-perSecond * waitMs) / 1_000);
  }

  /** A full bucket is equivalent to a new bucket, so it can be discarded. */
  isFull(allowance: Allowance, nowMs: number): boolean {
    this.#refill(allowance, nowMs);
    return this.#balance >= (allowance.perSecond * allowance.windowMs) / 1_000;
  }

  #refill({ perSecond, windowMs }: Allowance, nowMs: number): void {
    const added = (perSecond * (nowMs - this.#atMs)) / 1_000;
    this.#balance = Math.min(this.#balance + added, (perSecond * windowMs) / 1_000);
    this.#atMs = nowMs;
  }
}
