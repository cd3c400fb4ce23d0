import type { broker } from '@naru/rpc';

/** A broker has a limited number of sessions, which save little for fewer partitions. */
const partitionsMin = 16;
const epochMax = 0x7fffffff;

/** Positions by `partitionKey`. A position that changes is replaced by another object. */
export type Positions = ReadonlyMap<string, broker.PartitionFetch>;

/** The parts of a Fetch request that depend on its session. */
export interface FetchPlan {
  readonly sessionId: number;
  /** -1 without a session, 0 to open a session, and positive for an incremental fetch. */
  readonly sessionEpoch: number;
  readonly listed: readonly broker.PartitionFetch[];
  readonly forgotten: readonly broker.PartitionFetch[];
}

export function withoutSession(positions: Positions): FetchPlan {
  return { sessionId: 0, sessionEpoch: -1, listed: [...positions.values()], forgotten: [] };
}

/**
 * A fetch session at a broker (KIP-227), in which requests and responses omit the partitions that have not changed.
 * Only one of its requests may be in flight.
 */
export class IncrementalFetch {
  #id = 0;
  #epoch = 0;
  #known: Positions = new Map();

  plan(positions: Positions): FetchPlan {
    if (this.#id === 0 && positions.size < partitionsMin) return withoutSession(positions);
    const known = this.#known;
    this.#known = positions;
    const listed: broker.PartitionFetch[] = [];
    for (const [key, position] of positions) {
      const before = known.get(key);
      if (before === position) continue;
      listed.push(position);
      // The broker would keep the partition of the deleted topic beside the new one.
      if (before !== undefined && before.topicId !== position.topicId) this.#epoch = 0;
    }
    if (this.#epoch === 0) return { ...withoutSession(positions), sessionId: this.#id, sessionEpoch: 0 };
    const forgotten: broker.PartitionFetch[] = [];
    for (const [key, position] of known) if (!positions.has(key)) forgotten.push(position);
    return { sessionId: this.#id, sessionEpoch: this.#epoch, listed, forgotten };
  }

  /** The id is 0 if the broker has ended the session, has no room for it, or does not support sessions. */
  onResponse({ errorCode, sessionId }: { readonly errorCode: number; readonly sessionId: number }): void {
    if (errorCode === 0) this.#id = sessionId;
    this.#epoch = errorCode !== 0 || sessionId === 0 ? 0 : (this.#epoch % epochMax) + 1;
  }
}
