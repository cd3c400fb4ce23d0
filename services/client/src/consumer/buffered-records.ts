import type { DecodeBudget } from '@naru/record';
import type { KafkaError } from '../errors.ts';
import type { ConsumerRecord } from './consumer-record.ts';
import type { PartitionState } from './partition-state.ts';

/** Returns records that were fetched ahead. Partitions take turns, so that a busy one does not starve the others. */
export class BufferedRecords<K, V> {
  readonly #partitions: () => Iterable<PartitionState<K, V>>;
  #turn = 0;
  /** True if the last `take` returned early after skipping too many records, so that more records are available. */
  isInterrupted = false;

  constructor(partitions: () => Iterable<PartitionState<K, V>>) {
    this.#partitions = partitions;
  }

  /**
   * Returns up to `max` records of up to `partitionsMax` partitions. Throws a partition's error if there is no record.
   */
  take(max: number, partitionsMax: number, budget?: DecodeBudget): ConsumerRecord<K, V>[] {
    const records: ConsumerRecord<K, V>[] = [];
    const states = [...this.#partitions()];
    let failure: KafkaError | undefined;
    let readPartitions = 0;
    this.isInterrupted = false;
    for (let i = 0; i < states.length && records.length < max && readPartitions < partitionsMax; i++) {
      if (this.isInterrupted) break;
      const state = states[(this.#turn + i) % states.length] as PartitionState<K, V>;
      const before = records.length;
      if (!state.isPaused) this.isInterrupted = read(state, records, max - records.length, budget);
      if (records.length > before) readPartitions++;
      if (state.failure !== undefined && failure === undefined && records.length === 0) {
        failure = state.failure;
        // Errors of the reset policy `none` and non-retriable broker errors persist until the application seeks. All
        // other errors are retried.
        if (state.reset === undefined) state.failure = undefined;
      }
    }
    this.#turn = (this.#turn + 1) % Math.max(1, states.length);
    if (records.length === 0 && failure !== undefined) throw failure;
    return records;
  }
}

/** Returns true if reading stopped early. */
function read<K, V>(
  state: PartitionState<K, V>,
  into: ConsumerRecord<K, V>[],
  max: number,
  budget: DecodeBudget | undefined,
): boolean {
  const end = into.length + max;
  while (into.length < end && state.failure === undefined) {
    const data = state.buffered[0];
    if (data === undefined) return false;
    const before = into.length;
    const outcome = data.read(into, end - into.length, budget);
    if (outcome === 'more') return into.length < end;
    if (outcome === 'done') {
      state.buffered.shift();
      if (into.length === before) return state.buffered.length > 0;
      continue;
    }
    state.seek(state.position, state.positionEpoch);
    state.failure = outcome;
  }
  return false;
}
