import {
  type Admin,
  AuthenticationError,
  AuthorizationError,
  KafkaError,
  type ReplicaBatches,
  type ReplicaRead,
  TimeoutError,
} from '@naru/client';

/** How long a broker is skipped after it fails to respond, in milliseconds. */
const backoffMs = 60_000;

/** Reads replicas. A broker that is down costs one timeout, not one for each of its partitions. */
export class ReplicaReader {
  readonly #admin: Admin;
  readonly #timeoutMs: number;
  readonly #signal: AbortSignal;
  readonly #unreachable = new Map<number, { readonly cause: string; readonly untilMs: number }>();

  constructor(admin: Admin, timeoutMs: number, signal: AbortSignal) {
    this.#admin = admin;
    this.#timeoutMs = timeoutMs;
    this.#signal = signal;
  }

  /** Returns the cause if the replica cannot be read. Throws if the user may not read it. */
  async read(read: ReplicaRead): Promise<ReplicaBatches | string> {
    const known = this.#unreachable.get(read.brokerId);
    if (known !== undefined && performance.now() < known.untilMs) return known.cause;
    const startedMs = performance.now();
    try {
      return await this.#admin.readReplica(read, { timeoutMs: this.#timeoutMs, signal: this.#signal });
    } catch (error) {
      const isRefused = error instanceof AuthorizationError || error instanceof AuthenticationError;
      if (!(error instanceof KafkaError) || isRefused) throw error;
      // The client retries a broken connection until shortly before the timeout.
      if (!(error instanceof TimeoutError) && performance.now() - startedMs < this.#timeoutMs / 2) return error.message;
      const cause = `broker ${read.brokerId} does not respond (${error.message})`;
      this.#unreachable.set(read.brokerId, { cause, untilMs: performance.now() + backoffMs });
      return cause;
    }
  }
}
