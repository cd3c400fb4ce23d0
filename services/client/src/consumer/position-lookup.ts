import { groupBy } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerConfig, ResetPolicy } from '../config.ts';
import type { KafkaError } from '../errors.ts';
import { errorFromRpc } from '../errors-from-wire.ts';
import { earliestTimestamp, latestTimestamp, lookupOffsets } from './offset-lookup.ts';
import type { PartitionState } from './partition-state.ts';

/** How long a lookup of several partitions waits for the slowest one. */
const sharedLookupMs = 1_000;

/** One partition in a lookup. Its result is used only if the partition's generation has not changed. */
interface LookupPart<K, V> {
  readonly state: PartitionState<K, V>;
  readonly generation: number;
}

export interface PositionLookupEvents<K, V> {
  readonly isClosed: () => boolean;
  readonly onRetry: (state: PartitionState<K, V>, error: KafkaError) => void;
  readonly onDone: () => void;
}

/** 0: read_uncommitted, 1: read_committed. */
export function isolationLevelOf(config: ConsumerConfig): number {
  return config['isolation.level'] === 'read_committed' ? 1 : 0;
}

/** Looks up the start offset of partitions without a position, according to their reset policy. */
export class PositionLookup<K, V> {
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #events: PositionLookupEvents<K, V>;

  constructor(cluster: Cluster, config: ConsumerConfig, events: PositionLookupEvents<K, V>) {
    this.#cluster = cluster;
    this.#config = config;
    this.#events = events;
  }

  /** Starts one lookup for all partitions with the same policy. */
  lookUp(states: readonly PartitionState<K, V>[]): void {
    const groups = groupBy(states, (state) => state.reset as ResetPolicy);
    for (const [policy, group] of groups) {
      const parts = group.map((state) => ({ state, generation: state.generation }));
      for (const state of group) state.isInLookup = true;
      void this.#resetTo(policy, parts).then(() => this.#events.onDone());
    }
  }

  async #resetTo(policy: ResetPolicy, parts: readonly LookupPart<K, V>[]): Promise<void> {
    const isCurrent = ({ state, generation }: LookupPart<K, V>): boolean =>
      state.generation === generation && !this.#events.isClosed();
    try {
      const offsets = await this.#find(
        parts.map((part) => part.state),
        policy,
      );
      for (const [i, part] of parts.entries()) if (isCurrent(part)) part.state.seek(offsets[i] as number);
    } catch (cause) {
      const error = errorFromRpc(cause);
      if (!this.#events.isClosed()) this.#cluster.logger.debug({ err: error }, 'could not look up positions');
      // A partition without a leader must not delay the others, so the next attempt looks up each partition separately.
      const isShared = parts.length > 1;
      for (const part of parts) {
        if (!isCurrent(part)) continue;
        const { state } = part;
        state.isInLookup = false;
        if (isShared) state.reset = { ...policy };
        else if (error.retriable) this.#events.onRetry(state, error);
        else state.failure = error;
      }
    }
  }

  async #find(states: readonly PartitionState<K, V>[], policy: ResetPolicy): Promise<number[]> {
    const ask = async (asked: readonly PartitionState<K, V>[], timestamp: number): Promise<number[]> => {
      // A shared lookup has a shorter time limit, see above.
      const limitMs = asked.length > 1 ? sharedLookupMs : this.#config['default.api.timeout.ms'];
      const options = { isolationLevel: isolationLevelOf(this.#config), deadlineMs: this.#cluster.nowMs() + limitMs };
      const queries = asked.map(({ topic, partition }) => ({ topic, partition, timestamp }));
      return (await lookupOffsets(this.#cluster, queries, options)).map((found) => found.offset);
    };
    if (policy.kind === 'earliest') {
      const starts = await ask(states, earliestTimestamp);
      return starts.some((start) => start <= (policy.lostOffset ?? -1)) ? ask(states, latestTimestamp) : starts;
    }
    if (policy.kind !== 'by-duration') return ask(states, latestTimestamp);
    const since = await ask(states, Math.max(0, this.#cluster.runtime.clock.wallMs() - policy.durationMs));
    if (since.every((offset) => offset >= 0)) return since;
    // No record is that recent, so reading starts with the next record that is written.
    const ends = await ask(states, latestTimestamp);
    return since.map((offset, i) => (offset >= 0 ? offset : (ends[i] as number)));
  }
}
