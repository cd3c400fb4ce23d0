import { assert } from '@naru/runtime';
import { StorageError } from './log-errors.ts';
import type { EpochEndOffset } from './log-types.ts';
import { numbersIn, without } from './state/facts.ts';
import type { StateFile } from './state/state-file.ts';

/** A leader epoch and the offset of its first record. */
export interface EpochStart {
  readonly epoch: number;
  readonly startOffset: number;
}

const unknownEpoch: EpochEndOffset = { epoch: -1, endOffset: -1 };

/**
 * The leader epochs of a log with their start offsets (KIP-101). Replicas compare them to find where their logs
 * diverge. Epochs and start offsets strictly increase (L2).
 *
 * Each change is noted in the state, which is written before the next batch (row 62).
 */
export class LeaderEpochs {
  readonly #state: StateFile;
  #entries: EpochStart[];
  /** The latest epoch has no batch yet, and the state lacks it. */
  #isDeferred = false;

  constructor(state: StateFile) {
    const { epochs } = state.facts;
    this.#state = state;
    this.#entries = numbersIn(epochs).map((epoch) => ({ epoch, startOffset: epochs[epoch] as number }));
  }

  get entries(): readonly EpochStart[] {
    return this.#entries;
  }

  /** The latest epoch, or -1 if there is none. */
  get latest(): number {
    return this.#entries.at(-1)?.epoch ?? -1;
  }

  /** Epoch of the record at `offset`, -1 when no entry covers it. */
  epochOf(offset: number): number {
    for (let i = this.#entries.length - 1; i >= 0; i--) {
      const entry = this.#entries[i] as EpochStart;
      if (entry.startOffset <= offset) return entry.epoch;
    }
    return -1;
  }

  /**
   * Returns the largest known epoch that is not above `epoch`, with its end offset (KIP-279, row 3). For an epoch above
   * the latest known epoch, both values are -1. For an epoch before the first entry, returns the epoch itself and the
   * start offset of the first entry, as Kafka does.
   */
  endOffsetFor(epoch: number, logEndOffset: number): EpochEndOffset {
    if (epoch < 0 || this.#entries.length === 0 || epoch > this.latest) return unknownEpoch;
    if (epoch === this.latest) return { epoch, endOffset: logEndOffset };
    const above = this.#entries.findIndex((entry) => entry.epoch > epoch);
    const next = this.#entries[above] as EpochStart;
    const own = this.#entries[above - 1];
    return { epoch: own?.epoch ?? epoch, endOffset: next.startOffset };
  }

  /**
   * Throws `StorageError` if the log, which ends at `logEndOffset`, has records from an epoch later than the new
   * leader's `epoch`.
   */
  assertReached(epoch: number, logEndOffset: number): void {
    if (this.latest <= epoch || this.epochOf(logEndOffset - 1) <= epoch) return;
    const cause =
      "the coordinators were restored to an older state; stop them and run 'naru coordinator recover' (docs/operations/recovery.md)";
    throw new StorageError(
      'failed',
      `${this.#state.directory} has records of leader epoch ${this.latest}, but the new leader epoch is ${epoch}: ${cause}`,
    );
  }

  /** Adds the epoch of a new leader. Assigning the latest epoch again changes nothing. */
  begin(epoch: number, startOffset: number): void {
    this.#dropDeferred();
    // A later epoch without records was assigned before the coordinators were restored.
    this.#set(this.#entries.filter((entry) => entry.epoch <= epoch || entry.startOffset < startOffset));
    this.learn(epoch, startOffset);
  }

  /** Like `begin`, but leaves the record to the first batch. Returns false if the state has to change anyway. */
  defer(epoch: number, startOffset: number): boolean {
    this.#dropDeferred();
    this.#isDeferred = epoch > this.latest && (this.#entries.at(-1)?.startOffset ?? -1) < startOffset;
    if (this.#isDeferred) this.#entries.push({ epoch, startOffset });
    return this.#isDeferred;
  }

  /** Called before every append. */
  beforeAppend(): void {
    if (this.#isDeferred) this.#set(this.#entries);
  }

  #dropDeferred(): void {
    if (this.#isDeferred) this.#entries.pop();
    this.#isDeferred = false;
  }

  /** Adds the epoch of batches that are about to be appended. */
  learn(epoch: number, startOffset: number): void {
    if (epoch === this.latest) return;
    assert(epoch > this.latest, `leader epoch ${epoch} after ${this.latest} (L2)`);
    // An epoch that starts here has no records. It is removed, because start offsets strictly increase.
    this.#set([...this.#entries.filter((entry) => entry.startOffset < startOffset), { epoch, startOffset }]);
  }

  /** Called for every truncation of the log, even if it removes no records (row 17, KAFKA-10706). */
  truncateFromEnd(endOffset: number): void {
    this.#dropDeferred();
    this.#set(this.#entries.filter((entry) => entry.startOffset < endOffset));
  }

  /** Moves the start of the epoch that contains the new log start offset to that offset. */
  truncateFromStart(startOffset: number): void {
    const firstKept = this.#entries.findLastIndex((entry) => entry.startOffset <= startOffset);
    if (firstKept < 0 || this.#entries[0]?.startOffset === startOffset) return;
    const covering = this.#entries[firstKept] as EpochStart;
    this.#set([{ epoch: covering.epoch, startOffset }, ...this.#entries.slice(firstKept + 1)]);
  }

  /** Called after recovery. An epoch that begins at the log end stays, because its leader may have reported it. */
  fitTo(logStartOffset: number, logEndOffset: number): void {
    this.truncateFromEnd(logEndOffset + 1);
    this.truncateFromStart(logStartOffset);
  }

  clear(): void {
    this.#set([]);
  }

  #set(entries: EpochStart[]): void {
    this.#entries = entries;
    this.#isDeferred = false;
    const recorded = this.#state.facts.epochs;
    const change: Record<string, number | null> = without(Object.keys(recorded));
    for (const { epoch, startOffset } of entries) {
      if (recorded[epoch] === startOffset) delete change[epoch];
      else change[epoch] = startOffset;
    }
    if (Object.keys(change).length > 0) this.#state.note({ epochs: change });
  }
}
