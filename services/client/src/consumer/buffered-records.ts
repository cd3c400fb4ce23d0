import type { DecodeBudget } from '@naru/record';
import type { ConsumerRecord } from './consumer-record.ts';
import type { DeliveryGate } from './delivery-gate.ts';
import type { PartitionState } from './partition-state.ts';

export interface BufferedRecordsParts<K, V> {
  readonly partitions: () => Iterable<PartitionState<K, V>>;
  readonly gate: DeliveryGate<K, V>;
  /** Called when an asynchronous deserializer has completed a record. */
  readonly onDecoded: () => void;
}

/** Returns records that were fetched ahead. Partitions take turns, so that a busy one does not starve the others. */
export class BufferedRecords<K, V> {
  readonly #parts: BufferedRecordsParts<K, V>;
  #turn = 0;
  /** True if the last `take` returned early after skipping too many records, so that more records are available. */
  isInterrupted = false;

  constructor(parts: BufferedRecordsParts<K, V>) {
    this.#parts = parts;
  }

  /**
   * Returns up to `max` records of up to `partitionsMax` partitions. Throws a partition's error if there is no record.
   */
  take(max: number, partitionsMax: number, budget?: DecodeBudget): ConsumerRecord<K, V>[] {
    const { gate, partitions } = this.#parts;
    const records: ConsumerRecord<K, V>[] = [];
    const states = [...partitions()].filter((state) => gate.isOwned(state));
    let failed: PartitionState<K, V> | undefined;
    let readPartitions = 0;
    this.isInterrupted = false;
    for (let i = 0; i < states.length && records.length < max && readPartitions < partitionsMax; i++) {
      if (this.isInterrupted) break;
      const state = states[(this.#turn + i) % states.length] as PartitionState<K, V>;
      const before = records.length;
      if (gate.isOpen(state)) this.#read(state, records, max, budget);
      if (records.length > before) {
        readPartitions++;
        state.onTaken(Number(records.at(-1)?.offset) + 1);
      }
      if (state.failure !== undefined && state.decoded.length === 0) failed ??= state;
    }
    this.#turn = (this.#turn + 1) % Math.max(1, states.length);
    if (records.length > 0 || failed === undefined) return records;
    const { failure } = failed;
    // Errors of the reset policy `none` persist until the application seeks. After all other errors, the partition is
    // fetched again.
    if (failed.reset === undefined) failed.failure = undefined;
    throw failure;
  }

  #read(state: PartitionState<K, V>, into: ConsumerRecord<K, V>[], max: number, budget?: DecodeBudget): void {
    if (state.decoded.length > 0) for (const record of state.decoded.splice(0, max - into.length)) into.push(record);
    if (state.decoded.length > 0 || state.isDecoding) return;
    const outcome = decode(state, into, max, budget);
    if (outcome instanceof Promise) void this.#decodeAhead(state, outcome, max, budget);
    else this.isInterrupted = outcome;
  }

  /**
   * Awaits an asynchronous deserializer for one record after the other, until `max` records are waiting. This happens
   * outside of the poll, so a slow deserializer delays neither other partitions nor a rebalance.
   */
  async #decodeAhead(
    state: PartitionState<K, V>,
    first: Promise<void>,
    max: number,
    budget: DecodeBudget | undefined,
  ): Promise<void> {
    const { generation } = state;
    state.isDecoding = true;
    for (let outcome: Promise<void> | boolean = first; outcome instanceof Promise; ) {
      await outcome;
      if (state.generation !== generation) return;
      outcome = this.#parts.gate.isOpen(state) && decode(state, state.decoded, max, budget);
      this.#parts.onDecoded();
    }
    state.isDecoding = false;
  }
}

/**
 * Decodes records until `into` has `max` of them. Returns true if decoding stopped early, or the promise of a
 * deserializer.
 */
function decode<K, V>(
  state: PartitionState<K, V>,
  into: ConsumerRecord<K, V>[],
  max: number,
  budget: DecodeBudget | undefined,
): boolean | Promise<void> {
  while (state.failure === undefined) {
    const data = state.buffered[0];
    if (data === undefined) return false;
    const before = into.length;
    const outcome = data.read(into, max - into.length, budget);
    if (outcome instanceof Promise) return outcome;
    if (outcome === 'more') return into.length < max;
    if (outcome !== 'done') state.failAtReadOffset(outcome);
    else state.buffered.shift();
    if (into.length === before && into.length < max) return state.buffered.length > 0;
  }
  return false;
}
