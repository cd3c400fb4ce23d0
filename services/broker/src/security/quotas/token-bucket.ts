/** How much of something may be used. */
export interface Allowance {
  readonly perSecond: number;
  /** What an idle client saves up, as milliseconds of its rate. */
  readonly windowMs: number;
}

/**
 * What one client has used of its quota. It may use at once what fits into the window, as in Kafka. After that the mean
 * is exactly the quota, however many connections share the account: a client that exceeds it waits until the excess is
 * paid.
 */
export class TokenBucket {
  /** What can be used without a wait; below 0: the excess. */
  #balance: number;
  #atMs: number;

  constructor({ perSecond, windowMs }: Allowance, nowMs: number) {
    this.#balance = (perSecond * windowMs) / 1_000;
    this.#atMs = nowMs;
  }

  /** Negative amounts give back. */
  use(amount: number, allowance: Allowance, nowMs: number): void {
    this.#refill(allowance, nowMs);
    this.#balance -= amount;
  }

  /** Time until the excess is paid, milliseconds; 0 within the quota. */
  waitMs(allowance: Allowance, nowMs: number): number {
    this.#refill(allowance, nowMs);
    return this.#balance >= 0 ? 0 : (-this.#balance / allowance.perSecond) * 1_000;
  }

  /** Limits the excess to what the rate pays in `waitMs`. */
  limitDebt(waitMs: number, { perSecond }: Allowance): void {
    this.#balance = Math.max(this.#balance, (-perSecond * waitMs) / 1_000);
  }

  /** It does not differ from a new account, so it can be forgotten. */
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
