import { type BatchHeader, CommittedBatches } from '@naru/record';
import type { AbortedTransaction } from '../log-types.ts';
import { type CleaningRules, withDeleteHorizon } from './batch-filter.ts';

/**
 * Follows the transactions of a log while it is cleaned, from its first batch on. All that is cleaned is decided.
 *
 * A marker is needed as long as a batch of its transaction is in the log. The first pass that finds none gives the
 * marker a delete horizon, and the first one after the horizon removes it (row 48, KAFKA-8351). Until then a consumer
 * that has already read the batches can still learn how they ended.
 *
 * A replica outside of the ISR may have the batches without the marker. Its producer's next marker would decide them
 * there, so no marker is removed until all replicas are back.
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

  /** Must be called for all batches in the order of the log. Returns whether the records of this one were aborted. */
  isAborted(header: BatchHeader, batch: Uint8Array): boolean {
    if (header.isTransactional && !header.isControl) this.#withBatches.add(header.producerId);
    return this.#committed.isAborted(header, batch);
  }

  /** Returns what is left of a control batch. */
  filter(batch: Uint8Array, header: BatchHeader, rules: CleaningRules, mustStay: boolean): Uint8Array | undefined {
    const isNeeded = this.#withBatches.delete(header.producerId) || mustStay || header.recordsCount === 0;
    const kept = isNeeded || !this.#isFullyReplicated ? batch : withDeleteHorizon(batch, header, rules);
    if (kept === undefined) this.removed.add(header.baseOffset);
    return kept;
  }
}
