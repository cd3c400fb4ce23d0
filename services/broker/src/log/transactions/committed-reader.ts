import type { LogBounds } from '../log-bounds.ts';
import type { LogHealth } from '../log-health.ts';
import type { LogReader } from '../log-reader.ts';
import type { AbortedTransaction, EndOffset, FetchedBatches, ReadResult } from '../log-types.ts';
import type { AbortedTransactions } from './aborted-transactions.ts';
import type { UndecidedTransactions } from './last-stable-offset.ts';

export interface CommittedReaderParts {
  readonly bounds: Readonly<LogBounds>;
  readonly reader: LogReader;
  readonly undecided: UndecidedTransactions;
  readonly aborted: AbortedTransactions;
  readonly health: LogHealth;
  readonly lifecycle: { readonly truncationEnd: Promise<void> | undefined };
}

/**
 * Reads a log for `read_committed` consumers: up to the last stable offset, together with the list of aborted
 * transactions. Aborted records are also returned, because batches are never rewritten for a reader. The consumer
 * discards them.
 *
 * A truncation rebuilds the open and the aborted transactions from the disk, so reads wait until it has ended.
 * See row 47.
 */
export class CommittedReader {
  readonly #parts: CommittedReaderParts;

  constructor(parts: CommittedReaderParts) {
    this.#parts = parts;
  }

  /**
   * Every record below the last stable offset is either non-transactional or belongs to a transaction whose marker is
   * replicated.
   */
  lastStableOffset(highWatermark: EndOffset): EndOffset {
    return Math.max(this.#parts.bounds.logStartOffset, this.#parts.undecided.lastStableOffset(highWatermark));
  }

  /** See `LogReader.readNow`. `upTo` must not be above the last stable offset. */
  readNow(offset: number, maxBytes: number, upTo: EndOffset): FetchedBatches | undefined {
    if (this.#parts.lifecycle.truncationEnd !== undefined) return undefined;
    const read = this.#parts.reader.readNow(offset, maxBytes, upTo);
    if (read === undefined || read.records.length === 0) return read;
    const search = this.#parts.aborted.find(offset, read.nextOffset);
    return search.kind === 'found' ? withAborted(read, search.aborted) : undefined;
  }

  /** See `LogReader.read`. `upTo` must not be above the last stable offset. Throws `StorageError`. */
  async read(offset: number, maxBytes: number, upTo: EndOffset): Promise<ReadResult> {
    const { bounds, reader, undecided, lifecycle } = this.#parts;
    for (;;) {
      while (lifecycle.truncationEnd !== undefined) await this.#awaitTruncation();
      const { truncations } = bounds;
      // A truncation that removes a marker reopens its transaction.
      const read = await reader.read(offset, maxBytes, Math.min(upTo, undecided.firstOpen ?? upTo));
      if (read.kind !== 'batches' || read.records.length === 0) return read;
      const aborted = await this.abortedBetween(offset, read.nextOffset);
      // Retention deletes the list of aborted transactions together with its segment, so aborted records could be
      // served as committed.
      if (truncations === bounds.truncations && offset >= bounds.logStartOffset) return withAborted(read, aborted);
    }
  }

  /** See `AbortedTransactions.find`. Throws `StorageError`. */
  async abortedBetween(from: number, end: EndOffset): Promise<readonly AbortedTransaction[]> {
    const { aborted, reader, lifecycle } = this.#parts;
    for (;;) {
      while (lifecycle.truncationEnd !== undefined) await this.#awaitTruncation();
      const search = aborted.find(from, end);
      if (search.kind === 'found') return search.aborted;
      // If the segment was replaced meanwhile, the next search finds the new one.
      await reader.readDisk(search.segment, () => aborted.load(search.segment));
    }
  }

  async #awaitTruncation(): Promise<void> {
    await this.#parts.lifecycle.truncationEnd;
    // Damage or a failed disk can leave the transactions incomplete.
    this.#parts.health.assertWritable();
  }
}

function withAborted(read: FetchedBatches, aborted: readonly AbortedTransaction[]): FetchedBatches {
  return aborted.length === 0 ? read : { ...read, aborted };
}
