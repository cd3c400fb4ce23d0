import { type CoordinatorStatus, coordinatorStatus } from '@naru/coordinator-client';
import type { Runtime } from '@naru/runtime';

const timeoutMs = 1_500;
const ageMsMax = { healthy: 60_000, troubled: 5_000 };

export interface SurveyedCoordinator {
  readonly address: string;
  /** Undefined if the coordinator has not responded. */
  readonly status: CoordinatorStatus | undefined;
}

/** Asks every coordinator for its status. A session reveals only the state of the coordinator that serves it. */
export class CoordinatorSurvey {
  readonly #runtime: Runtime;
  readonly #addresses: () => readonly string[];
  #pending: Promise<readonly SurveyedCoordinator[]> | undefined;
  #silent: readonly string[] = [];
  #askedMs: number;

  constructor(runtime: Runtime, addresses: () => readonly string[]) {
    this.#runtime = runtime;
    this.#addresses = addresses;
    this.#askedMs = runtime.clock.monotonicMs();
  }

  /** Concurrent callers share one round of requests. */
  ask(): Promise<readonly SurveyedCoordinator[]> {
    this.#pending ??= this.#ask();
    return this.#pending;
  }

  /** Returns the last result, and renews an old one in the background, so that a scrape never waits for a timeout. */
  trouble(): string | undefined {
    const isHealthy = this.#silent.length === 0;
    const ageMs = this.#runtime.clock.monotonicMs() - this.#askedMs;
    if (ageMs > (isHealthy ? ageMsMax.healthy : ageMsMax.troubled)) void this.ask();
    return isHealthy ? undefined : `no coordinator responds at ${this.#silent.join(', ')}`;
  }

  async #ask(): Promise<readonly SurveyedCoordinator[]> {
    const asked = this.#addresses().map(async (address) => {
      const status = coordinatorStatus(this.#runtime, address, { timeoutMs, withConditions: true });
      return { address, status: await status.catch(() => undefined) };
    });
    const results = await Promise.all(asked);
    this.#silent = results.flatMap(({ address, status }) => (status === undefined ? address : []));
    this.#askedMs = this.#runtime.clock.monotonicMs();
    this.#pending = undefined;
    return results;
  }
}
