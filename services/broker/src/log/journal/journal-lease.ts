import type { GroupCommit } from '../group-commit.ts';
import { StorageError } from '../log-errors.ts';
import type { LogParts } from '../log-parts.ts';
import type { Segment } from '../segment/segment.ts';
import { leaseIdBytes } from './journal-format.ts';

const markSuffix = '.journalid';
const markPattern = new RegExp(`^[0-9a-f]{${2 * leaseIdBytes}}\\${markSuffix}$`);

/** The name of the marker file, in the partition directory, without which the entries of a lease are not replayed. */
export function leaseMarkOf(leaseId: Buffer): string {
  return leaseId.toString('hex') + markSuffix;
}

export function isLeaseMark(name: string): boolean {
  return markPattern.test(name);
}

/**
 * A period in which one log uses the journal. During a lease, the log only appends to its segments or deletes whole
 * segments, so every entry of the lease stays true, and entries can be replayed in any order and any number of times.
 * Every other change of the segments ends the lease first (`JournalLink.endLease`). See row 76.
 */
export class JournalLease {
  readonly id: Buffer;
  /** `ending`: the journal no longer makes batches durable. `ended`: the log no longer needs its entries. */
  state: 'active' | 'ending' | 'ended' = 'active';
  /** The size of the entries since the last sync of the segments began. */
  unsyncedBytes = 0;
  /** The segment that was active during the last sync. Its name and the marker file are durable. */
  namedSegment: Segment | undefined;
  readonly #parts: LogParts;
  readonly #commit: GroupCommit;
  /** The journal has all batches from this offset to the log end. */
  #startOffset: number;
  /** The journal has all changes of the leader epochs from their checkpoint to this version. */
  #epochsVersion = -1;

  constructor(id: Buffer, parts: LogParts, commit: GroupCommit) {
    this.id = id;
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

  /** Whether a sync of the journal makes the whole log durable. The journal has only batches and new epochs. */
  get coversLog(): boolean {
    const { bounds, segments, leaderEpochs, compactionMark, aborted } = this.#parts;
    if (this.state !== 'active' || this.#startOffset > bounds.flushedOffset) return false;
    if (this.namedSegment !== segments.active) return false;
    const hasEpochs = !leaderEpochs.isDirty || this.#epochsVersion === leaderEpochs.version;
    return hasEpochs && compactionMark.isDurable && aborted.isDurable;
  }

  /** Called when the latest change of the leader epochs has an entry. */
  epochAdded(): void {
    const { version, writtenVersion } = this.#parts.leaderEpochs;
    if (Math.max(writtenVersion, this.#epochsVersion) === version - 1) this.#epochsVersion = version;
  }

  /** Called when the epochs that the checkpoint lacks have durable marker files. */
  epochsRecovered(): void {
    this.#epochsVersion = this.#parts.leaderEpochs.version;
  }

  /** Called when the log has batches or epochs that the journal does not have. */
  bypassed(): void {
    this.#startOffset = this.endOffset;
    this.#epochsVersion = -1;
  }

  /** Called after a sync of the journal that began while the lease covered the log up to `offset`. */
  committed(offset: number): void {
    const { bounds, health } = this.#parts;
    if (this.state !== 'active' || health.state.kind === 'failed') return;
    bounds.flushedTo(offset);
  }

  /** Whether the log depends on its entries below `offset`. */
  needsEntriesBelow(offset: number): boolean {
    const { bounds, leaderEpochs } = this.#parts;
    return this.state !== 'ended' && (bounds.syncedOffset < offset || leaderEpochs.hasMarks);
  }

  /** Syncs the segments. Rejects only if the log still needs its entries. */
  async writeBack(): Promise<void> {
    try {
      await this.#commit.flush();
    } catch (error) {
      // A full disk fails only the steps after the sync of the segments, and a log that has lost a file is replaced.
      const isIrrelevant = error instanceof StorageError && (error.code === 'full' || error.code === 'damaged');
      if (!isIrrelevant && this.state !== 'ended') throw error;
    }
  }
}
