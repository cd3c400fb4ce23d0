import { HttpError } from '@naru/http';
import type { Clock } from '@naru/runtime';

const countersMax = 10_000;
const waitingMax = 32;

interface Limit {
  readonly key: string;
  /** The number of failures that cause no delay. */
  readonly burst: number;
  /** The time between further attempts. */
  readonly intervalMs: number;
}

/** One address cannot exhaust the limit of a user, so it cannot lock that user out. */
function limitsOf(host: string, user: string | undefined): readonly Limit[] {
  const ofHost = { key: `host ${host}`, burst: 20, intervalMs: 5_000 };
  const ofBoth = { key: `both ${host} ${user?.slice(0, 200) ?? ''}`, burst: 5, intervalMs: 30_000 };
  if (user === undefined) return [ofHost, ofBoth];
  return [ofHost, ofBoth, { key: `user ${user.slice(0, 200)}`, burst: 50, intervalMs: 2_000 }];
}

/** Limits the rate of failed attempts to sign in. */
export class AttemptThrottle {
  readonly #clock: Clock;
  /** The time at which all failures of a key have expired. The key with the oldest failure is first. */
  readonly #clearMs = new Map<string, number>();
  readonly #queues = new Map<string, { last: Promise<unknown>; waiting: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs an attempt, which rejects if the credentials are wrong, or fails with status 429. The attempts of an address
   * run in sequence, so that concurrent attempts cannot exceed its limits.
   */
  async run<Result>(host: string, user: string | undefined, attempt: () => Promise<Result>): Promise<Result> {
    const queue = this.#queues.get(host) ?? { last: Promise.resolve(), waiting: 0 };
    if (queue.waiting >= waitingMax) throw tooMany(1_000);
    this.#queues.set(host, queue);
    queue.waiting++;
    const result = queue.last.then(() => this.#limit(limitsOf(host, user), attempt));
    queue.last = result.catch(() => {});
    return result.finally(() => {
      if (--queue.waiting === 0) this.#queues.delete(host);
    });
  }

  async #limit<Result>(limits: readonly Limit[], attempt: () => Promise<Result>): Promise<Result> {
    const nowMs = this.#clock.monotonicMs();
    const debtMs = (key: string): number => Math.max(0, (this.#clearMs.get(key) ?? nowMs) - nowMs);
    const waitMs = Math.max(...limits.map(({ key, burst, intervalMs }) => debtMs(key) - (burst - 1) * intervalMs));
    if (waitMs > 0) throw tooMany(waitMs);
    try {
      return await attempt();
    } catch (error) {
      for (const { key, intervalMs } of limits) {
        const clearMs = nowMs + debtMs(key) + intervalMs;
        this.#clearMs.delete(key);
        this.#clearMs.set(key, clearMs);
        if (this.#clearMs.size > countersMax) this.#clearMs.delete(this.#clearMs.keys().next().value as string);
      }
      throw error;
    }
  }
}

function tooMany(waitMs: number): HttpError {
  const seconds = String(Math.ceil(waitMs / 1_000));
  return new HttpError(429, `Too many attempts to sign in. Try again in ${seconds} s.`, { 'retry-after': seconds });
}
