import type { GroupCommit } from '../group-commit.ts';
import { StorageError } from '../log-errors.ts';
import type { LogParts } from '../log-parts.ts';
import type { Segment } from '../segment/segment.ts';

/**
 * One log's use of the journal. The id of a lease is in the log's state, and lasts while the log only appends to its
 * segments or deletes whole segments. Every entry with that id therefore stays true, and entries can be replayed in any
 * order and any number of times. Every other change of the segments ends the lease first (`JournalLink.endLease`). See
 * row 76.
 */
export class JournalLease {
  readonly id: Buffer;
  /** `ending`: the journal no longer makes batches durable. `ended`: the log no longer needs its entries. */
  state: 'active' | 'ending' | 'ended' = 'active';
  /** The size of the entries since the last sync of the segments began. */
  unsyncedBytes = 0;
  /** The segment that was active during the last sync. Its name is durable. */
  namedSegment: Segment;
  readonly #parts: LogParts;
  readonly #commit: GroupCommit;
  /** The journal has all batches from this offset to the log end. */
  #startOffset: number;
  /** The journal has all records of the state from the last synced one to this one. */
  #sequence = 0;
  /** The last record of the state that has an entry. */
  #lastSequence = 0;

  constructor(parts: LogParts, commit: GroupCommit, namedSegment: Segment) {
    this.id = Buffer.from(parts.state.facts.lease, 'hex');
    this.namedSegment = namedSegment;
    this.#parts = parts;
    this.#commit = commit;
    this.#startOffset = parts.bounds.logEndOffset;
  }

  get endOffset(): number {
    return this.#parts.bounds.logEndOffset;
  }

  get isCommitted(): boolean {
    return this.#parts.bounds.flushedOffset === this.endOffset;
  }

  /** Whether a sync of the journal makes the batches of the log and the records of its state durable. */
  get coversLog(): boolean {
    const { bounds, segments, health } = this.#parts;
    if (this.state !== 'active' || health.state.kind === 'failed') return false;
    return this.#startOffset <= bounds.flushedOffset && this.namedSegment === segments.active && this.coversState;
  }

  /** Whether the journal has all records of the state that are not synced. */
  get coversState(): boolean {
    const { isSynced, sequence } = this.#parts.state;
    return isSynced || this.#sequence === sequence;
  }

  /** Whether a replay could apply the latest record of the state, because it would have all earlier ones. */
  get acceptsRecord(): boolean {
    const { sequence, syncedSequence } = this.#parts.state;
    return this.state === 'active' && Math.max(syncedSequence, this.#sequence) === sequence - 1;
  }

  /** Called before the latest record of the state gets its entry. */
  recordAdded(): void {
    this.#sequence = this.#lastSequence = this.#parts.state.sequence;
  }

  /** Called when the log has batches or records that the journal does not have. */
  bypassed(): void {
    this.#startOffset = this.endOffset;
    this.#sequence = 0;
  }

  /** Called after a sync of the journal that began while the lease covered the log up to `offset`. */
  committed(offset: number): void {
    const { bounds, health } = this.#parts;
    if (this.state !== 'active' || health.state.kind === 'failed') return;
    bounds.flushedTo(offset);
  }

  /** Whether the log depends on its entries below `offset`. */
  needsEntriesBelow(offset: number): boolean {
    const { bounds, state } = this.#parts;
    return this.state !== 'ended' && (bounds.syncedOffset < offset || state.syncedSequence < this.#lastSequence);
  }

  /** Syncs the segments and the state. Rejects only if the log still needs its entries. */
  async writeBack(): Promise<void> {
    try {
      await this.#commit.flush();
    } catch (error) {
      // A full disk fails only the steps after these syncs, and a log that has lost a file is replaced.
      const isIrrelevant = error instanceof StorageError && (error.code === 'full' || error.code === 'damaged');
      if (!isIrrelevant && this.state !== 'ended') throw error;
    }
  }
}
