import { type Runtime, sleep } from '@naru/runtime';
import { DisconnectError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type { MetadataCache } from './metadata-cache.ts';

/** The parts of a `Cluster` that this module needs. */
interface LeaderLookup {
  readonly runtime: Pick<Runtime, 'timers'>;
  nowMs(): number;
  readonly metadata: Pick<MetadataCache, 'partition' | 'suspect'>;
}

/**
 * When a response is overdue by this time, the client asks other brokers whether the broker is still the leader. A
 * frozen or disconnected broker does not respond, and waiting for `request.timeout.ms` would take half a minute.
 */
const lateAfterMs = 2_000;
const checkIntervalMs = 500;

/** A request in flight. Determines whether waiting for the response is still useful. */
export class PendingRequest {
  #nextCheckMs: number;
  #isLate = false;

  /** `dueMs` is the monotonic time by which the response normally arrives. */
  constructor(dueMs: number) {
    this.#nextCheckMs = dueMs + lateAfterMs;
  }

  /** Monotonic time of the next check. */
  get nextCheckMs(): number {
    return this.#nextCheckMs;
  }

  /** Whether the response is overdue. */
  get isLate(): boolean {
    return this.#isLate;
  }

  /**
   * Returns true if every partition of the request now has a different leader, so that waiting is pointless. Requests
   * fresh metadata when a check is due.
   */
  isReplaced(cluster: LeaderLookup, brokerId: number, partitions: Iterable<TopicPartition>): boolean {
    if (cluster.nowMs() >= this.#nextCheckMs) {
      this.#nextCheckMs = cluster.nowMs() + checkIntervalMs;
      this.#isLate = true;
      cluster.metadata.suspect(brokerId);
    }
    if (!this.#isLate) return false;
    return [...partitions].every(({ topic, partition }) => {
      const leaderId = cluster.metadata.partition(topic, partition)?.leaderId ?? -1;
      return leaderId >= 0 && leaderId !== brokerId;
    });
  }
}

/**
 * Cancels an overdue attempt as soon as the metadata names a different broker for it. A frozen controller does not
 * respond, and its successor is elected long before `request.timeout.ms` elapses. `responsible` returns the id of the
 * broker that is now responsible, or undefined if that broker is unknown.
 */
export async function unlessReplaced<Response>(
  cluster: Pick<LeaderLookup, 'runtime' | 'metadata'>,
  brokerId: number,
  responsible: () => number | undefined,
  attempt: (signal: AbortSignal) => Promise<Response>,
): Promise<Response> {
  const replaced = new AbortController();
  const responded = new AbortController();
  const watch = async (): Promise<void> => {
    await sleep(cluster.runtime.timers, lateAfterMs, responded.signal);
    while ((responsible() ?? brokerId) === brokerId) {
      cluster.metadata.suspect(brokerId);
      await sleep(cluster.runtime.timers, checkIntervalMs, responded.signal);
    }
    const message = `broker ${brokerId} did not respond, and broker ${responsible()} has replaced it`;
    replaced.abort(new DisconnectError(message, { broker: brokerId, outcome: 'indefinite' }));
  };
  // Stops when the attempt has ended.
  watch().catch(() => {});
  try {
    return await attempt(replaced.signal);
  } catch (error) {
    throw replaced.signal.aborted ? replaced.signal.reason : error;
  } finally {
    responded.abort();
  }
}
