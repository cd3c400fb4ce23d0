import type { DecodeBudget } from '@naru/record';
import type { ConsumerRecord } from './consumer-record.ts';
import type { DeliveryGate } from './delivery-gate.ts';
import type { PartitionState } from './partition-state.ts';

export interface BufferedRecordsParts<K, V> {
  /** See `PartitionActivity`. */
  readonly readable: Set<PartitionState<K, V>>;
  readonly gate: DeliveryGate<K, V>;
  /** Called when an asynchronous deserializer has completed a record. */
  readonly onDecoded: () => void;
}

/** Returns records that were fetched ahead. Partitions take turns, so that a busy one does not starve the others. */
export class BufferedRecords<K, V> {
  readonly #parts: BufferedRecordsParts<K, V>;
  /** True if the last `take` returned early after skipping too many records, so that more records are available. */
  isInterrupted = false;

  constructor(parts: BufferedRecordsParts<K, V>) {
    this.#parts = parts;
  }

  /**
   * Returns up to `max` records of up to `partitionsMax` partitions. Throws a partition's error if there is no record.
   */
  take(max: number, partitionsMax: number, budget?: DecodeBudget): ConsumerRecord<K, V>[] {
    const { gate, readable } = this.#parts;
    const records: ConsumerRecord<K, V>[] = [];
    const served: PartitionState<K, V>[] = [];
    let failed: PartitionState<K, V> | undefined;
    let readPartitions = 0;
    this.isInterrupted = false;
    for (const state of readable) {
      if (records.length >= max || readPartitions >= partitionsMax || this.isInterrupted) break;
      if (!gate.isOwned(state)) continue;
      const before = records.length;
      if (gate.isOpen(state)) this.#read(state, records, max, budget);
      if (records.length > before) {
        readPartitions++;
        state.onTaken(Number(records.at(-1)?.offset) + 1);
      }
      if (state.failure !== undefined && state.decoded.length === 0) failed ??= state;
      if (state.failure === undefined && state.buffered.length + state.decoded.length === 0) readable.delete(state);
      else if (records.length > before || this.isInterrupted) served.push(state);
    }
    for (const state of served) if (readable.delete(state)) readable.add(state);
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
    const { remainingBytes } = data;
    const outcome = data.read(into, max - into.length, budget);
    // A deserializer or its error handler may have discarded the data with a seek.
    if (state.buffered[0] === data)
      state.countBuffered((outcome === 'done' ? 0 : data.remainingBytes) - remainingBytes);
    if (outcome instanceof Promise) return outcome;
    if (outcome === 'more') return into.length < max;
    if (outcome !== 'done') state.failAtReadOffset(outcome);
    else state.buffered.shift();
    if (into.length === before && into.length < max) return state.buffered.length > 0;
  }
  return false;
}
