import type { DecodeBudget } from '@naru/record';
import type { Runtime } from '@naru/runtime';
import type { ConsumerRecord } from '../consumer-record.ts';
import { EventLoopShare, sliceMs } from '../rules/event-loop-share.ts';
import type { DeliveryGate } from './delivery-gate.ts';
import type { OpenDelivery, PartitionState } from './partition-state.ts';

export interface BufferedRecordsParts<K, V> {
  readonly runtime: Runtime;
  /** See `PartitionActivity`. */
  readonly readable: Set<PartitionState<K, V>>;
  readonly gate: DeliveryGate<K, V>;
  /** Called when an asynchronous deserializer has completed a record. */
  readonly onDecoded: () => void;
}

export interface TakeLimits {
  readonly max: number;
  readonly partitionsMax?: number;
  /** The limit for one partition. */
  readonly maxOf?: ((state: { readonly progress: { readonly open: ReadonlySet<unknown> } }) => number) | undefined;
  readonly budget?: DecodeBudget | undefined;
  /** Stops early if the deserializers are slow. For readers that hide the size of a poll from the application. */
  readonly isSliced?: boolean;
}

/** Returns records that were fetched ahead. Partitions take turns, so that a busy one does not starve the others. */
export class BufferedRecords<K, V> {
  readonly #parts: BufferedRecordsParts<K, V>;
  /** True if the last `take` returned early after skipping too many records, so that more records are available. */
  isInterrupted = false;

  constructor(parts: BufferedRecordsParts<K, V>) {
    this.#parts = parts;
  }

  /** Whether a partition that is not paused has fetched data. */
  hasRecords(): boolean {
    return [...this.#parts.readable].some((state) => this.#parts.gate.isOpen(state));
  }

  /** Opens up to `max` records of up to `partitionsMax` partitions. Without a record, throws a partition's error. */
  take({ max, partitionsMax = Number.POSITIVE_INFINITY, maxOf, budget, isSliced }: TakeLimits): OpenDelivery<K, V>[] {
    const { gate, readable, runtime } = this.#parts;
    const untilMs = isSliced ? runtime.clock.monotonicMs() + sliceMs : undefined;
    const taken: OpenDelivery<K, V>[] = [];
    const served: PartitionState<K, V>[] = [];
    let failed: PartitionState<K, V> | undefined;
    let room = max;
    this.isInterrupted = false;
    for (const state of readable) {
      if (room <= 0 || taken.length >= partitionsMax || this.isInterrupted) break;
      if (!gate.isOwned(state)) continue;
      const count = gate.isOpen(state) ? Math.min(room, maxOf?.(state) ?? room) : 0;
      const records = count > 0 ? this.#read(state, count, budget, untilMs) : [];
      if (records.length > 0) {
        room -= records.length;
        state.onTaken(Number(records.at(-1)?.offset) + 1);
        taken.push(state.progress.deliver(records));
      }
      // The records that precede an error are handled first.
      if (state.failure !== undefined && state.decoded.length + state.progress.open.size === 0) failed ??= state;
      if (state.failure === undefined && state.buffered.length + state.decoded.length === 0) readable.delete(state);
      else if (records.length > 0 || this.isInterrupted) served.push(state);
    }
    for (const state of served) if (readable.delete(state)) readable.add(state);
    if (taken.length > 0 || failed === undefined) return taken;
    const { failure } = failed;
    // Errors of the reset policy `none` persist until the application seeks. After all other errors, the partition is
    // fetched again.
    if (failed.reset === undefined) failed.failure = undefined;
    throw failure;
  }

  /** Records stay in `decoded` while deserializers run, so that a commit from a deserializer does not pass them. */
  #read(state: PartitionState<K, V>, max: number, budget?: DecodeBudget, untilMs?: number): ConsumerRecord<K, V>[] {
    const { decoded } = state;
    for (let isMore = !state.isDecoding && decoded.length <= max; isMore; ) {
      // The steps grow, so that quick deserializers cost few readings of the clock.
      const count = untilMs === undefined ? max : Math.min(max, 2 * decoded.length + 2);
      const outcome = decode(state, decoded, count, budget);
      if (outcome instanceof Promise) void this.#decodeAhead(state, outcome, max, budget);
      else this.isInterrupted = outcome || (untilMs !== undefined && this.#parts.runtime.clock.monotonicMs() > untilMs);
      isMore = !this.isInterrupted && decoded.length === count && count < max;
    }
    return state.decoded.splice(0, max);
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
      const turn = EventLoopShare.of(this.#parts.runtime).turnIfDue();
      if (turn !== undefined) await turn;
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
    state.isInDeserializer = true;
    const outcome = data.read(into, max - into.length, budget);
    state.isInDeserializer = false;
    // A deserializer or its error handler may have discarded the data with a seek.
    if (state.buffered[0] !== data) return true;
    state.countBuffered((outcome === 'done' ? 0 : data.remainingBytes) - remainingBytes);
    if (outcome instanceof Promise) return outcome;
    if (outcome === 'more') return into.length < max;
    if (outcome !== 'done') state.failAtReadOffset(outcome);
    else state.buffered.shift();
    if (into.length === before && into.length < max) return state.buffered.length > 0;
  }
  return false;
}
