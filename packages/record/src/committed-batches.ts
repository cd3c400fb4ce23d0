import type { BatchHeader } from './batch-header.ts';
import { readMarker } from './transaction-marker.ts';

/**
 * An aborted transaction as listed in a fetch response: the producer's batches from `firstOffset` to its next marker.
 */
export interface AbortedRange {
  readonly producerId: number;
  readonly firstOffset: number;
}

/**
 * Finds the batches of aborted transactions among the batches of a fetch, as Kafka's consumers do. The batches must be
 * given in the order of the log.
 */
export class CommittedBatches {
  /** Sorted by descending first offset, so the next range is the last element. */
  readonly #ahead: AbortedRange[];
  /** Producers that are inside an aborted transaction at the current position. */
  readonly #aborting = new Set<number>();

  constructor(aborted: readonly AbortedRange[]) {
    this.#ahead = [...aborted].sort((a, b) => b.firstOffset - a.firstOffset);
  }

  /** Whether the batch is part of an aborted transaction. Control batches never are. */
  isAborted(header: BatchHeader, batch: Uint8Array): boolean {
    for (let next = this.#ahead.at(-1); next !== undefined && next.firstOffset <= header.lastOffset; ) {
      this.#aborting.add(next.producerId);
      this.#ahead.pop();
      next = this.#ahead.at(-1);
    }
    if (!header.isTransactional || !this.#aborting.has(header.producerId)) return false;
    if (!header.isControl) return true;
    if (readMarker(batch)?.outcome === 'abort') this.#aborting.delete(header.producerId);
    return false;
  }
}
