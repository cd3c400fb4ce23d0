import type { Logger } from '@naru/observability';
import { binarySearch, LazyMap, LazySet } from '@naru/runtime';
import { StorageError } from '../log-errors.ts';
import type { LogHealth } from '../log-health.ts';
import type { AbortedTransaction, EndOffset } from '../log-types.ts';
import type { ProducerStateStore } from '../producers/producer-state-store.ts';
import { offsetBefore, type Segment, segmentName } from '../segment/segment.ts';
import type { SegmentList } from '../segment/segment-list.ts';
import { ignoreFullDisk } from '../shortage.ts';
import { readDerived, removeDerived, writeDerived } from '../state/derived-files.ts';
import type { StateFile } from '../state/state-file.ts';
import { decodeTransactionIndex, encodeTransactionIndex, transactionIndexSuffix } from './transaction-index-format.ts';

export interface AbortedTransactionsOptions {
  readonly logger: Logger;
  readonly state: StateFile;
  readonly segments: SegmentList;
  readonly producers: ProducerStateStore;
  readonly health: LogHealth;
}

/** The transactions whose ABORT marker is in one segment. */
interface SegmentAborts {
  /** Ordered by marker offset. Undefined if the entries are only in the file. */
  entries: AbortedTransaction[] | undefined;
  /** The lowest first offset of all entries. */
  reach: number;
  wasUsed: boolean;
  /** The entries are freed as soon as they are in the file. */
  isSpilled?: boolean;
}

export type AbortedSearch =
  | { readonly kind: 'found'; readonly aborted: readonly AbortedTransaction[] }
  /** The index of this segment must be loaded first. */
  | { readonly kind: 'not-loaded'; readonly segment: Segment };

const nothingFound: AbortedSearch = { kind: 'found', aborted: [] };

/**
 * The aborted transactions of a log, for `read_committed` consumers. The entries of the active segment are in memory.
 * Every closed segment has an index file (`….txnindex`), which is loaded on demand.
 *
 * The files can always be rebuilt from the batches, so they are written lazily. The record of the state that changes a
 * segment also withdraws its index, so a crash can lose an index, but never leaves an incorrect one.
 */
export class AbortedTransactions {
  readonly #options: AbortedTransactionsOptions;
  /** The active segment has no entry until a transaction is aborted in it. */
  readonly #bySegment = new WeakMap<Segment, SegmentAborts>();
  readonly #unwritten = new LazySet<Segment>();
  readonly #loading = new LazyMap<Segment, Promise<void>>();

  constructor(options: AbortedTransactionsOptions) {
    this.#options = options;
  }

  /** From this offset on, every closed segment has an index. Undefined if the log has no ABORT marker. */
  get #firstAbort(): number | undefined {
    return this.#options.state.facts.firstAbort;
  }

  /** Called before the first append, and after a truncation. Throws `DiskError`, `StorageError`. */
  async open(): Promise<void> {
    const { segments } = this.#options;
    if (this.#firstAbort === undefined) return;
    const bases = new Set(segments.snapshot().map(({ baseOffset }) => baseOffset));
    await this.#removeFiles((base) => !bases.has(base));
    if (segments.active.nextOffset > this.#firstAbort) await this.load(segments.active);
  }

  /** Called with the transactions that an append has aborted. */
  add(aborted: readonly AbortedTransaction[]): void {
    for (const transaction of aborted) {
      if (transaction.markerOffset < (this.#firstAbort ?? Number.POSITIVE_INFINITY))
        this.#options.state.note({ firstAbort: transaction.markerOffset });
      const { active } = this.#options.segments;
      const known = this.#bySegment.get(active);
      if (known?.entries === undefined) this.#set(active, [transaction]);
      else {
        known.entries.push(transaction);
        known.reach = Math.min(known.reach, transaction.firstOffset);
      }
    }
  }

  /** Returns true if the caller must roll the active segment, so that its entries can leave the memory. */
  spillFrom(countMax = Number.POSITIVE_INFINITY): boolean {
    const known = this.#bySegment.get(this.#options.segments.active);
    if (known?.entries === undefined || known.entries.length < countMax) return false;
    known.isSpilled = true;
    return true;
  }

  /** Called before the active segment is closed. */
  sealActive(): void {
    const { active } = this.#options.segments;
    if (this.#firstAbort === undefined) return;
    if (!this.#bySegment.has(active)) this.#set(active, []);
    this.#unwritten.add(active);
  }

  /** Writes the indexes of closed segments if the disk has space. Throws `DiskError`. */
  async persist(): Promise<void> {
    if (this.#unwritten.size > 0) await ignoreFullDisk(this.#writeIndexes());
  }

  async #writeIndexes(): Promise<void> {
    for (const segment of this.#unwritten) {
      const entries = this.#bySegment.get(segment)?.entries;
      if (entries !== undefined && !segment.isGone) {
        const content = encodeTransactionIndex(entries, segment.nextOffset);
        await writeDerived(this.#options.state, nameOf(segment.baseOffset), content);
        const known = this.#bySegment.get(segment);
        if (known?.isSpilled && segment !== this.#options.segments.active) known.entries = undefined;
      }
      this.#unwritten.delete(segment);
    }
  }

  /**
   * Finds the aborted transactions that overlap the range: those that begin below `end` and have their marker at or
   * above `from`. No transaction that begins below `end` may still be open.
   */
  find(from: number, end: EndOffset): AbortedSearch {
    const { segments } = this.#options;
    if (this.#firstAbort === undefined) return nothingFound;
    const aborted: AbortedTransaction[] = [];
    for (const segment of segments.from(from)) {
      const known = this.#bySegment.get(segment);
      if (known === undefined) {
        if (segment === segments.active || segment.nextOffset <= this.#firstAbort) continue;
        return { kind: 'not-loaded', segment };
      }
      if (known.reach >= end) continue;
      if (known.entries === undefined) return { kind: 'not-loaded', segment };
      known.wasUsed = true;
      for (let i = firstEndingFrom(known.entries, from); i < known.entries.length; i++) {
        const entry = known.entries[i] as AbortedTransaction;
        if (entry.firstOffset < end) aborted.push(entry);
        if (entry.lastStableOffset >= end) return { kind: 'found', aborted };
      }
    }
    return { kind: 'found', aborted };
  }

  /** Throws `DiskError`, `StorageError`. */
  load(segment: Segment): Promise<void> {
    const running = this.#loading.get(segment) ?? this.#load(segment).finally(() => this.#loading.delete(segment));
    this.#loading.set(segment, running);
    return running;
  }

  async #load(segment: Segment): Promise<void> {
    const { state, logger, segments, producers, health } = this.#options;
    const path = segment.path(transactionIndexSuffix);
    const bytes = await readDerived(state, nameOf(segment.baseOffset));
    const stored = bytes && decodeTransactionIndex(bytes, segment.nextOffset);
    if (stored !== undefined) {
      this.#set(segment, stored);
      return;
    }
    const { aborted, damage } = await producers.abortedIn(segment, segments.snapshot());
    if (damage !== undefined) {
      // With an incomplete index, aborted records would be served as committed. The log still opens, so that it can be
      // repaired.
      health.noteDamage(damage);
      if (segment !== segments.active) throw new StorageError('damaged', damage.reason);
    }
    this.#set(segment, aborted);
    if (segment === segments.active) return;
    logger.warn({ path }, 'rebuilt a missing or invalid transaction index from the batches');
    this.#unwritten.add(segment);
  }

  /**
   * Called before the log is truncated inside `segment`, or before it is emptied. Then `open` must be called.
   */
  async removeFrom(segment: Segment): Promise<void> {
    // A load that ended later would bring back the entries of removed markers.
    await Promise.allSettled([this.#loading.get(segment)]);
    this.#bySegment.delete(segment);
    this.#unwritten.clear();
    await this.#removeFiles((base) => base >= segment.baseOffset);
  }

  /** Forgets the markers of discarded appends, which no index file has. */
  discardFrom(offset: number): void {
    const { active } = this.#options.segments;
    const kept = this.#bySegment.get(active)?.entries?.filter(({ markerOffset }) => markerOffset < offset);
    if (kept !== undefined) this.#set(active, kept);
  }

  /** Called after the segments below `offset` were deleted. */
  removeBelow(offset: number): Promise<void> {
    return this.#removeFiles((base) => base < offset);
  }

  /**
   * Called before cleaned segments are replaced. Removes their indexes, and returns their entries for
   * `replaced`.
   */
  async takeFrom(old: readonly Segment[]): Promise<readonly AbortedTransaction[]> {
    const taken: AbortedTransaction[] = [];
    for (const segment of old) {
      if (this.#firstAbort === undefined || segment.nextOffset <= this.#firstAbort) continue;
      if (this.#bySegment.get(segment)?.entries === undefined) await this.load(segment);
      taken.push(...(this.#bySegment.get(segment)?.entries ?? []));
    }
    const bases = new Set(old.map(({ baseOffset }) => baseOffset));
    await this.#removeFiles((base) => bases.has(base));
    return taken;
  }

  /** `aborted`: the transactions whose marker is still in the cleaned segment. */
  replaced(cleaned: Segment, aborted: readonly AbortedTransaction[]): void {
    if (this.#firstAbort === undefined || cleaned.nextOffset <= this.#firstAbort) return;
    this.#set(cleaned, [...aborted]);
    this.#unwritten.add(cleaned);
  }

  /** Frees the entries that were not used since the last call. */
  releaseIdle(): void {
    if (this.#firstAbort === undefined) return;
    for (const segment of this.#options.segments.sealed()) {
      const known = this.#bySegment.get(segment);
      if (known === undefined || this.#unwritten.has(segment)) continue;
      if (!known.wasUsed) known.entries = undefined;
      known.wasUsed = false;
    }
  }

  #set(segment: Segment, entries: AbortedTransaction[]): void {
    const reach = entries.reduce((lowest, { firstOffset }) => Math.min(lowest, firstOffset), Number.POSITIVE_INFINITY);
    this.#bySegment.set(segment, { entries, reach, wasUsed: true });
  }

  async #removeFiles(isRemoved: (baseOffset: number) => boolean): Promise<void> {
    const { state } = this.#options;
    for (const name of Object.keys(state.facts.files)) {
      const base = offsetBefore(transactionIndexSuffix, name);
      if (base !== undefined && isRemoved(base)) await removeDerived(state, name);
    }
  }
}

function nameOf(baseOffset: number): string {
  return segmentName(baseOffset) + transactionIndexSuffix;
}

/** Index of the first transaction whose marker is at or above `offset`. */
function firstEndingFrom(entries: readonly AbortedTransaction[], offset: number): number {
  return binarySearch(entries.length, (i) => (entries[i] as AbortedTransaction).markerOffset >= offset);
}
