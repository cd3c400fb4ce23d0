import type { broker } from '@naru/rpc';
import type { KafkaError } from '../errors.ts';
import type { Numbering, PartitionSequence } from './partition-sequence.ts';
import type { ProducerBatch } from './producer-batch.ts';

/** How long an acknowledgement counts as proof that the leader knows the producer, whose state expires eventually. */
const knownForMs = 10_000;

/** The broker's result for a partition, or the reason why there is none. */
export type FlightResult =
  | { readonly response: broker.PartitionAppended | undefined; readonly error?: undefined }
  | { readonly error: KafkaError };

/** The batches of one partition in one request. */
export interface Flight {
  readonly batches: readonly ProducerBatch[];
  /** Identifies the connection. */
  readonly lane: object;
  /** The monotonic time from which a batch that is not full may follow. Undefined if it must wait for the result. */
  followAtMs?: number;
  result?: FlightResult | undefined;
}

/** The requests in flight of one partition, oldest first. A request stays here until its result has been handled. */
export class Flights {
  readonly all: Flight[] = [];
  #acknowledged: { readonly numbering: Numbering; readonly atMs: number } | undefined;

  get isEmpty(): boolean {
    return this.all.length === 0;
  }

  onAcknowledged(numbering: Numbering, atMs: number): void {
    this.#acknowledged = { numbering, atMs };
  }

  /**
   * Whether a new batch can follow those in flight without risk to the order (C5). The broker must reject it if an
   * earlier batch is missing. Kafka accepts any sequence number from a producer that it does not know (row 40), so a
   * batch of the current epoch must have been acknowledged recently.
   */
  canBeFollowed(sequence: PartitionSequence, lane: object | undefined, nowMs: number): boolean {
    const known = this.#acknowledged;
    if (known === undefined || nowMs - known.atMs > knownForMs || !sequence.continues(known.numbering)) return false;
    return this.all.every(
      (flight) => flight.lane === lane && flight.result === undefined && !flight.batches.some((one) => one.isSettled),
    );
  }
}
