import { type BatchHeader, CommittedBatches } from '@naru/record';
import type { AbortedTransaction } from '../log-types.ts';
import { type PlainRules, withDeleteHorizon } from './batch-filter.ts';

/**
 * Tracks the transactions of a log during cleaning, starting at the first batch. Every transaction in the cleaned range
 * has been committed or aborted.
 *
 * A marker is needed as long as a batch of its transaction is in the log. The first pass that finds no such batch sets
 * a delete horizon on the marker, and the first pass after the horizon removes the marker (row 48, KAFKA-8351). Until
 * then, a consumer that has already read the batches can still learn the outcome of the transaction.
 *
 * A replica outside the ISR may have the batches but not the marker. On that replica, the producer's next marker would
 * commit or abort them, so no marker is removed until all replicas have rejoined the ISR.
 */
export class MarkerFilter {
  /** Offsets of the markers that were removed. */
  readonly removed = new Set<number>();
  readonly #committed: CommittedBatches;
  /** Producers with a batch in the log since their last marker. */
  readonly #withBatches = new Set<number>();
  readonly #isFullyReplicated: boolean;

  constructor(aborted: readonly AbortedTransaction[], isFullyReplicated: boolean) {
    this.#isFullyReplicated = isFullyReplicated;
    this.#committed = new CommittedBatches(aborted);
  }

  /** Must be called for every batch in log order. Returns whether the records of the batch were aborted. */
  isAborted(header: BatchHeader, batch: Uint8Array): boolean {
    if (header.isTransactional && !header.isControl) this.#withBatches.add(header.producerId);
    return this.#committed.isAborted(header, batch);
  }

  /** Returns the control batch to retain, or undefined if the batch is removed. */
  filter(batch: Uint8Array, header: BatchHeader, rules: PlainRules, mustStay: boolean): Uint8Array | undefined {
    const isNeeded = this.#withBatches.delete(header.producerId) || mustStay || header.recordsCount === 0;
    const kept = isNeeded || !this.#isFullyReplicated ? batch : withDeleteHorizon(batch, header, rules);
    if (kept === undefined) this.removed.add(header.baseOffset);
    return kept;
  }
}
