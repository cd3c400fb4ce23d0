import { type Runtime, sleep } from '@naru/runtime';
import { DisconnectError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type { MetadataCache } from './metadata-cache.ts';

/** The functions of a `Cluster` that are needed here. */
interface LeaderLookup {
  readonly runtime: Pick<Runtime, 'timers'>;
  nowMs(): number;
  readonly metadata: Pick<MetadataCache, 'partition' | 'suspect'>;
}

/**
 * When an answer is late by this time, the client asks other brokers whether this one still leads. A broker that is
 * frozen or disconnected does not answer, and waiting for `request.timeout.ms` would cost half a minute.
 */
const lateAfterMs = 2_000;
const checkIntervalMs = 500;

/** A request that was not answered yet. Tells whether it still makes sense to wait for the answer. */
export class UnansweredRequest {
  #nextCheckMs: number;
  #isLate = false;

  /** `dueMs`: monotonic time by which an answer normally arrives. */
  constructor(dueMs: number) {
    this.#nextCheckMs = dueMs + lateAfterMs;
  }

  /** Monotonic time of the next check. */
  get nextCheckMs(): number {
    return this.#nextCheckMs;
  }

  /** Whether the answer is late. */
  get isLate(): boolean {
    return this.#isLate;
  }

  /**
   * Returns true when every partition of the request has another leader by now, so that waiting makes no sense.
   * Requests fresh metadata when a check is due.
   */
  isReplaced(cluster: LeaderLookup, brokerId: number, partitions: readonly TopicPartition[]): boolean {
    if (cluster.nowMs() >= this.#nextCheckMs) {
      this.#nextCheckMs = cluster.nowMs() + checkIntervalMs;
      this.#isLate = true;
      cluster.metadata.suspect(brokerId);
    }
    if (!this.#isLate) return false;
    return partitions.every(({ topic, partition }) => {
      const leaderId = cluster.metadata.partition(topic, partition)?.leaderId ?? -1;
      return leaderId >= 0 && leaderId !== brokerId;
    });
  }
}

/**
 * Ends an attempt whose answer is late as soon as the metadata names another broker for it. A frozen controller does
 * not answer, and its successor is elected long before `request.timeout.ms` has passed. `responsible` returns the id of
 * the broker that should answer now, or undefined if it is unknown.
 */
export async function unlessReplaced<Response>(
  cluster: Pick<LeaderLookup, 'runtime' | 'metadata'>,
  brokerId: number,
  responsible: () => number | undefined,
  attempt: (signal: AbortSignal) => Promise<Response>,
): Promise<Response> {
  const replaced = new AbortController();
  const answered = new AbortController();
  const watch = async (): Promise<void> => {
    await sleep(cluster.runtime.timers, lateAfterMs, answered.signal);
    while ((responsible() ?? brokerId) === brokerId) {
      cluster.metadata.suspect(brokerId);
      await sleep(cluster.runtime.timers, checkIntervalMs, answered.signal);
    }
    const message = `broker ${brokerId} did not answer, and broker ${responsible()} has taken its place`;
    replaced.abort(new DisconnectError(message, { broker: brokerId, outcome: 'indefinite' }));
  };
  // Stops when the attempt has ended.
  watch().catch(() => {});
  try {
    return await attempt(replaced.signal);
  } catch (error) {
    throw replaced.signal.aborted ? replaced.signal.reason : error;
  } finally {
    answered.abort();
  }
}
